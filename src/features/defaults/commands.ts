import { type FeatureCommands, shoalEntry } from '../../cli/base/command-line/command.js';

export const defaultsCommands: FeatureCommands = {
  group: 'swarm',
  commands: [
    shoalEntry('settings', 'List the settings whose default depends on the version, with their values', () =>
      import('./cli/settings-command.js').then((m) => m.swarmSettings),
    ),
  ],
};
