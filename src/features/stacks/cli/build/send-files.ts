import { closeSync, openSync, readSync } from 'node:fs';
import { messageOf } from '../../../../model/errors.js';
import type { BuildFilePacket } from '../../../../model/types.js';
import { buildFileError, type ContextFile } from './build-context.js';

// BuildKit's protocol for directories: the client lists the files, and the builder requests those that it lacks, by their position in the list.
// An archive would not do: BuildKit needs the Dockerfile in it, and then copies that into the image although .dockerignore lists it.

const packetTypes = { stat: 0, request: 1, data: 2, finish: 3, error: 4 };
/** Of Go's `FileMode`. */
const typeBits = { file: 0, directory: 2 ** 31, symlink: 2 ** 27, pipe: 2 ** 25 };
const specialBits = [
  [0o4000, 2 ** 23],
  [0o2000, 2 ** 22],
  [0o1000, 2 ** 20],
] as const;
/** gRPC refuses messages above 4 MiB. */
const batchSize_bytes = 2 ** 19;
const statsPerBatch = 500;

/** The packets of one call. The build reports what goes wrong. */
export async function* sendFiles(
  list: () => Promise<readonly ContextFile[]>,
  received: AsyncIterable<BuildFilePacket[]>,
): AsyncIterable<readonly object[]> {
  try {
    const files = await list();
    for (let start = 0; start < files.length; start += statsPerBatch)
      yield files.slice(start, start + statsPerBatch).map((file) => ({ Type: packetTypes.stat, Stat: statOf(file) }));
    yield [{ Type: packetTypes.stat }];
    for await (const packets of received) {
      const requests = packets.filter(({ Type }) => Type === packetTypes.request);
      yield* contentsOf(files, requests);
      if (requests.length < packets.length) break;
    }
    yield [{ Type: packetTypes.finish }];
  } catch (error) {
    yield [{ Type: packetTypes.error, Data: Buffer.from(messageOf(error)) }];
  }
}

function* contentsOf(files: readonly ContextFile[], requests: readonly BuildFilePacket[]): Iterable<readonly object[]> {
  let [batch, size_bytes] = [[] as object[], 0];
  for (const { ID } of requests) {
    for (const Data of piecesOf(files[ID]!)) {
      batch.push({ Type: packetTypes.data, ID, Data });
      size_bytes += Data.length;
      if (size_bytes < batchSize_bytes) continue;
      yield batch;
      [batch, size_bytes] = [[], 0];
    }
    batch.push({ Type: packetTypes.data, ID });
  }
  if (batch.length > 0) yield batch;
}

function* piecesOf({ source, size }: ContextFile): Iterable<Buffer> {
  if ('content' in source) {
    for (let start = 0; start < size; start += batchSize_bytes)
      yield source.content.subarray(start, start + batchSize_bytes);
    return;
  }
  const descriptor = open(source.path);
  try {
    // To its end: it may have been saved again since it was listed.
    for (let left = size, isOver = false; !isOver;) {
      const piece = Buffer.allocUnsafe(left < 0 ? batchSize_bytes : Math.min(left + 1, batchSize_bytes));
      const length = readSync(descriptor, piece);
      if (length > 0) yield piece.subarray(0, length);
      left -= length;
      isOver = length === 0 || (left === 0 && length < piece.length);
    }
  } finally {
    closeSync(descriptor);
  }
}

function open(path: Buffer): number {
  try {
    return openSync(path, 'r');
  } catch (thrown) {
    throw buildFileError(path.toString(), thrown);
  }
}

function statOf({ name, type, mode, size, mtime_ms, link }: ContextFile): object {
  const special = specialBits.reduce((sum, [unix, go]) => sum + (mode & unix ? go : 0), 0);
  return {
    Path: name,
    Mode: typeBits[type] + special + (mode & 0o777),
    Size: size,
    ModTime: Math.round(mtime_ms * 1e6),
    Linkname: link,
  };
}
