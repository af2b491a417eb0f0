import { entry, type FeatureCommands } from '../../../cli/base/command-line/command.js';

export const recoveryCommands: FeatureCommands = {
  group: 'swarm',
  commands: [
    entry('backup', 'Back up state and volumes to the repository, or the state to an encrypted file', () =>
      import('../backups/cli/swarm-backup-command.js').then((m) => m.swarmBackup),
    ),
    entry('restore', 'Restore a swarm from a backup, with this node as its manager', () =>
      import('./restore-command.js').then((m) => m.swarmRestore),
    ),
  ],
};
