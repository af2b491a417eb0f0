import { inconsistentBackup } from '../../../manager/backup/open-backup.js';
import { complete } from '../../../model/encoding/codec.js';
import type { Random } from '../../../model/random.js';
import type { OperationInit } from '../../../model/types.js';
import type { Store } from '../../../store/store.js';
import { adoptRepository, markNodesLost, type RestoreSource } from './adapt-state.js';
import { holdUnsafeServices } from './holds.js';
import { unguardedPathWarnings } from './missing-mounts.js';
import { findLostData, findNodeData, findSavedImages, listLostNodes, withReplacements } from './plan-recovery.js';
import { recoveryID } from './progress.js';
import type { RepositoryReader } from './repository-reader.js';
import { adoptRotatedPassword } from './rotated-password.js';

export interface RecoveryRequest extends RestoreSource {
  snapshotID: string;
  /** Only the managers are lost: the other nodes come back with their data. */
  isStateOnly: boolean;
  /** Of this machine. */
  hostname: string;
  /** OLD=NEW */
  replacements: readonly string[];
}

/** The state with which the first manager starts. It has the plan, so that the leader carries that out whatever happens to the command. */
export async function prepareRecovery(
  reader: RepositoryReader,
  request: RecoveryRequest,
  now: number,
  random: Random,
): Promise<Store> {
  const {
    snapshot: State,
    store,
    notes,
  } = await reader.openState(request.location, request.access, request.snapshotID);
  const apply = (Operations: OperationInit[]) =>
    store.applyOrThrow({ Origin: 'restore', Time: new Date(now).toISOString(), Operations }, inconsistentBackup);
  apply(await adoptRotatedPassword(store, reader, request.access.Password, random));
  apply(adoptRepository(store, request, State, now, random));
  const recovery = complete('Recovery', { ID: recoveryID, Location: request.location, State });
  const Warnings = store.cluster()?.UnlockKey
    ? ['autolock is on: note the key that "shoal swarm unlock-key" shows before the manager restarts']
    : [];
  if (!request.isStateOnly) {
    recovery.Nodes = withReplacements(listLostNodes(store, request.hostname), request.replacements);
    apply(markNodesLost(store));
    recovery.Data = await findLostData(store, reader, Warnings);
    recovery.Data.push(...(await findNodeData(store, reader, recovery, Warnings)));
    apply(holdUnsafeServices(store, recovery));
    Warnings.push(...unguardedPathWarnings(store, recovery));
  }
  if (State.Images.length > 0)
    recovery.Images = findSavedImages(store, await reader.list(request.location, request.access), State);
  apply([{ Action: 'create', Recovery: { ...recovery, Warnings: [...Warnings, ...notes] } }]);
  return store;
}
