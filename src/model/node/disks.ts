import { factsOf, type HasReasons, hasReason } from '../reasons/reasons.js';
import { parseBytes } from '../units.js';

/** What must stay free on a node's disks: the smaller of the two. `share` is of the disk's size, from 0 to 1. */
export interface DiskReserve {
  bytes: number;
  share: number;
}

/** A large disk may be 99 % full and still have room for many tasks, and a small one never has 512 MiB. */
export const defaultDiskReserve: DiskReserve = { bytes: 512 * 1024 ** 2, share: 0.05 };

/** Whether --min-free-disk is 0, which turns off the checks of disks. */
export const isReserveOff = ({ bytes, share }: DiskReserve): boolean => bytes === 0 || share === 0;

/** Parses a size such as `2g`, or a percentage such as `10%`. */
export function parseDiskReserve(text: string): DiskReserve {
  if (!text.endsWith('%')) return { bytes: parseBytes(text), share: 1 };
  if (!/^\d{1,2}(\.\d+)?%$/.test(text)) throw new Error('a percentage must be at least 0 and below 100');
  return { bytes: Number.POSITIVE_INFINITY, share: Number.parseFloat(text) / 100 };
}

/** As statfs(2) has them. */
export interface DiskUsage {
  bsize: number;
  blocks: number;
  bfree?: number;
  bavail: number;
  files: number;
  ffree: number;
}

export function diskSpaceOf({ bsize, blocks, bavail }: DiskUsage, reserve: DiskReserve) {
  return { free_bytes: bavail * bsize, reserve_bytes: Math.min(reserve.bytes, blocks * bsize * reserve.share) };
}

/** Why the disk cannot take `needed_bytes` more and keep its reserve; undefined if it can. */
export function spaceShortage(usage: DiskUsage, reserve: DiskReserve, needed_bytes: number): string | undefined {
  const { free_bytes, reserve_bytes } = diskSpaceOf(usage, reserve);
  if (needed_bytes <= free_bytes - reserve_bytes) return undefined;
  const mebibytes = (bytes: number) => `${Math.ceil(bytes / 1024 ** 2)} MiB`;
  const needed = needed_bytes > 0 ? `${mebibytes(needed_bytes)} are needed, ` : '';
  return `${needed}${mebibytes(free_bytes)} are free, and ${mebibytes(reserve_bytes)} must stay free (--min-free-disk)`;
}

/** Whether the node's engine cannot write, or soon cannot. It gets no new tasks then. */
export function isLowOnDisk(node: { readonly Status?: HasReasons }): boolean {
  return hasReason(node.Status, 'disk-low');
}

/** What is wrong with the disk of the engine, or with that of the state directory; undefined if nothing is. */
export function diskTroubleOf(
  node: { readonly Status?: HasReasons },
  code: 'disk-low' | 'state-disk-low' = 'disk-low',
) {
  if (!hasReason(node.Status, code)) return undefined;
  return factsOf(node.Status, code)?.lacks === 'read-only' ? 'read-only disk' : 'low on disk';
}
