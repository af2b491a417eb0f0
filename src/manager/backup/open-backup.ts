import { mayNeedMigration, planMigration } from '../../migrations/plan-migration.js';
import type { Clock } from '../../model/async/clock.js';
import { timestamp } from '../../model/async/clock.js';
import { decode } from '../../model/encoding/codec.js';
import { ShoalError } from '../../model/errors.js';
import { newestLevel } from '../../model/feature-level.js';
import type { BlobBatch, Cluster, OperationInit } from '../../model/types.js';
import { Store } from '../../store/store.js';
import { demotions } from '../membership/demote-lost-managers.js';
import { createFirstManager, type FirstManager } from '../runtime/bootstrap.js';
import { forgetMoves } from '../volumes/forget-moves.js';
import { requestVolumeChecks } from '../volumes/volume-checks.js';
import { type BackupHeader, readBackup } from './backup-file.js';

export const inconsistentBackup = 'the cluster state in the backup is inconsistent';

/** It keeps the backup's uploads, so that a new backup of it has them too. */
export class BackedUpStore extends Store {
  readonly uploads: BlobBatch[] = [];
}

/** The state in a backup. */
export interface BackedUpState {
  header: BackupHeader;
  store: Store;
  uploads: BlobBatch[];
  cluster: Cluster;
  /** What has changed, if an earlier release made the backup. */
  notes: string[];
}

/** Reads a whole backup into today's form, and so proves that it opens. Throws `invalid-argument` or `failed-precondition` with the cause. */
export async function openBackup(
  stream: AsyncIterable<Uint8Array>,
  passphrase: string,
  { keepsUploads = true } = {},
): Promise<BackedUpState> {
  const { header, snapshot } = await readBackup(stream, passphrase);
  if (header.featureLevel > newestLevel) {
    throw new ShoalError('failed-precondition', `the backup needs shoal ${header.neededVersion} or newer`);
  }
  const store = new BackedUpStore();
  async function* stateFrames() {
    let isState = true;
    for await (const frame of snapshot) {
      if (frame.length === 0) isState = false;
      else if (isState) yield frame;
      else if (keepsUploads) store.uploads.push(decode('BlobBatch', frame));
    }
  }
  await store.restore(header.index, stateFrames());
  const migration = mayNeedMigration(store) ? planMigration(store, header.createdAt) : undefined;
  if (migration) store.applyOrThrow(migration.transaction(), inconsistentBackup);
  const cluster = store.cluster();
  if (cluster === undefined) throw new ShoalError('invalid-argument', 'the backup contains no cluster');
  return { header, store, cluster, uploads: store.uploads, notes: migration?.notes ?? [] };
}

/**
 * Nodes know the state of the lost managers up to some entry, and believe nobody who knows less. So the restored log continues at the time, in milliseconds:
 * above whatever was applied since the backup, also by a cluster that was restored from it before. No cluster applies a thousand entries a second for long.
 */
function indexAfterRestore(index: number, now_ms: number): number {
  return now_ms > index ? now_ms : index + skippedEntries_min;
}

/** For a clock that is a little behind. */
const skippedEntries_min = 10 ** 6;

/** Changes the restored state: the new node is its only manager, and the former managers are workers, should they come back. Returns the index. */
export function replaceManagers({ store }: BackedUpState, manager: FirstManager, clock: Clock): number {
  const cluster = store.cluster()!;
  const Operations: OperationInit[] = [
    { Action: 'update', ID: cluster.ID, Cluster: { ...cluster, NextRaftID: manager.raftID + 1 } },
    ...requestVolumeChecks(store, [...demotions(store.list('Node')), createFirstManager(manager)]),
    ...forgetMoves(store),
  ];
  const index = indexAfterRestore(store.index, clock.now());
  store.applyOrThrow({ Origin: 'restore', Time: timestamp(clock), Operations }, inconsistentBackup, index);
  return index;
}
