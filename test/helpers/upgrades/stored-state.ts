import assert from 'node:assert/strict';
import { createReadStream, existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { StateDirectory } from '../../../src/daemon/state/state-directory.js';
import { readBackup } from '../../../src/manager/backup/backup-file.js';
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
/** A version that is being released is added at the end. Its commit is not known yet, so this build records it. */
export const recordedVersions: readonly RecordedVersion[] = [...releases];

export const fixturesDirectory = join(packageRoot(), 'test/data/stored-state');
export const fixtureOf = ({ featureLevel }: RecordedVersion) => join(fixturesDirectory, `level-${featureLevel}`);
/** The fixture's objects as the release itself reads them: see `dumpObjects`. */
export const objectsFileOf = (release: RecordedVersion) => join(fixtureOf(release), 'objects.jsonl');
/** From 0.4.0 on: the event history as the release reads it, and a file from `swarm backup`. */
export const eventsFileOf = (release: RecordedVersion) => join(fixtureOf(release), 'events.jsonl');
export const backupFileOf = (release: RecordedVersion) => join(fixtureOf(release), 'swarm.backup');
/** From 0.5.0 on: the fields that came with the release's feature level. */
export const newFieldsFileOf = (release: RecordedVersion) => join(fixtureOf(release), 'new-fields.txt');
/** Of 0.5.0: see level-6.ts. */
export const oldDefaultsBackupFile = join(fixturesDirectory, 'level-6/old-defaults.backup');
export const rareEntryFile = join(fixturesDirectory, 'level-6/rare-fields.entry');
export const rareObjectsFile = join(fixturesDirectory, 'level-6/rare-fields.jsonl');
export const backupPassphrase = 'a passphrase of a cluster that is gone';
/** The log of a restored cluster continues a snapshot, which its manager deletes later. A fixture keeps it here. */
export const logBaseOf = (directory: string) => join(directory, 'log-base');

/** The recorder has checked that these are all that the release can store. */
function kindsOf(release: RecordedVersion): ObjectKind[] {
  const objects = `\n${readFileSync(objectsFileOf(release), 'utf8')}`;
  return objectKinds.filter((kind) => objects.includes(`\n{"${kind}":`));
}

/** The kinds that the release can store, and of which the store has no object. */
export function missingKinds(store: Store, release: RecordedVersion): ObjectKind[] {
  return kindsOf(release).filter((kind) => store.count(kind) === 0);
}

const sealerOf = async (directory: string) =>
  new KeyRing((await loadNodeKeyFile(new StateDirectory(directory).certificates)).dataKeys);

/** The entries with transactions in the log of a state directory. */
export async function readEntries(directory: string): Promise<Entry[]> {
  const entries: Entry[] = [];
  const { damage } = await inspectLog(readOnlyDisk(new StateDirectory(directory).raft), {
    sealer: await sealerOf(directory),
    seen({ type, payload }) {
      if (type === recordTypes.entry) entries.push(decodeEntry(payload));
    },
  });
  assert.equal(damage, undefined);
  return entries.filter(({ type }) => type === 'normal');
}

/** Reads the state directory of a cluster's only manager into `store`, without a daemon, whose controllers would change it. */
export async function loadStore(
  directory: string,
  source: 'snapshot' | 'log' | 'snapshot and log',
  store = new Store(),
): Promise<Store> {
  const { raft } = new StateDirectory(directory);
  const sealer = await sealerOf(directory);
  const entries = await readEntries(directory);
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
  for (const { index, data } of entries) {
    if (index > restoredIndex) store.apply(index, data);
  }
  return store;
}

/** The state in a backup file of a fixture, before any migration. */
export async function loadBackup(file: string): Promise<Store> {
  const { header, snapshot } = await readBackup(createReadStream(file), backupPassphrase);
  const frames = await Array.fromAsync(snapshot);
  const uploadsAt = frames.findIndex(({ length }) => length === 0);
  const store = new Store();
  await store.restore(header.index, Readable.from(uploadsAt < 0 ? frames : frames.slice(0, uploadsAt)));
  return store;
}

/** One line of JSON for each object, `{"KIND": …}`, by kind and ID. Unlike the API's JSON, it has the internal fields too. */
export function dumpObjects(store: Store, release: RecordedVersion, kinds = kindsOf(release)): string[] {
  return kinds.flatMap((kind) =>
    [...store.list(kind)]
      .sort((left, right) => (left.ID < right.ID ? -1 : 1))
      .map((object) => JSON.stringify({ [kind]: object }, bytesAsBase64)),
  );
}

function bytesAsBase64(this: Record<string, unknown>, key: string, value: unknown): unknown {
  const original = this[key]; // `value` has been through Buffer's toJSON
  return original instanceof Uint8Array ? Buffer.from(original).toString('base64') : value;
}
