import type { Mutant } from '../mutants.js';

const binpack = 'unit/manager/reconcile/placement/binpack.test.js';
const priorities = 'unit/manager/reconcile/placement/priorities.test.js';

// `npm run simulate:mutants -- placement`: of priorities and binpack.
export const placementMutants: readonly Mutant[] = [
  {
    name: 'a task that displaces its equals',
    file: 'scheduler/preemption.js',
    find: 'priority < this.priority',
    replace: 'priority <= this.priority',
  },
  {
    name: 'more tasks displaced than needed',
    file: 'scheduler/preemption.js',
    find: '!isEnough || this.state.fits(candidate)',
    replace: '!isEnough',
  },
  {
    name: 'tasks displaced where that frees too little',
    file: 'scheduler/preemption.js',
    find: 'const isEnough = this.state.fits(candidate)',
    replace: 'const isEnough = true',
  },
  {
    name: 'room that is given away before it is free',
    file: 'scheduler/preemption.js',
    find: 'candidate.reserve(occupant.task);',
    replace: '',
  },
  {
    name: 'the same room taken twice',
    file: 'scheduler/preemption.js',
    find: 'this.#offers.delete(candidate);',
    replace: '',
  },
  {
    name: 'an important task that waits beside unimportant ones',
    file: 'scheduler/group-placement.js',
    find: 'this.#preempt(request, placement) ||',
    replace: '',
  },
  {
    name: 'tasks displaced on a node that the constraints exclude',
    seed: 5,
    file: 'scheduler/group-placement.js',
    find: 'only ?? this.#nodeClass.candidates',
    replace: 'only ?? this.#nodePool.candidates',
  },
  {
    name: 'a task that starts before the displaced ones have ended',
    file: 'manager/reconcile/placement/priorities.js',
    find: 'return left.length > 0',
    replace: 'return false',
  },
  {
    name: 'a task that misses the end of the displaced ones',
    file: 'manager/reconcile/placement/priorities.js',
    find: 'plan.awaitServices(service.ID,',
    replace: 'void (service.ID,',
  },
  {
    name: 'a global service that is displaced',
    file: 'manager/reconcile/placement/priorities.js',
    find: 'isGlobal(spec.Mode)',
    replace: 'false',
  },
  {
    name: 'a displaced task that runs on',
    file: 'manager/reconcile/restarts/replace-tasks.js',
    find: 'isPreempted(task) ||',
    replace: '',
  },
  {
    name: 'the more important of two tasks displaced',
    file: 'scheduler/preemption.js',
    find: 'b.priority - a.priority || 0',
    replace: 'a.priority - b.priority || 0',
    unitTest: priorities,
  },
  {
    name: 'unimportant tasks placed first',
    file: 'scheduler/compute-placement.js',
    find: '(b.group.priority ?? 0) - (a.group.priority ?? 0)',
    replace: '0',
    unitTest: priorities,
  },
  {
    name: 'binpack on the emptiest node',
    file: 'scheduler/pickers.js',
    find: 'a.reservedShare - b.reservedShare',
    replace: 'b.reservedShare - a.reservedShare',
    unitTest: binpack,
  },
  {
    name: 'an update that puts another node to use',
    file: 'scheduler/group-placement.js',
    find: '!this.#staysOnFullNode(request, placement)',
    replace: 'true',
    unitTest: binpack,
  },
];
