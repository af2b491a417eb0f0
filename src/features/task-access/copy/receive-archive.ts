import { randomUUID } from 'node:crypto';
import { type FileHandle, mkdir, open, statfs, unlink } from 'node:fs/promises';
import { join } from 'node:path';
import type { Readable } from 'node:stream';
import { finished } from 'node:stream/promises';
import { messageOf, ShoalError } from '../../../model/errors.js';
import { type DiskReserve, spaceShortage } from '../../../model/node/disks.js';

/** The first bytes of gzip, xz, bzip2 and zstd. For some, engines run a program from the container as the host's root (CVE-2026-41567). */
const compressedStart = /^(1f8b08|fd377a585a00|425a68|28b52ffd)/;
const signature_bytes = 6;

/**
 * Stores a whole tar archive in a file that has no name, and is gone once the caller closes it. An engine deletes each old file before it reads the new
 * one, so it must not get an archive that may still break off. Throws `invalid-argument`, or `failed-precondition` for lack of space.
 */
export async function receiveArchive(
  body: AsyncIterable<Buffer>,
  { directory, reserve }: { directory: string; reserve: DiskReserve },
): Promise<FileHandle> {
  await mkdir(directory, { recursive: true, mode: 0o700 });
  const path = join(directory, `.copy-${randomUUID()}`);
  const file = await open(path, 'wx+', 0o600);
  try {
    await unlink(path);
    for await (const chunk of body) {
      const shortage = spaceShortage(await statfs(directory), reserve, chunk.length);
      if (shortage) {
        const message = `the manager has no room for the upload: ${shortage}. Pipe the data through a command in the task instead`;
        throw new ShoalError('failed-precondition', message);
      }
      await file.appendFile(chunk);
    }
    await checkArchive(file);
    return file;
  } catch (error) {
    await file.close();
    throw error;
  }
}

export const readFromStart = (file: FileHandle): Readable => file.createReadStream({ start: 0, autoClose: false });

/** The program that feeds the client may have ended halfway. */
async function checkArchive(file: FileHandle): Promise<void> {
  const { buffer, bytesRead } = await file.read({ length: signature_bytes, position: 0 });
  if (bytesRead === 0) throw new ShoalError('invalid-argument', 'the tar archive is empty');
  if (compressedStart.test(Buffer.from(buffer).toString('hex', 0, bytesRead)))
    throw new ShoalError('invalid-argument', 'the tar archive is compressed: pipe it through zcat or the like first');
  const { readTar } = await import('../../../model/encoding/read-tar.js');
  await readTar(readFromStart(file), (_, content) => finished(content.resume())).catch((cause) => {
    throw new ShoalError('invalid-argument', `the tar archive is incomplete or damaged: ${messageOf(cause)}`);
  });
}
