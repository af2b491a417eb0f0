import { existsSync, readdirSync, readFileSync, realpathSync } from 'node:fs';
import { dirname } from 'node:path';
import { findMount, parseMounts } from '../../../../model/node/mount-table.js';
import { places } from '../job.js';

/** Whether the repository, a directory, has a disk in common with one of these paths in the container. */
export function isOnDiskOf(paths: readonly string[]): boolean {
  const mounts = parseMounts(readFileSync('/proc/self/mountinfo', 'utf8'));
  const disksAt = (path: string) => disksOf(`/sys/dev/block/${findMount(mounts, path)!.device}`);
  return paths.flatMap(disksAt).some((disk) => disksAt(places.repository).includes(disk));
}

/** The disks below a partition, a logical volume or an array. `device`: its path in sysfs; a file system without one stands for itself. */
export function disksOf(device: string): string[] {
  if (!existsSync(device)) return [device];
  const path = realpathSync(device);
  if (existsSync(`${path}/partition`)) return disksOf(dirname(path));
  const parts = existsSync(`${path}/slaves`) ? readdirSync(`${path}/slaves`) : [];
  return parts.length === 0 ? [path] : parts.flatMap((part) => disksOf(`${path}/slaves/${part}`));
}
