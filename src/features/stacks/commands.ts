import type { FeatureCommands } from '../../cli/base/command-line/command.js';

export const stackCommands: FeatureCommands = {
  group: 'stack',
  commands: [
    {
      name: 'config',
      summary: 'Outputs the final config file, after doing merges and interpolations',
      isShoalOnly: false,
      load: () => import('./cli/config.js').then((m) => m.stackConfig),
    },
    {
      name: 'deploy',
      aliases: ['up'],
      summary: 'Deploy a new stack or update an existing stack',
      isShoalOnly: false,
      load: () => import('./cli/deploy.js').then((m) => m.stackDeploy),
    },
    {
      name: 'diff',
      summary: 'Show what deploying a stack would change',
      load: () => import('./cli/diff.js').then((m) => m.stackDiff),
    },
    {
      name: 'export',
      summary: 'Print a compose file that deploys a stack as it is now',
      load: () => import('./cli/export.js').then((m) => m.stackExport),
    },
    {
      name: 'history',
      summary: 'List the last deployments of a stack',
      load: () => import('./cli/history.js').then((m) => m.stackHistory),
    },
    {
      name: 'logs',
      summary: 'Fetch the logs of all services of a stack',
      load: () => import('./cli/logs.js').then((m) => m.stackLogs),
    },
    {
      name: 'ls',
      aliases: ['list'],
      summary: 'List stacks',
      isShoalOnly: false,
      load: () => import('./cli/ls.js').then((m) => m.stackLs),
    },
    {
      name: 'ps',
      summary: 'List the tasks in the stack',
      isShoalOnly: false,
      load: () => import('./cli/ps.js').then((m) => m.stackPs),
    },
    {
      name: 'rm',
      aliases: ['remove', 'down'],
      summary: 'Remove one or more stacks',
      isShoalOnly: false,
      load: () => import('./cli/rm.js').then((m) => m.stackRm),
    },
    {
      name: 'rollback',
      summary: 'Return a stack to an earlier deployment',
      load: () => import('./cli/rollback.js').then((m) => m.stackRollback),
    },
    {
      name: 'services',
      summary: 'List the services in the stack',
      isShoalOnly: false,
      load: () => import('./cli/services.js').then((m) => m.stackServices),
    },
  ],
};
