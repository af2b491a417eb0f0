import type { FeatureCommands } from '../../cli/base/command-line/command.js';

export const upgradeCommands: FeatureCommands = {
  commands: [
    {
      name: 'upgrade',
      summary: "Restart this node's daemon from the installed version, or upgrade all nodes to it",
      isLocal: true,
      load: () => import('./cli/upgrade-command.js').then((m) => m.upgradeCommand),
    },
  ],
};
