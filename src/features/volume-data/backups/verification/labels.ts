import { labelRow } from '../../../../model/labels/label-row.js';
import { expecting } from '../../../../model/labels/label-values.js';
import { durationBetween } from '../../labels.js';
import { backupLabels, optedOut } from '../labels.js';
import { hasShellSyntax } from '../shell-syntax.js';

const main = backupLabels.times.name;
const ofService = { main, guide: 'backup.md#verify-backups' };
const ofCluster = { on: 'cluster', guide: 'backup.md#verify-backups' } as const;

/** Any part that fails must fail the test. Not every shell has pipefail. */
const strictShell = 'set -e; (set -o pipefail) 2>/dev/null && set -o pipefail; ';

const parseCommand = expecting('a shell command', (text) =>
  hasShellSyntax(text) ? ['sh', '-c', strictShell + text] : backupLabels.command.parse(text),
);

export const verificationLabels = {
  checkSchedule: labelRow('shoal.backup.check', String, {
    ...ofCluster,
    flag: 'backup-check',
    default: '0 5 * * 0',
    help: `Cron schedule for checking each backup repository for damage; or "${optedOut}"`,
  }),
  clusterSchedule: labelRow('shoal.backup.verify', String, {
    ...ofCluster,
    flag: 'backup-verify',
    help: 'Cron schedule for test restores of the last good backup of every service, such as "0 6 * * 0"',
    example: '0 6 * * 0',
  }),
  schedule: labelRow(`${main}.verify`, String, {
    ...ofService,
    flag: 'volume-backup-verify',
    help: `Cron schedule for test restores of the service's last good backup, such as "0 6 * * 0"; or "${optedOut}"`,
    example: '0 6 * * 0',
  }),
  command: labelRow(`${main}.verify.command`, parseCommand, {
    ...ofService,
    flag: 'volume-backup-verify-command',
    help: "Command that must succeed on a test restore; it runs in the service's image, without a network",
    example: 'pg_restore -f /dev/null /backup/dump',
  }),
  timeout: labelRow(`${main}.verify.timeout`, durationBetween('1s', '12h'), {
    ...ofService,
    flag: 'volume-backup-verify-timeout',
    help: 'Timeout for the test restore command',
    default: '1h',
  }),
};
