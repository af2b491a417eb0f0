import protobuf from 'protobufjs';
import { yieldToEventLoop } from '../model/async/yield-to-event-loop.js';
import { decode, encode } from '../model/encoding/codec.js';
import { ShoalError } from '../model/errors.js';
import type { SnapshotRecord } from '../model/types.js';
import { type ObjectKind, objectKinds } from './kinds.js';
import { ObjectTables } from './tables.js';

const chunk_bytes = 64 * 1024;
const recordsPerTurn = 200; // a few milliseconds of decoding
const record_bytes_max = 64 * 1024 * 1024; // far above any object; a length beyond it is damage

/**
 * Snapshot: the applied index, every object, then the journal, each a SnapshotRecord after its length. The call itself fixes the content: a list of
 * references to immutable objects. Between chunks, other work can run.
 */
export function encodeSnapshot(tables: ObjectTables, journal: Iterable<Uint8Array> = []): AsyncIterable<Uint8Array> {
  return chunksOf(
    tables.index,
    objectKinds.map((kind) => [kind, [...tables.list(kind)]]),
    journal,
  );
}

async function* chunksOf(
  AppliedIndex: number,
  objects: readonly [ObjectKind, readonly object[]][],
  journal: Iterable<Uint8Array>,
): AsyncIterable<Uint8Array> {
  let writer = protobuf.Writer.create().bytes(encode('SnapshotRecord', { AppliedIndex }));
  for (const [kind, list] of [...objects, ['Journal', journal] as const]) {
    for (const object of list) {
      writer.bytes(encode('SnapshotRecord', { [kind]: object }));
      if (writer.len < chunk_bytes) continue;
      yield writer.finish();
      writer = protobuf.Writer.create();
      await yieldToEventLoop();
    }
  }
  if (writer.len > 0) yield writer.finish();
}

/** Tables from a snapshot, whose chunks may be split anywhere. Throws ShoalError `internal` if it is damaged. */
export async function decodeSnapshot(
  chunks: AsyncIterable<Uint8Array>,
): Promise<{ tables: ObjectTables; journal: Uint8Array[] }> {
  const journal: Uint8Array[] = [];
  const tables = new ObjectTables();
  let rest: Uint8Array = new Uint8Array(0);
  let records = 0;
  for await (const chunk of chunks) {
    const bytes = Buffer.concat([rest, chunk]); // a copy, since objects keep parts of it
    let at = 0;
    for (let end = recordEnd(bytes, at); end !== undefined; end = recordEnd(bytes, at)) {
      let record: SnapshotRecord;
      try {
        record = decode('SnapshotRecord', protobuf.Reader.create(bytes.subarray(at, end)).bytes());
      } catch (error) {
        throw new ShoalError('internal', 'the snapshot of the store is corrupt', { cause: error });
      }
      take(tables, record);
      if (record.Journal.length > 0) journal.push(record.Journal);
      at = end;
      if (++records % recordsPerTurn === 0) await yieldToEventLoop();
    }
    rest = bytes.subarray(at);
  }
  if (rest.length > 0) throw new ShoalError('internal', 'the snapshot of the store is truncated');
  return { tables, journal };
}

function take(tables: ObjectTables, record: SnapshotRecord): void {
  for (const kind of objectKinds) {
    const object = record[kind];
    if (object) tables.put(kind, object);
  }
  if (record.AppliedIndex > 0) tables.index = record.AppliedIndex;
}

/** The end of the record that starts at `at`; undefined if the record is incomplete. */
function recordEnd(bytes: Uint8Array, at: number): number | undefined {
  let length = 0;
  for (let shift = 0; shift < 35; shift += 7) {
    const byte = bytes[at++];
    if (byte === undefined) return undefined;
    length += (byte & 0x7f) * 2 ** shift;
    if (byte < 0x80) {
      if (length > record_bytes_max) break;
      return at + length <= bytes.length ? at + length : undefined;
    }
  }
  throw new ShoalError('internal', 'the snapshot of the store is corrupt: invalid record length');
}
