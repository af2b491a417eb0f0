import { type FeatureCommands, shoalEntry } from '../../../cli/base/command-line/command.js';

export const recoveryCommands: FeatureCommands = {
  group: 'swarm',
  commands: [
    shoalEntry('backup', 'Back up state and volumes to the repository, or the state to an encrypted file', () =>
      import('../backups/cli/swarm-backup-command.js').then((m) => m.swarmBackup),
    ),
    shoalEntry('restore', 'Restore a swarm from a backup, with this node as its manager', () =>
      import('./restore-command.js').then((m) => m.swarmRestore),
    ),
  ],
};
