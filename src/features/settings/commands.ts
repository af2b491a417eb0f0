import { type FeatureCommands, shoalEntry } from '../../cli/base/command-line/command.js';

export const settingsCommands: FeatureCommands = {
  group: 'swarm',
  commands: [
    shoalEntry('settings', "List the cluster's settings, with their values and defaults", () =>
      import('./settings-command.js').then((m) => m.swarmSettings),
    ),
  ],
};
