import { withMessageFlag } from '../../cli/base/change-message.js';
import { entry, type FeatureCommands, shoalEntry } from '../../cli/base/command-line/command.js';
import { withDataGuard } from '../../cli/base/data-loss.js';

/** `stack deploy` is listed by git-deploy/, which adds its flags. */
export const stackCommands: FeatureCommands = {
  group: 'stack',
  commands: [
    shoalEntry('accept', 'Keep the latest release of a stack, and end its watch', () =>
      import('./cli/accept.js').then((m) => m.stackAccept),
    ),
    entry('config', 'Outputs the final config file, after doing merges and interpolations', () =>
      import('./cli/config.js').then((m) => m.stackConfig),
    ),
    shoalEntry('diff', 'Show what deploying a stack would change, or compare two deployments', () =>
      import('./cli/diff.js').then((m) => m.stackDiff),
    ),
    shoalEntry('export', 'Print the current state of a stack as a Compose file', () =>
      import('./cli/export.js').then((m) => m.stackExport),
    ),
    shoalEntry('history', 'List the last deployments of a stack', () =>
      import('./cli/history.js').then((m) => m.stackHistory),
    ),
    shoalEntry('logs', 'Fetch the logs of all services of a stack', () =>
      import('./cli/logs.js').then((m) => m.stackLogs),
    ),
    entry(['ls', 'list'], 'List stacks', () => import('./cli/ls.js').then((m) => m.stackLs)),
    entry('ps', 'List the tasks in the stack', () => import('./cli/ps.js').then((m) => m.stackPs)),
    entry(['rm', 'remove', 'down'], 'Remove one or more stacks', () =>
      import('./cli/rm.js').then((m) => withMessageFlag(withDataGuard(m.stackRm))),
    ),
    shoalEntry('rollback', 'Roll back a stack to an earlier deployment', () =>
      import('./cli/rollback.js').then((m) => withMessageFlag(withDataGuard(m.stackRollback))),
    ),
    entry('services', 'List the services in the stack', () => import('./cli/services.js').then((m) => m.stackServices)),
  ],
};

/** The stack commands for the Compose project of the working directory. */
export const projectCommands: FeatureCommands = {
  commands: [
    shoalEntry('deploy', 'Build and deploy the Compose project in this directory', () =>
      import('./cli/project/deploy.js').then((m) => withMessageFlag(withDataGuard(m.projectDeploy))),
    ),
    shoalEntry('logs', 'Fetch the logs of the Compose project in this directory', () =>
      import('./cli/project/ps-and-logs.js').then((m) => m.projectLogs),
    ),
    shoalEntry('ps', 'List the tasks of the Compose project in this directory', () =>
      import('./cli/project/ps-and-logs.js').then((m) => m.projectPs),
    ),
  ],
};
