import { on } from 'node:events';
import type { Writable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { messageOf } from '../../../../model/errors.js';
import type { BuildFilePacket } from '../../../../model/types.js';
import type { ContextFile } from './build-context.js';

// BuildKit's protocol for directories: the client lists the files, and the builder requests those that it lacks, by their position in the list.
// An archive would not do: BuildKit needs the Dockerfile in it, and then copies that into the image although .dockerignore lists it.

export type ContextFiles = AsyncIterable<ContextFile> | Iterable<ContextFile>;

const packetTypes = { stat: 0, request: 1, data: 2, finish: 3, error: 4 };
/** Of Go's `FileMode`. */
const typeBits = { file: 0, directory: 2 ** 31, symlink: 2 ** 27 };
const specialBits = [
  [0o4000, 2 ** 23],
  [0o2000, 2 ** 22],
  [0o1000, 2 ** 20],
] as const;
/** gRPC refuses messages above 4 MiB. */
const packetSize_max = 2 ** 20;

/** Serves one call. The build reports what goes wrong. */
export function sendFiles(call: Writable, files: ContextFiles): void {
  const received = on(call, 'data', { close: ['end', 'close'] }) as AsyncIterable<[BuildFilePacket]>;
  pipeline(packetsOf(files, received), call).catch(() => {});
}

async function* packetsOf(files: ContextFiles, received: AsyncIterable<[BuildFilePacket]>): AsyncIterable<object> {
  try {
    const listed: ContextFile[] = [];
    for await (const file of files) {
      listed.push(file);
      yield { Type: packetTypes.stat, Stat: statOf(file) };
    }
    yield { Type: packetTypes.stat };
    for await (const [{ Type, ID }] of received) {
      if (Type !== packetTypes.request) break;
      for await (const chunk of listed[ID]!.open() as AsyncIterable<Buffer>)
        for (let start = 0; start < chunk.length; start += packetSize_max)
          yield { Type: packetTypes.data, ID, Data: chunk.subarray(start, start + packetSize_max) };
      yield { Type: packetTypes.data, ID };
    }
    yield { Type: packetTypes.finish };
  } catch (error) {
    yield { Type: packetTypes.error, Data: Buffer.from(messageOf(error)) };
  }
}

function statOf({ name, type, mode, size, mtime_ms, linkname = '' }: ContextFile): object {
  const special = specialBits.reduce((sum, [unix, go]) => sum + (mode & unix ? go : 0), 0);
  return {
    Path: name,
    Mode: typeBits[type] + special + (mode & 0o777),
    Size: size,
    ModTime: Math.round(mtime_ms * 1e6),
    Linkname: linkname,
  };
}
