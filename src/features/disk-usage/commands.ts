import { type FeatureCommands, shoalEntry } from '../../cli/base/command-line/command.js';

export const diskCommands: FeatureCommands = {
  group: 'system',
  commands: [
    shoalEntry('df', 'Show the disk usage and free space of nodes', () =>
      import('./cli/df.js').then((m) => m.systemDf),
    ),
    shoalEntry('prune', 'Remove images and build cache that the cluster no longer needs from nodes', () =>
      import('./cli/prune.js').then((m) => m.systemPrune),
    ),
  ],
};
