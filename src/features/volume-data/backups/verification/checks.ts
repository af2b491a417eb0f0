// Finds the stored checks of backups.
import type { BackupCheck, VolumeBackup } from '../../../../model/types.js';
import type { View } from '../../../../store/view.js';
import { isFolder } from '../labels.js';

/** The end of a command's output is stored in the cluster's state. */
export const output_max = 8_000;

/** Without the findings, which may name the files of any stack. */
export const damagedRepositoryText =
  'the repository is damaged, so a new snapshot might not be restorable; repair it with "shoal volume check --repair"';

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

/** What whoever sees the backup may know of its checks. */
export function verificationOf(view: View, record: VolumeBackup) {
  const [repository, restore] = [repositoryCheckOf(view, record), view.get('BackupCheck', testRestoreID(record))];
  return {
    CheckedAt: repository?.PassedAt ?? '',
    IsRepositoryDamaged: Boolean(repository?.Damage),
    VerifiedAt: restore?.PassedAt ?? '',
    VerifyError: restore?.Failure ?? '',
  };
}
