import type { FeatureCommands } from '../../cli/base/command-line/command.js';

export const oneOffCommands: FeatureCommands = {
  commands: [
    {
      name: 'run',
      summary: 'Run a one-off command in a temporary task of a service',
      load: () => import('./run-command.js').then((m) => m.oneOffCommand),
    },
  ],
};
