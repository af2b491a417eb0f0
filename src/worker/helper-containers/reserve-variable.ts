import { type DiskReserve, defaultDiskReserve } from '../../model/node/disks.js';

/** Passes the daemon's reserve to a program in a container, as an entry of its environment. */
export const reserveVariable = ({ bytes, share }: DiskReserve): string => `DISK_RESERVE=${bytes},${share}`;

export function inheritedReserve(): DiskReserve {
  const [bytes, share] = process.env.DISK_RESERVE?.split(',').map(Number) ?? [];
  return bytes === undefined || share === undefined ? defaultDiskReserve : { bytes, share };
}
