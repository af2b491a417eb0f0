import { Readable } from 'node:stream';
import type { PathType } from './path-stat.js';
import { StagedCopy } from './staged-copy.js';

const endMarker = Buffer.alloc(1024);

/** Passes an archive on, and throws if it lacks tar's end marker: an engine that fails midway ends its response as usual. */
export async function* completeArchive(archive: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  let tail = Buffer.alloc(0);
  for await (const chunk of archive) {
    tail = Buffer.concat([tail, chunk.subarray(-endMarker.length)]).subarray(-endMarker.length);
    yield chunk;
  }
  if (!tail.equals(endMarker)) throw new Error('the archive is incomplete');
}

/** Makes `target` a copy of the archive's top entry, which must be of `type`. A broken or refused archive changes nothing. */
export async function unpackArchive(
  archive: AsyncIterable<Buffer>,
  target: string,
  type: PathType,
  warn: (text: string) => void,
): Promise<void> {
  const { readTar } = await import('../../../model/encoding/read-tar.js');
  const copy = new StagedCopy(target, type, warn);
  try {
    await readTar(Readable.from(completeArchive(archive)), (header, content) => copy.add(header, content));
    copy.commit();
  } finally {
    copy.discard();
  }
}
