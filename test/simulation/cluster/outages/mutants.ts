import type { Mutant } from '../../mutants.js';

// `npm run simulate:mutants -- outages`
export const outageMutants: readonly Mutant[] = [
  {
    name: 'a node that is told to stop its spared tasks',
    file: 'manager/dispatcher/publishing/assignments.js',
    find: 'if (isSpared(task))',
    replace: 'if (false)',
  },
  {
    name: 'a successor that wins before it runs',
    file: 'manager/reconcile/restarts/spare-tasks.js',
    find: '.some(hasRun)',
    replace: ".some(({ NodeID }) => NodeID !== '')",
  },
  {
    name: 'a successor that gets the node before the task is adopted',
    file: 'manager/reconcile/slots/replicated.js',
    find: '|| slot.awaitsAdoption',
    replace: '',
    unitTest: 'unit/manager/reconcile/restarts/adoption.test.js',
  },
  {
    name: 'tasks that are adopted before their node has looked at them',
    file: 'worker/tasks/task-check.js',
    find: 'if (!this.#alive.has(id))',
    replace: 'if (false)',
  },
  {
    name: 'tasks that move back to a node on probation',
    file: 'features/rebalancing/controller.js',
    find: 'new Set(probations.keys())',
    replace: 'new Set()',
  },
  {
    name: 'returns that are not counted',
    file: 'model/node/probation.js',
    find: 'before.Count + 1',
    replace: '1',
  },
];
