import { createHash } from 'node:crypto';
import { lstatSync, type Stats } from 'node:fs';
import { basename } from 'node:path';
import { firstEntries } from '../../host-paths/fingerprint.js';
import { isSQLite } from '../../host-paths/inspect-path.js';

/** A few seconds of work. */
const entries_max = 100_000;

const sqliteLog = /-(?:wal|journal)$/;

/** What programs write at every start. Numbered logs are data: LevelDB and Kafka keep their records in them. */
const isByproduct = (path: string, stats: Stats): boolean =>
  !stats.isDirectory() &&
  (stats.isSocket() ||
    /\.(?:pid|lock)$|-shm$|^\D+\.log$/.test(basename(path)) ||
    (stats.size === 0 && sqliteLog.test(path)));

/** Some file systems round times down to two seconds. */
const isSince = (time_ms: number, since_ms: number): boolean =>
  time_ms + (time_ms % 1_000 === 0 ? 2_000 : 0) >= since_ms;

/**
 * A digest of what was at or below `root` before `since_ms` and is still there: it ignores additions, and changes with any write, move or removal.
 * The log of a SQLite database is no addition. `isIntact`: nothing was touched since, so it is the digest of that moment. Undefined where `mayHaveChanged` cannot tell.
 */
export function digestOldFiles(root: string, since_ms: number, shared: ReadonlySet<string>, limit = entries_max) {
  const [hash, paths] = [createHash('sha256'), [root]];
  let isIntact = true;
  for (const path of paths) {
    if (shared.has(path) || paths.length >= limit) return undefined;
    let stats = lstatSync(path, { throwIfNoEntry: false });
    if (stats?.isDirectory()) {
      for (const name of firstEntries(path, limit).sort()) paths.push(`${path}/${name}`);
      stats = lstatSync(path); // its time must cover the listing
    }
    if (stats && isByproduct(path, stats)) continue;
    isIntact &&= stats !== undefined && !isSince(stats.mtimeMs, since_ms);
    if (stats === undefined || (isSince(stats.birthtimeMs, since_ms) && !sqliteLog.test(path))) continue;
    hash.update(JSON.stringify([path, stats.ino, stats.isDirectory() || [stats.size, stats.mtimeMs]]));
  }
  return { digest: hash.digest('hex'), isIntact };
}

/**
 * Whether a file at or below `root` was added, written, moved or removed since that time. New owners and modes, which entrypoints set at every start, do not
 * count. `shared`: mount points of network file systems, whose times come from another clock.
 */
export function mayHaveChanged(root: string, since_ms: number, shared: ReadonlySet<string>, limit = entries_max) {
  const isRecent = (time_ms: number) => isSince(time_ms, since_ms);
  let remaining = limit;

  function visit(path: string, mayBeMoved: boolean): boolean {
    if (shared.has(path) || --remaining <= 0) return true;
    const stats = lstatSync(path);
    if (isByproduct(path, stats)) return false;
    if (mayBeMoved && isRecent(stats.ctimeMs)) return true;
    const isModified = isRecent(stats.mtimeMs);
    if (!stats.isDirectory()) return isModified;
    const entries = firstEntries(path, remaining).map((name) => `${path}/${name}`);
    return entries.some((entry) => visit(entry, isModified)) || (isModified && !entries.some(explainsDirectoryTime));
  }

  /** Otherwise a file was removed. SQLite creates and removes files beside a database that it only reads. */
  function explainsDirectoryTime(path: string): boolean {
    const stats = lstatSync(path);
    return isByproduct(path, stats) ? isRecent(stats.birthtimeMs) : stats.isFile() && isSQLite(path);
  }

  return visit(root, false);
}
