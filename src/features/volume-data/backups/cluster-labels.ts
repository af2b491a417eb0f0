import { type LabelMap, labelRow } from '../../../model/labels/label-row.js';
import { backupLabels } from './labels.js';

/** The cluster's counterpart of a service's label. */
function rowLike(
  key: 'times' | 'repository' | 'password' | 'credentials' | 'keep' | 'timezone',
  name: string,
  help: string,
) {
  const { parse, example = 'Europe/Berlin' } = backupLabels[key];
  const description = {
    on: 'cluster',
    flag: name.replace('.', '-'),
    help,
    example,
    guide: 'backup.md',
    namesAdminSecret: key === 'password' || key === 'credentials',
    main: 'shoal.backup',
  } as const;
  return labelRow<unknown>(`shoal.${name}`, parse, description);
}

export const clusterBackupLabels = {
  times: rowLike(
    'times',
    'backup',
    'Schedule for backups of the cluster state and of all volumes, such as "0 3 * * *"; or "manual"',
  ),
  repository: rowLike('repository', 'backup.repository', 'The restic repository for cluster backups'),
  password: rowLike('password', 'backup.password', 'Secret with the password of the backup repository'),
  credentials: rowLike(
    'credentials',
    'backup.credentials',
    'Secret with S3 or SFTP credentials for the backup repository',
  ),
  passphrase: rowLike(
    'password',
    'backup.passphrase',
    'Secret with a passphrase that encrypts the cluster state (default: the repository password)',
  ),
  keep: rowLike('keep', 'backup.keep', 'Retention policy of cluster backups, such as "daily=7,weekly=4"'),
  timezone: rowLike('timezone', 'backup.timezone', 'Time zone of the cluster backup schedule (default: UTC)'),
};

/** The settings among the cluster's labels. */
export function clusterBackupSettings(labels: LabelMap | undefined): {
  [Key in keyof typeof clusterBackupLabels]?: string;
} {
  const entries = Object.entries(clusterBackupLabels).map(([key, { name }]) => [key, labels?.[name]]);
  return Object.fromEntries(entries.filter(([, text]) => text !== undefined));
}

export function clusterSecretNames(labels: LabelMap | undefined): string[] {
  const { password, credentials, passphrase } = clusterBackupSettings(labels);
  return [password, credentials, passphrase].filter((name) => name !== undefined);
}
