import { statfsSync } from 'node:fs';
import { ShoalError } from '../../../../model/errors.js';
import { defaultDiskReserve } from '../../../../model/node/disks.js';

const mebibytes = (bytes: number) => `${Math.ceil(bytes / 1024 ** 2)} MiB`;

/** Throws unless the disk of `folder` can take `needed_bytes` more, and keep the reserve that the node needs. */
export function requireRoom(folder: string, what: string, needed_bytes = 0): void {
  const { bsize, blocks, bavail } = statfsSync(folder);
  const free_bytes = bavail * bsize;
  const reserve_bytes = Math.min(defaultDiskReserve.bytes, defaultDiskReserve.share * blocks * bsize);
  if (needed_bytes <= free_bytes - reserve_bytes) return;
  const needed = needed_bytes > 0 ? `${mebibytes(needed_bytes)} are needed, ` : '';
  throw new ShoalError(
    'failed-precondition',
    `too little room on this node for ${what}: ${needed}${mebibytes(free_bytes)} are free, and ${mebibytes(reserve_bytes)} must stay free`,
  );
}
