import { type FeatureCommands, shoalEntry } from '../../cli/base/command-line/command.js';

export const imageUpdateCommands: FeatureCommands = {
  group: 'service',
  commands: [
    shoalEntry('outdated', 'Ask registries for newer images, and show what would be updated when', () =>
      import('./report/outdated-command.js').then((m) => m.serviceOutdated),
    ),
  ],
};
