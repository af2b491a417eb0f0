import { complete } from '../../../model/encoding/codec.js';
import { clusterAllowsProxy } from '../../../model/network/proxy-settings.js';
import { isRehearsal } from '../../../model/recovery.js';
import type { BackupAccess, BackupRepository, VolumeWork } from '../../../model/types.js';
import { volumeNamesOf } from '../../../model/volume/copies.js';
import type { View } from '../../../store/view.js';
import { repositoryURL } from '../restic/repository-proxy.js';
import { clusterBackupSettings } from './cluster-labels.js';
import { backupLabels } from './labels.js';
import { stateName } from './state-snapshots.js';

/** What the node of the work needs to open its repository. Null if it has none, or a secret is gone. */
export function accessFor(view: View, work: VolumeWork): BackupAccess | null {
  const repository = work.Repository ?? work.Restore?.Repository;
  const access = repository && accessTo(view, repository);
  if (!access) return null;
  const node = view.get('Node', work.NodeID);
  const rotation = view.get('PasswordRotation', work.ID);
  if (rotation) return { ...access, OtherPassword: rotation.OtherPassword };
  if (work.Action !== 'backup' || !volumeNamesOf(work).includes(stateName)) return access;
  const { password = '', passphrase = password } = clusterBackupSettings(view.cluster()?.Spec?.Labels);
  const Passphrase = view.byName('Secret', passphrase)?.Spec?.Data;
  return Passphrase && node?.RaftID ? { ...access, Passphrase } : null;
}

/** Null if a secret is gone. */
export function accessTo(view: View, repository: BackupRepository): BackupAccess | null {
  const dataOf = (id: string) => (id === '' ? Buffer.alloc(0) : view.get('Secret', id)?.Spec?.Data);
  const [Password, Credentials] = [dataOf(repository.PasswordSecretID), dataOf(repository.CredentialsSecretID)];
  if (Password === undefined || Credentials === undefined) return null;
  const labels = view.cluster()?.Spec?.Labels;
  const UsesHostNetwork = backupLabels.network.read(labels) === 'host';
  const url = repositoryURL(repository.Location);
  return complete('BackupAccess', {
    Image: backupLabels.image.read(labels),
    Password,
    Credentials,
    UsesHostNetwork,
    UsesProxy: url !== undefined && clusterAllowsProxy(url, view.list('Node')),
    IsReadOnly: isRehearsal(view.cluster()),
  });
}
