import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { StateDirectory } from '../../../src/daemon/state/state-directory.js';
import { messageType } from '../../../src/model/encoding/codec.js';
import { requiredLevelOf } from '../../../src/model/encoding/protobuf-encoder.js';
import { packageRoot } from '../../../src/model/package-root.js';
import type { Entry } from '../../../src/raft/core/types.js';
import { inspectLog } from '../../../src/raft/log/inspect-log.js';
import { readOnlyDisk } from '../../../src/raft/log/node-disk.js';
import { recordTypes } from '../../../src/raft/log/record.js';
import { snapshotChunks, snapshotName } from '../../../src/raft/log/snapshot-file.js';
import { openSnapshotFile } from '../../../src/raft/log/storage.js';
import { decodeEntry } from '../../../src/raft/wire/entry.js';
import { KeyRing } from '../../../src/security/storage/key-ring.js';
import { loadNodeKeyFile } from '../../../src/security/storage/node-key-file.js';
import { type ObjectKind, objectKinds } from '../../../src/store/kinds.js';
import { Store } from '../../../src/store/store.js';
import { type Release, releases } from './releases.js';

export type RecordedVersion = Omit<Release, 'commit'>;
/** The version that is being released comes last. Its commit is not known yet, so this build records it. */
export const recordedVersions: readonly RecordedVersion[] = [...releases, { version: '0.5.0', featureLevel: 6 }];

export const fixturesDirectory = join(packageRoot(), 'test/data/stored-state');
export const fixtureOf = ({ featureLevel }: RecordedVersion) => join(fixturesDirectory, `level-${featureLevel}`);
/** The fixture's objects as the release itself reads them: see `dumpObjects`. */
export const objectsFileOf = (release: RecordedVersion) => join(fixtureOf(release), 'objects.jsonl');
/** From 0.4.0 on: the event history as the release reads it, and a file from `swarm backup`. */
export const eventsFileOf = (release: RecordedVersion) => join(fixtureOf(release), 'events.jsonl');
export const backupFileOf = (release: RecordedVersion) => join(fixtureOf(release), 'swarm.backup');
export const backupPassphrase = 'a passphrase of a cluster that is gone';
/** The log of a restored cluster continues a snapshot, which its manager deletes later. A fixture keeps it here. */
export const logBaseOf = (directory: string) => join(directory, 'log-base');

function kindsOf({ featureLevel }: RecordedVersion): ObjectKind[] {
  const { fields } = messageType('SnapshotRecord');
  return objectKinds.filter((kind) => requiredLevelOf(fields[kind]!) <= featureLevel);
}

/** The kinds that the release can store, and of which the store has no object. */
export function missingKinds(store: Store, release: RecordedVersion): ObjectKind[] {
  return kindsOf(release).filter((kind) => store.count(kind) === 0);
}

/** Reads the state directory of a cluster's only manager into `store`, without a daemon, whose controllers would change it. */
export async function loadStore(
  directory: string,
  source: 'snapshot' | 'log' | 'snapshot and log',
  store = new Store(),
): Promise<Store> {
  const { raft, certificates } = new StateDirectory(directory);
  const sealer = new KeyRing((await loadNodeKeyFile(certificates)).dataKeys);
  const entries: Entry[] = [];
  const { damage } = await inspectLog(readOnlyDisk(raft), {
    sealer,
    seen({ type, payload }) {
      if (type === recordTypes.entry) entries.push(decodeEntry(payload));
    },
  });
  assert.equal(damage, undefined);

  let restoredIndex = 0;
  const snapshots = source === 'log' ? logBaseOf(directory) : raft;
  if (existsSync(snapshots)) {
    const disk = readOnlyDisk(snapshots);
    const { snapshot } = await inspectLog(disk, { sealer });
    assert.ok(snapshot, `${snapshots} has no snapshot`);
    const open = async () => openSnapshotFile(await disk.open(snapshotName(snapshot.index, snapshot.term)), sealer);
    await store.restore(snapshot.index, snapshotChunks(open, snapshot));
    restoredIndex = snapshot.index;
  }
  if (source === 'snapshot') return store;
  for (const { index, type, data } of entries) {
    if (type === 'normal' && index > restoredIndex) store.apply(index, data);
  }
  return store;
}

/** One line of JSON for each object, `{"KIND": …}`, by kind and ID. Unlike the API's JSON, it has the internal fields too. */
export function dumpObjects(store: Store, release: RecordedVersion): string[] {
  return kindsOf(release).flatMap((kind) =>
    [...store.list(kind)]
      .sort((left, right) => (left.ID < right.ID ? -1 : 1))
      .map((object) => JSON.stringify({ [kind]: object }, bytesAsBase64)),
  );
}

function bytesAsBase64(this: Record<string, unknown>, key: string, value: unknown): unknown {
  const original = this[key]; // `value` has been through Buffer's toJSON
  return original instanceof Uint8Array ? Buffer.from(original).toString('base64') : value;
}
