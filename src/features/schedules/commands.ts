import type { FeatureCommands } from '../../cli/base/command-line/command.js';

export const scheduleCommands: FeatureCommands = {
  group: 'service',
  commands: [
    {
      name: 'run',
      summary: 'Run a job, or a service with a schedule, now',
      load: () => import('./run-command.js').then((m) => m.serviceRun),
    },
    {
      name: 'runs',
      summary: 'List the runs of a service with a schedule',
      load: () => import('./runs-command.js').then((m) => m.serviceRuns),
    },
  ],
};
