import { type FeatureCommands, shoalEntry } from '../../cli/base/command-line/command.js';

export const canaryCommands: FeatureCommands = {
  group: 'service',
  commands: [
    shoalEntry('promote', 'Let an update that waits for its canaries replace all tasks', () =>
      import('./promote-command.js').then((m) => m.servicePromote),
    ),
  ],
};
