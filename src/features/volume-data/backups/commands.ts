import { entry, type FeatureCommands } from '../../../cli/base/command-line/command.js';

export const backupCommands: FeatureCommands = {
  group: 'volume',
  commands: [
    entry('backup', 'Back up a volume now, together with the other volumes of its task', () =>
      import('./cli/backup-command.js').then((m) => m.volumeBackup),
    ),
    entry('backups', 'List the snapshots in a backup repository', () =>
      import('./cli/backups-command.js').then((m) => m.volumeBackups),
    ),
    entry('files', 'List the files in a backup of a volume', () =>
      import('./cli/files-command.js').then((m) => m.volumeFiles),
    ),
    entry('restore', 'Restore a volume, or one file or directory, from a backup', () =>
      import('./cli/restore-command.js').then((m) => m.volumeRestore),
    ),
    entry('rotate-password', 'Change the password of backup repositories, and of their secret', () =>
      import('./passwords/rotate-command.js').then((m) => m.volumeRotatePassword),
    ),
    entry('check', 'Check backup repositories for damage, or repair them', () =>
      import('./verification/commands.js').then((m) => m.volumeCheck),
    ),
    entry('verify', 'Test-restore the backup of a volume or service', () =>
      import('./verification/commands.js').then((m) => m.volumeVerify),
    ),
  ],
};
