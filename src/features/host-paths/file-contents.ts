import fs from 'node:fs';
import { blob_bytes_max, blobDigest, contentKey } from '../../model/volume/upload-format.js';

const { O_RDONLY, O_NOFOLLOW, O_NONBLOCK } = fs.constants;
let buffer: Buffer | undefined;

/** Follows no symbolic link at the end of the path, and does not wait for a pipe's writer. */
export function withFile<T>(path: string, use: (file: number) => T, flags = O_RDONLY): T {
  const file = fs.openSync(path, flags | O_NOFOLLOW | O_NONBLOCK, 0o600);
  try {
    return use(file);
  } finally {
    fs.closeSync(file);
  }
}

/** The result is valid until the next call. */
export function readChunk(path: string, index: number): Buffer {
  buffer ??= Buffer.allocUnsafe(blob_bytes_max);
  return buffer.subarray(
    0,
    withFile(path, (file) => fs.readSync(file, buffer!, 0, blob_bytes_max, index * blob_bytes_max)),
  );
}

export const chunkDigestsOf = (path: string, size: number): string[] =>
  Array.from({ length: Math.ceil(size / blob_bytes_max) }, (_, index) => blobDigest(readChunk(path, index)));

/** Undefined if nothing is there. */
export function statsAt(path: string, stat = fs.lstatSync): fs.Stats | undefined {
  try {
    return stat(path, { throwIfNoEntry: false });
  } catch (error) {
    if (['ENOENT', 'ENOTDIR'].includes((error as NodeJS.ErrnoException).code ?? '')) return undefined;
    throw error;
  }
}

/** The `contentKey` of what is at the path. A file is read only if it has one of `sizes`: it may have grown into a database. */
export function contentAt(path: string, sizes: readonly (number | undefined)[]): string | undefined {
  const stats = statsAt(path);
  if (stats === undefined) return undefined;
  if (stats.isSymbolicLink()) return contentKey({ link: fs.readlinkSync(path) });
  if (stats.isDirectory()) return contentKey({});
  return stats.isFile() && sizes.includes(stats.size)
    ? contentKey({ chunks: chunkDigestsOf(path, stats.size) })
    : 'other';
}
