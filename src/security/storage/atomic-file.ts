import { mkdir, open, rename, rm, writeFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { messageOf, ShoalError } from '../../model/errors.js';

/** Advice for a damaged or missing file that exists on this node only. */
export const lostFileAdvice =
  'Restore it from a backup, or remove this node from the cluster ("docker swarm leave --force" here, "docker node rm --force" on a manager) and join again.';

export async function syncDirectory(directory: string): Promise<void> {
  await using handle = await open(directory, 'r');
  await handle.sync();
}

/**
 * Replaces a file atomically and durably: after a power failure either the old or the new content is there. Throws `internal`, naming the
 * file, if it cannot be written.
 */
export async function writeFileAtomically(path: string, content: string | Uint8Array, mode: number): Promise<void> {
  try {
    await replace(path, content, mode);
  } catch (error) {
    throw new ShoalError('internal', `${path}: cannot be written: ${messageOf(error)}`, { cause: error });
  }
}

async function replace(path: string, content: string | Uint8Array, mode: number): Promise<void> {
  await mkdir(dirname(path), { recursive: true, mode: 0o700 });
  const draft = `${path}.new`;
  await rm(draft, { force: true });
  try {
    await writeFile(draft, content, { flag: 'wx', mode, flush: true });
    await rename(draft, path);
  } catch (error) {
    await rm(draft, { force: true });
    throw error;
  }
  await syncDirectory(dirname(path));
}
