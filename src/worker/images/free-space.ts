import { statfs } from 'node:fs/promises';
import { ShoalError } from '../../model/errors.js';
import { type DiskReserve, spaceShortage } from '../../model/node/disks.js';

/** This node cannot store an image's archive: it does not help to read it from another node. */
export class StorageError extends ShoalError {
  constructor(message: string, options?: { cause?: unknown }) {
    super('failed-precondition', message, options);
    this.name = 'StorageError';
  }
}

/** Throws StorageError unless `needed_bytes` fit on the directory's disk and leave the reserve: the Raft log of a manager is on the same one. */
export async function requireSpace(directory: string, reserve: DiskReserve, needed_bytes: number): Promise<void> {
  const shortage = needed_bytes > 0 && spaceShortage(await statfs(directory), reserve, needed_bytes);
  if (shortage) throw new StorageError(`not enough disk space in ${directory} for the image: ${shortage}`);
}
