import { existsSync, readdirSync, readFileSync, realpathSync } from 'node:fs';
import { dirname } from 'node:path';
import { findMount, parseMounts } from '../../../../model/node/mount-table.js';
import { closing, openRootFolder } from '../../copier/system-calls.js';
import { measureVolume } from '../../copier/volume-size.js';
import type { SourceFindings } from '../../machine/backup-machine.js';
import { folderInSnapshot, places, type TaskOf } from '../job.js';

export function inspectSources({ live, unasked, bytes_max, comparesDisks }: TaskOf<'inspect'>): SourceFindings {
  // restic reads holes too, so the lengths of files count.
  const lengthOf = (name: string) =>
    closing(openRootFolder(folderInSnapshot(name)), (root) => measureVolume(root, () => {}).length_bytes);
  const Omitted = unasked.filter((name) => name in live && lengthOf(name) > bytes_max);
  if (!comparesDisks) return { Omitted };
  const mounts = parseMounts(readFileSync('/proc/self/mountinfo', 'utf8'));
  const disksAt = (path: string) => disksOf(`/sys/dev/block/${findMount(mounts, path)!.device}`);
  const saved = Object.keys(live).filter((name) => !Omitted.includes(name));
  const sources = saved.length > 0 ? saved.map(folderInSnapshot) : [places.scratch];
  const disks = new Set(sources.flatMap(disksAt));
  return { Omitted, IsOnOwnDisk: disksAt(places.repository).some((disk) => disks.has(disk)) };
}

/** The disks below a partition, a logical volume or an array. `device`: its path in sysfs; a file system without one stands for itself. */
export function disksOf(device: string): string[] {
  if (!existsSync(device)) return [device];
  const path = realpathSync(device);
  if (existsSync(`${path}/partition`)) return disksOf(dirname(path));
  const parts = existsSync(`${path}/slaves`) ? readdirSync(`${path}/slaves`) : [];
  return parts.length === 0 ? [path] : parts.flatMap((part) => disksOf(`${path}/slaves/${part}`));
}
