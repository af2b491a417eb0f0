import { type Clock, timestamp } from '../../model/async/clock.js';
import { encode } from '../../model/encoding/codec.js';
import { ShoalError } from '../../model/errors.js';
import { featureLevelOf, versionOfLevel } from '../../model/feature-level.js';
import type { BlobBatch } from '../../model/types.js';
import { shoalVersion } from '../../model/version.js';
import { Store } from '../../store/store.js';
import type { View } from '../../store/view.js';
import type { ClusterUploads } from '../uploads/cluster-uploads.js';
import { writeBackup } from './backup-file.js';
import { BackedUpStore } from './open-backup.js';

/** The bytes of a backup of the state as it is now, however slowly they are read. Throws `no-leader` while there is no cluster yet. */
export function createBackup(
  view: View,
  passphrase: string,
  clock: Clock,
  uploads?: Pick<ClusterUploads, 'backUp'>,
): AsyncIterable<Uint8Array> {
  const cluster = view.cluster();
  if (cluster === undefined) throw new ShoalError('no-leader', 'The swarm is being set up. Try again in a moment.');
  const featureLevel = featureLevelOf(cluster);
  const header = {
    version: shoalVersion(),
    featureLevel,
    neededVersion: versionOfLevel(featureLevel),
    clusterID: cluster.ID,
    index: view.index,
    createdAt: timestamp(clock),
  };
  const state = Store.copyOf(view);
  const batches = view instanceof BackedUpStore ? view.uploads : (uploads?.backUp(state) ?? []);
  return writeBackup(header, passphrase, framesOf(state, batches));
}

async function* framesOf(
  state: Store,
  batches: Iterable<BlobBatch> | AsyncIterable<BlobBatch>,
): AsyncIterable<Uint8Array> {
  for await (const chunk of state.snapshot()) if (chunk.length > 0) yield chunk;
  let count = 0;
  for await (const batch of batches) {
    if (count++ === 0) yield Buffer.alloc(0);
    yield encode('BlobBatch', batch);
  }
}
