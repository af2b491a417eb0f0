import { updateIfUnchanged } from '../../../manager/replicated-store/optimistic-updates.js';
import type { Random } from '../../../model/random.js';
import type { BackupAccess, OperationInit } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import { accessTo } from '../backups/access.js';
import { clusterBackupSettings } from '../backups/cluster-labels.js';
import { oldPasswordSecret } from '../backups/passwords/old-passwords.js';
import { findMountingService, hasPassword } from '../backups/passwords/rotation.js';
import { usesClusterSettings } from '../backups/settings.js';
import { currentRepositoryOf } from '../backups/verification/wanted-checks.js';
import type { RepositoryReader } from './repository-reader.js';

/** For a state from before a rotation: the cluster's secret gets `Password`, if services name it for repositories that now need that. */
export async function adoptRotatedPassword(
  view: View,
  reader: RepositoryReader,
  Password: Buffer,
  random: Random,
): Promise<OperationInit[]> {
  const secret = view.byName('Secret', clusterBackupSettings(view.cluster()?.Spec?.Labels).password ?? '');
  if (!secret?.Spec || hasPassword(secret, Password) || findMountingService(view, [secret.ID])) return [];
  let isNeeded = false;
  for (const record of view.list('VolumeBackup')) {
    if (!record.Location || usesClusterSettings(view.byName('Service', record.ServiceName)?.Spec)) continue;
    const repository = currentRepositoryOf(view, record);
    const stored = repository?.PasswordSecretID === secret.ID && accessTo(view, repository);
    if (!stored) continue;
    const opens = (access: BackupAccess) =>
      reader.list(record.Location, access).then(
        () => true,
        () => false,
      );
    const [opensWithOld, opensWithNew] = [await opens(stored), await opens({ ...stored, Password })];
    if (opensWithOld && !opensWithNew) return [];
    isNeeded ||= opensWithNew && !opensWithOld;
  }
  if (!isNeeded) return [];
  return [
    { Action: 'create', Secret: oldPasswordSecret(secret.Spec.Data, random) },
    updateIfUnchanged('Secret', { ...secret, Spec: { ...secret.Spec, Data: Password } }),
  ];
}
