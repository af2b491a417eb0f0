import { hash } from 'node:crypto';
import { lstatSync, readdirSync, rmSync, statfsSync } from 'node:fs';
import { join } from 'node:path';
import { diskSpaceOf } from '../../../../model/node/disks.js';
import { inheritedReserve } from '../../../../worker/helper-containers/reserve-variable.js';
import { type Job, places, usesPersistentCache } from '../job.js';

/** For all repositories of a node. */
const cache_bytes_max = 2 * 1024 ** 3;
const unused_ms_max = 45 * 24 * 3_600_000;

/** One for each location: restic tells repositories apart by an ID, which the owner of another repository could copy. */
export function cacheDirectoryOf({ task, repository }: Job): string {
  if (!usesPersistentCache(task) || repository.isDamaged) return join(places.scratch, 'cache');
  return join(places.caches, hash('sha256', repository.name));
}

/** Removes unused caches, and files beyond the limit or within the disk reserve: indexes last, the oldest first. A running restic downloads them again. */
export function trimCaches(root: string, bytes_max = cache_bytes_max): void {
  const entries = readdirSync(root, { recursive: true, encoding: 'utf8' }).flatMap((name) => {
    const status = lstatSync(join(root, name), { throwIfNoEntry: false });
    return status ? { name, status, rank: Number(name.includes('/index/')) } : [];
  });
  // restic touches the directory of a repository whenever it opens it.
  for (const { name, status } of entries)
    if (/^\w+\/\w{64}$/.test(name) && Date.now() - status.mtimeMs > unused_ms_max)
      rmSync(join(root, name), { recursive: true, force: true });
  const files = entries.filter(({ name, status }) => status.isFile() && /\/\w{64}$/.test(name));
  const { free_bytes, reserve_bytes } = diskSpaceOf(statfsSync(root), inheritedReserve());
  const total_bytes = files.reduce((sum, { status }) => sum + status.size, 0);
  let excess_bytes = Math.max(total_bytes - bytes_max, reserve_bytes - free_bytes);
  for (const { name, status } of files.sort((a, b) => a.rank - b.rank || a.status.mtimeMs - b.status.mtimeMs)) {
    if (excess_bytes <= 0) return;
    rmSync(join(root, name), { force: true });
    excess_bytes -= status.size;
  }
}
