// Finds the stored checks of backups.
import type { BackupCheck, BackupRun, VolumeBackup } from '../../../../model/types.js';
import type { View } from '../../../../store/view.js';
import { isFolder } from '../labels.js';

/** The same path on two nodes may be two directories. */
export const repositoryCheckID = (location: string, nodeID: string) =>
  `check:${isFolder(location) ? nodeID : ''}:${location}`;

export const testRestoreID = ({ ID }: VolumeBackup) => `verify:${ID}`;

export const locationOf = ({ Location, Run, Last }: VolumeBackup) =>
  Location || ((Run ?? Last)?.Repository?.Location ?? '');

export const repositoryCheckOf = (view: View, record: VolumeBackup): BackupCheck | undefined =>
  (view.all ?? view).get('BackupCheck', repositoryCheckID(locationOf(record), record.NodeID));

export const backupsIn = (view: View, { ID }: BackupCheck): VolumeBackup[] =>
  [...view.list('VolumeBackup')].filter((record) => repositoryCheckOf(view, record)?.ID === ID);

/** What a check has found in the record's repository, or its last run since a check has passed. */
export function damageOf(view: View, record: VolumeBackup): string {
  const { Damage = '', PassedAt = '' } = repositoryCheckOf(view, record) ?? {};
  return (
    Damage || (isInRepositoryOf(record, record.Last) && record.Last!.EndedAt > PassedAt ? record.Last!.Damage : '')
  );
}

export function isKnownDamaged(view: View, location: string, nodeID: string): boolean {
  const id = repositoryCheckID(location, nodeID);
  const records = [...view.list('VolumeBackup')].filter((one) => repositoryCheckID(locationOf(one), one.NodeID) === id);
  return Boolean(view.get('BackupCheck', id)?.Damage) || records.some((record) => damageOf(view, record) !== '');
}

export const isInRepositoryOf = (record: VolumeBackup, run: BackupRun | null): boolean =>
  run !== null &&
  repositoryCheckID(run.Repository?.Location ?? '', run.NodeID) ===
    repositoryCheckID(locationOf(record), record.NodeID);

/** The newest snapshots may not be restorable, so older ones must stay. */
export const isRetentionSuspended = (view: View, record: VolumeBackup): boolean =>
  damageOf(view, record) !== '' || Boolean(view.get('BackupCheck', testRestoreID(record))?.Failure);

/** What whoever sees the backup may know of its checks. */
export function verificationOf(view: View, record: VolumeBackup) {
  const [repository, restore] = [repositoryCheckOf(view, record), view.get('BackupCheck', testRestoreID(record))];
  return {
    CheckedAt: repository?.PassedAt ?? '',
    IsRepositoryDamaged: damageOf(view, record) !== '',
    VerifiedAt: restore?.PassedAt ?? '',
    VerifyError: restore?.Failure ?? '',
  };
}
