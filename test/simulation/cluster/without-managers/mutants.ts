import type { Mutant } from '../../mutants.js';

const restarter = 'worker/tasks/local-restarter.js';
const taskWatch = 'network/reachability/task-watch.js';

// `npm run simulate:mutants -- without-managers`
export const withoutManagersMutants: readonly Mutant[] = [
  {
    name: 'a node that asks no peer about its tasks',
    file: taskWatch,
    find: 'this.round >= firstRound',
    replace: 'false',
  },
  {
    name: 'a node that keeps asking although it has a manager',
    file: taskWatch,
    find: '=== this.lastRound',
    replace: '=== -1',
  },
  {
    name: 'outdated routes of a returning manager that count at once',
    file: taskWatch,
    find: 'this.round < firstRound',
    replace: 'true',
  },
  { name: 'traffic to a node whose engine is down', file: taskWatch, find: '|| report.IsEngineDown', replace: '' },
  {
    name: 'traffic to the former port of a restarted task',
    file: 'network/reachability/live-endpoints.js',
    find: 'Port: address.Port,',
    replace: '',
  },
  {
    name: 'traffic to a restarted task before it listens',
    file: 'worker/tasks/live-tasks.js',
    find: '!isWithheld(address)',
    replace: 'true',
  },
  {
    name: 'HTTP routes that keep a crashed task',
    file: 'network/data-plane-sync.js',
    find: 'live?.routes(sent.backends) ??',
    replace: '',
  },
  {
    name: 'a local restart of a task under a lease',
    file: restarter,
    find: 'task.Spec?.LeaseMilliseconds !== undefined',
    replace: 'false',
  },
  {
    name: 'a local restart of a job',
    file: restarter,
    find: 'task.JobIteration !== null',
    replace: 'false',
    unitTest: 'unit/worker/tasks/local-restarter.test.js',
  },
  {
    name: 'a local restart against the restart policy',
    file: restarter,
    find: 'allowsRestart(policy, task, attempts)',
    replace: 'true',
  },
  {
    name: 'a restart of the engine that uses up an attempt',
    file: restarter,
    find: '> 0 && hasExited(task)',
    replace: '> 0',
  },
  {
    name: 'local restarts that the leader does not count',
    file: 'manager/reconcile/restarts/restart-counts.js',
    find: 'Status?.LocalRestarts?.Attempts ??',
    replace: '',
  },
];
