import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { promisify } from 'node:util';
import { messageOf, ShoalError } from '../../model/errors.js';

const timeout_ms = 600_000;
/** With the containerd image store, layers are usually here. The engine does not say. */
const containerdDirectory = '/var/lib/containerd';

/** Writes the engine's files to disk. Engines flush their record of a layer, but not its files. Throws `unavailable`. */
export async function flushEngineDisk(dataDirectory: string, usesContainerdStore: boolean): Promise<void> {
  const sync = (...args: string[]) => promisify(execFile)('sync', args, { timeout: timeout_ms });
  const others = usesContainerdStore && existsSync(containerdDirectory) ? [containerdDirectory] : [];
  try {
    // A daemon in a container, or without root, cannot open the directory, and flushes all file systems.
    await (process.getuid?.() === 0 && existsSync(dataDirectory) ? sync('-f', dataDirectory, ...others) : sync());
  } catch (cause) {
    throw new ShoalError('unavailable', `cannot flush the engine's disk: ${messageOf(cause).trim()}`, { cause });
  }
}
