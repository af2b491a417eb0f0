import { ShoalError } from '../../model/errors.js';
import type {
  AccessTokenInit,
  BackupCheckInit,
  ClusterInit,
  ComposeTakeoverInit,
  DeploymentInit,
  GitSourceInit,
  HttpCertificateInit,
  HttpKeysInit,
  NetworkInit,
  Node,
  NodeInit,
  NodePathsInit,
  OperationInit,
  PasswordRotationInit,
  ReceiverInit,
  RecoveryInit,
  ReleaseInit,
  SecretInit,
  ServiceInit,
  SpareImageInit,
  TaskInit,
  VolumeBackupInit,
  VolumeChangeInit,
  VolumeCopyInit,
  VolumeInit,
  VolumeLocationInit,
  VolumeWorkInit,
} from '../../model/types.js';

interface Updatable {
  AccessToken: AccessTokenInit;
  BackupCheck: BackupCheckInit;
  Cluster: ClusterInit;
  Deployment: DeploymentInit;
  GitSource: GitSourceInit;
  HttpCertificate: HttpCertificateInit;
  HttpKeys: HttpKeysInit;
  Node: NodeInit;
  Release: ReleaseInit;
  ComposeTakeover: ComposeTakeoverInit;
  NodePaths: NodePathsInit;
  Network: NetworkInit;
  PasswordRotation: PasswordRotationInit;
  Receiver: ReceiverInit;
  Recovery: RecoveryInit;
  Secret: SecretInit;
  Service: ServiceInit;
  SpareImage: SpareImageInit;
  Task: TaskInit;
  Volume: VolumeInit;
  VolumeBackup: VolumeBackupInit;
  VolumeChange: VolumeChangeInit;
  VolumeCopy: VolumeCopyInit;
  VolumeLocation: VolumeLocationInit;
  VolumeWork: VolumeWorkInit;
}

/** Writes the object, unless it has changed since it was read: then the transaction is rejected with `out-of-sequence`. */
export function updateIfUnchanged<K extends keyof Updatable>(kind: K, object: Updatable[K]): OperationInit {
  return { Action: 'update', ID: object.ID ?? '', ExpectedVersion: object.Version?.Index ?? 0, [kind]: object };
}

/** Rejects the transaction with `out-of-sequence` if the node has gone down or come back since it was read. Its version does not show that. */
export function checkNodeState({ ID, Status }: Node): OperationInit {
  return { Action: 'check', Kind: 'Node', ID, ExpectedNodeState: Status?.State };
}

/** Whether a write was rejected because what it had read has changed. */
export function isOutOfSequence(thrown: unknown): thrown is ShoalError {
  return thrown instanceof ShoalError && thrown.code === 'out-of-sequence';
}

const attempts_max = 5; // each reads again; another change would have to come first every time

/** Repeats a read and write while the write is rejected because what it read has changed. */
export async function retryOnConflict<T>(attempt: () => Promise<T>): Promise<T> {
  for (let count = 1; ; count++) {
    try {
      return await attempt();
    } catch (error) {
      if (!isOutOfSequence(error) || count === attempts_max) throw error;
    }
  }
}
