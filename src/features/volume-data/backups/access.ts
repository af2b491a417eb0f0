import type { BackupAccessInit, VolumeWork } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import { backupLabels } from './labels.js';

/** What the node of the work needs to open its repository. Null if it has none, or a secret is gone. */
export function accessFor(view: View, work: VolumeWork): BackupAccessInit | null {
  const repository = work.Repository ?? work.Restore?.Repository;
  if (!repository) return null;
  const dataOf = (id: string) => (id === '' ? Buffer.alloc(0) : view.get('Secret', id)?.Spec?.Data);
  const [Password, Credentials] = [dataOf(repository.PasswordSecretID), dataOf(repository.CredentialsSecretID)];
  if (Password === undefined || Credentials === undefined) return null;
  const labels = view.cluster()?.Spec?.Labels;
  const UsesHostNetwork = backupLabels.network.read(labels) === 'host';
  return { Image: backupLabels.image.read(labels), Password, Credentials, UsesHostNetwork };
}
