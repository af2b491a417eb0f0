import type { Mutant } from '../../mutants.js';

// `npm run simulate:mutants -- mass-silence`
export const massSilenceMutants: readonly Mutant[] = [
  {
    name: 'stand-ins that all start at once',
    file: 'manager/reconcile/restarts/throttle-stand-ins.js',
    find: 'dueAt <= now',
    replace: 'true',
  },
  {
    name: 'a service that gets no replica at once',
    file: 'manager/reconcile/restarts/throttle-stand-ins.js',
    find: 'first.throttled = undefined',
    replace: '',
  },
  {
    name: 'a job that runs twice at once',
    file: 'manager/reconcile/restarts/throttle-stand-ins.js',
    find: '|| reconciler.jobIteration !== undefined',
    replace: '',
  },
  {
    name: 'stand-ins whose turn is missed',
    file: 'manager/reconcile/restarts/throttle-stand-ins.js',
    find: 'reconciler.wakeAt(dueAt)',
    replace: '',
  },
  {
    name: 'a confirmed outage that heals slowly',
    file: 'manager/reconcile/restarts/throttle-stand-ins.js',
    find: '=== silence.Since',
    replace: '=== null',
  },
  {
    name: 'stand-ins that displace the tasks that return',
    file: 'manager/reconcile/restarts/adopt-tasks.js',
    find: '&& !outranksStandIns(reconciler, slot, task)',
    replace: '',
  },
  {
    name: 'outdated tasks that all stop when they return',
    file: 'manager/reconcile/restarts/adopt-tasks.js',
    find: 'context.silenced.silenceOf(task) !== undefined',
    replace: 'false',
  },
  {
    name: 'a minority that counts as a mass silence',
    file: 'model/node/mass-silence.js',
    find: 'silent > heard',
    replace: 'silent > 1',
  },
  {
    name: 'a silence that is forgotten when the first nodes return',
    file: 'model/node/mass-silence.js',
    find: 'silence === undefined ||',
    replace: "silence?.ReturnedAt !== '' ||",
  },
  {
    name: 'leased tasks that are replaced slowly',
    file: 'manager/reconcile/restarts/silenced-tasks.js',
    find: '|| task.Spec?.LeaseMilliseconds !== undefined',
    replace: '',
  },
  {
    name: 'tasks with local data that are treated as stateless',
    file: 'manager/reconcile/restarts/silenced-tasks.js',
    find: '({ isLocal }) => isLocal',
    replace: '() => false',
  },
  {
    name: 'nodes behind one partition that are marked down one by one',
    file: 'manager/dispatcher/sessions/loss-batching.js',
    find: 'mayWait &&',
    replace: 'false &&',
    unitTest: 'unit/manager/dispatcher/sessions/loss-batching.test.js',
  },
  {
    name: 'a stand-in that goes before the task can take traffic',
    file: 'manager/reconcile/restarts/adopt-tasks.js',
    find: 'hasAddress(other) && !hasAddress(task)',
    replace: 'false',
    unitTest: 'unit/manager/reconcile/restarts/mass-silence.test.js',
  },
];
