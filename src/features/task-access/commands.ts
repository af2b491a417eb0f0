import type { FeatureCommands } from '../../cli/base/command-line/command.js';

export const execCommands: FeatureCommands = {
  commands: [
    {
      name: 'exec',
      summary: 'Open a shell or run a command in a running task of a service',
      load: () => import('./cli/exec-command.js').then((m) => m.execCommand),
    },
  ],
};
