import type { Mutant } from '../../mutants.js';

// `npm run simulate:mutants -- one-off`
export const oneOffMutants: readonly Mutant[] = [
  {
    name: 'a second container',
    file: 'worker/tasks/outside-changes.js',
    find: 'if (!this.task.OneOff)',
    replace: 'if (true)',
  },
  {
    name: 'a run that never expires',
    file: 'features/one-off/controller.js',
    find: 'left_ms <= 0 ||',
    replace: '(left_ms <= 0 && !this.#renewedAt_ms.delete(id)) ||',
  },
  {
    name: 'a run that is not renewed',
    file: 'features/one-off/session.js',
    find: 'void run.keepAlive(signal);',
    replace: '',
  },
  {
    name: 'a run without a lease',
    file: 'features/one-off/plan-task.js',
    find: 'EndpointPorts: [],',
    replace: 'EndpointPorts: [], LeaseMilliseconds: undefined,',
  },
];
