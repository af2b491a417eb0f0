import { lstatSync, type Stats } from 'node:fs';
import { basename } from 'node:path';
import { firstEntries } from '../../host-paths/fingerprint.js';
import { isSQLite } from '../../host-paths/inspect-path.js';

/** A few seconds of work. */
const entries_max = 100_000;

/** What programs write at every start. Numbered logs are data: LevelDB and Kafka keep their records in them. */
const isByproduct = (path: string, stats: Stats): boolean =>
  !stats.isDirectory() &&
  (stats.isSocket() ||
    /\.(?:pid|lock)$|-shm$|^\D+\.log$/.test(basename(path)) ||
    (stats.size === 0 && /-(?:wal|journal)$/.test(path)));

/**
 * Whether a file at or below `root` was written, moved or removed since that time. New owners and modes, which entrypoints set at every start, do not
 * count. `shared`: mount points of network file systems, whose times come from another clock.
 */
export function mayHaveChanged(root: string, since_ms: number, shared: ReadonlySet<string>, limit = entries_max) {
  // Some file systems round times down to two seconds.
  const isRecent = (time_ms: number) => time_ms + (time_ms % 1_000 === 0 ? 2_000 : 0) >= since_ms;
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
