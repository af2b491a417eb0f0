import { labelRow } from '../../../../model/labels/label-row.js';
import { integerFrom } from '../../../../model/labels/label-values.js';
import { durationBetween } from '../../labels.js';
import { backupLabels, optedOut } from '../labels.js';

const main = backupLabels.times.name;
const ofService = { main, guide: 'verify-backups.md', level: 5 };
const ofCluster = { on: 'cluster', guide: 'verify-backups.md', level: 5 } as const;

export const verificationLabels = {
  checkSchedule: labelRow('shoal.backup.check', String, {
    ...ofCluster,
    flag: 'backup-check',
    help: `Check each backup repository for damage at these times; or "${optedOut}"`,
    default: '0 5 * * 0',
  }),
  checkParts: labelRow('shoal.backup.check.parts', integerFrom(1, 256), {
    ...ofCluster,
    flag: 'backup-check-parts',
    help: "Number of checks that together read all of a repository's data",
    default: '12',
  }),
  clusterSchedule: labelRow('shoal.backup.verify', String, {
    ...ofCluster,
    flag: 'backup-verify',
    help: 'Test-restore the last good backup of every service at these times, such as "0 6 * * 0"',
    example: '0 6 * * 0',
  }),
  schedule: labelRow(`${main}.verify`, String, {
    ...ofService,
    flag: 'volume-backup-verify',
    help: `Test-restore its last good backup at these times, such as "0 6 * * 0"; or "${optedOut}"`,
    example: '0 6 * * 0',
  }),
  command: labelRow(`${main}.verify.command`, backupLabels.command.parse, {
    ...ofService,
    flag: 'volume-backup-verify-command',
    help: "Command that must succeed on a test restore; it runs in the service's image, without a network",
    example: 'pg_restore -f /dev/null /backup/dump',
  }),
  timeout: labelRow(`${main}.verify.timeout`, durationBetween('1s', '12h'), {
    ...ofService,
    flag: 'volume-backup-verify-timeout',
    help: 'Time limit of the command of a test restore',
    default: '1h',
  }),
};
