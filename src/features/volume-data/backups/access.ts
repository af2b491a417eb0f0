import { complete } from '../../../model/encoding/codec.js';
import { clusterAllowsProxy } from '../../../model/network/proxy-settings.js';
import { isRehearsal } from '../../../model/recovery.js';
import type { BackupAccess, BackupRepository, VolumeWork } from '../../../model/types.js';
import { volumeNamesOf } from '../../../model/volume/copies.js';
import { workerKeyOf } from '../../../model/volume/worker-key.js';
import type { View } from '../../../store/view.js';
import { repositoryURL } from '../restic/repository-proxy.js';
import { clusterBackupSettings } from './cluster-labels.js';
import { backupLabels } from './labels.js';
import { hasStatePassword, repositoryOfWork } from './passwords/worker-keys.js';
import { passphraseOf, stateName } from './state-snapshots.js';
import { isManager } from './working-nodes.js';

/** What the node of the work needs to open its repository. Null if it has none, or a secret is gone. */
export function accessFor(view: View, work: VolumeWork): BackupAccess | null {
  const repository = repositoryOfWork(work);
  const stored = repository && accessTo(view, repository);
  if (!stored) return null;
  const rotation = view.get('PasswordRotation', work.ID);
  const access = rotation ? { ...stored, OtherPassword: rotation.OtherPassword } : stored;
  if (hasStatePassword(view, repository)) {
    const WorkerKey = workerKeyOf(passphraseOf(rotation?.OtherPassword ?? access.Password));
    if (isManager(view, work.NodeID)) access.WorkerKey = WorkerKey;
    else return rotation ? null : { ...access, Password: WorkerKey, IsWorkerKey: true };
  }
  if (work.Action !== 'backup' || !volumeNamesOf(work).includes(stateName)) return access;
  const { password = '', passphrase = password } = clusterBackupSettings(view.cluster()?.Spec?.Labels);
  const Passphrase = view.byName('Secret', passphrase)?.Spec?.Data;
  return Passphrase && view.get('Node', work.NodeID)?.RaftID ? { ...access, Passphrase } : null;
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
