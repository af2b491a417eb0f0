import { type FeatureStatus, type JudgedService, newProblem } from '../../../../manager/status/judgement.js';
import { nodeNameByID } from '../../../../model/node/node-names.js';
import { isRehearsal } from '../../../../model/recovery.js';
import { quoteShellWord } from '../../../../model/shell-words.js';
import type { Problem } from '../../../../model/status/report.js';
import { joinedNames } from '../../../../model/text.js';
import type { BackupCheck } from '../../../../model/types.js';
import type { View } from '../../../../store/view.js';
import { isFolder } from '../labels.js';
import { verificationOf } from './checks.js';

export const backupChecksStatus: FeatureStatus = {
  problems: (view) => [...view.list('BackupCheck')].flatMap((check) => problemOf(view, check) ?? []),
  summary(view) {
    const [checked, verified] = [timesOf(view, 'CheckedAt'), timesOf(view, 'VerifiedAt')];
    const count = (times: string[]) => ({ Never: times.lastIndexOf('') + 1, OldestAt: times.find(Boolean) ?? '' });
    return checked.length === 0 ? {} : { BackupChecks: { Checked: count(checked), Verified: count(verified) } };
  },
  gauges: {
    shoal_volume_backup_checked_timestamp_seconds: {
      help: "When the repository of a service's backups last passed a check; 0 if never",
      read: (_service, _judgement, of) => oldestSeconds(of, 'CheckedAt'),
    },
    shoal_volume_backup_verified_timestamp_seconds: {
      help: "When a backup of a service's volumes last passed a test restore, the oldest among its replicas; 0 if never",
      read: (_service, _judgement, of) => oldestSeconds(of, 'VerifiedAt'),
    },
  },
};

/** Of the backups of services, in ascending order; '' for never. */
function timesOf(view: View, field: 'CheckedAt' | 'VerifiedAt', service?: string): string[] {
  const records = [...view.list('VolumeBackup')].filter(
    (one) => one.Location && one.ServiceName && (!service || one.ServiceName === service),
  );
  return records.map((record) => verificationOf(view, record)[field]).sort();
}

function oldestSeconds({ view, service }: JudgedService, field: 'CheckedAt' | 'VerifiedAt'): number | undefined {
  const [oldest] = timesOf(view, field, service.Spec?.Name);
  return oldest === undefined ? undefined : Date.parse(oldest) / 1000 || 0;
}

export function checkSubjectOf(view: View, { BackupID, Repository, NodeID }: BackupCheck): string {
  if (BackupID !== '') return joinedNames(view.get('VolumeBackup', BackupID)?.Volumes ?? [], 'and') || BackupID;
  return `${Repository?.Location}${isFolder(Repository!.Location) ? ` on ${nodeNameByID(view, NodeID)}` : ''}`;
}

export function problemOf(view: View, check: BackupCheck): Problem | undefined {
  const { ID, Damage, Failure, BackupID } = check;
  if ((Damage === '' && Failure === '') || isRehearsal(view.cluster())) return undefined;
  const [subject, repository] = [checkSubjectOf(view, check), quoteShellWord(check.Repository!.Location)];
  const service = view.get('VolumeBackup', BackupID)?.ServiceName ?? '';
  if (BackupID !== '')
    return newProblem('volume-verify-failed', ID, {
      Severity: 'error',
      Message: `The test restore of ${subject} has failed, so retention is stopped`,
      Details: Failure,
      Remedy:
        'Its backup may not be restorable. If restic could not read it, run "shoal volume check --read-all". Otherwise fix the cause, and repeat the test, which runs its command again unless you give another --command.',
      Command: `shoal volume verify ${BackupID}`,
      Facts: { service },
    });
  if (Damage === '')
    return newProblem('backup-check-failed', ID, {
      Severity: 'warning',
      Message: `The backup repository ${subject} could not be checked`,
      Details: Failure,
      Remedy: 'Fix the cause, and check it again.',
      Command: `shoal volume check ${repository}`,
    });
  const isLost = check.IsRepaired && Failure === Damage && !check.Run;
  return newProblem('backup-repository-damaged', ID, {
    Severity: 'error',
    Message: `The backup repository ${subject} is damaged`,
    Details: Damage,
    Remedy: isLost
      ? 'New backups work, but some older snapshots have lost data. Put the lost files back and repair it again. Otherwise salvage it: that removes these snapshots, and keeps their readable files under the restic tag "repaired".'
      : 'Retention is stopped, and a new backup counts only if it can be read back. Look for the cause, such as an expiry rule or a bad disk. A repair removes no snapshot, and backs up all its volumes again.',
    Command: `shoal volume check ${isLost ? '--salvage' : '--repair'} ${repository}`,
  });
}
