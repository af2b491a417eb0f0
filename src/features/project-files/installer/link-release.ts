import fs from 'node:fs';
import { posix } from 'node:path';
import { contentKey, recordBeside, type UploadEntry } from '../../../model/volume/upload-format.js';
import { statsAt, withFile } from '../../host-paths/file-contents.js';
import { readInstallRecord } from '../../host-paths/install-record.js';
import { namesAt } from './incoming-blobs.js';

/** Smaller uploads are copied quickly, and may be configuration: cron rejects a file that has several hard links. */
export const linkedEntries_min = 200;

/**
 * Begins a read-only directory, which must not exist yet, with hard links to the unchanged files of the service's other releases. Returns the entries
 * that are then on disk. It creates no symbolic link, and a complete release has no entry below one, so plain paths are safe.
 */
export function linkUnchangedFiles(release: string, entries: readonly UploadEntry[]): UploadEntry[] {
  if (entries.length < linkedEntries_min) return [];
  const wanted = new Map(entries.map((entry) => [entry.path, entry]));
  const linked: UploadEntry[] = [];
  const directories = new Set([posix.dirname(release)]);
  const createDirectory = (path: string) => {
    if (directories.has(path)) return;
    createDirectory(posix.dirname(path));
    fs.mkdirSync(path);
    fs.chmodSync(path, 0o755);
    directories.add(path);
  };
  for (const other of releasesOfSameService(release)) {
    const installed_ms = statsAt(recordBeside(other))?.mtimeMs ?? 0;
    for (const had of readInstallRecord(recordBeside(other))?.entries ?? []) {
      const entry = wanted.get(had.path);
      if (!entry?.chunks || contentKey(entry) !== contentKey(had)) continue;
      const [from, to] = [`${other}/${entry.path}`, `${release}/${entry.path}`];
      if (!isAsInstalled(statsAt(from), entry, installed_ms)) continue;
      createDirectory(posix.dirname(to));
      if (tryLink(from, to)) linked.push(entry);
      wanted.delete(entry.path);
    }
  }
  if (linked.length === 0) return [];
  for (const path of directories) withFile(path, fs.fsyncSync);
  const isCreated = (entry: UploadEntry) =>
    contentKey(entry) === 'directory' && directories.has(`${release}/${entry.path}`);
  return linked.concat(entries.filter(isCreated));
}

function releasesOfSameService(release: string): string[] {
  const [parent, suffix] = [posix.dirname(release), release.slice(release.lastIndexOf('-'))];
  return namesAt(parent).flatMap((name) => (name.endsWith(suffix) ? `${parent}/${name}` : []));
}

/** Somebody may have edited the file on the node. */
const isAsInstalled = (stats: fs.Stats | undefined, { size, mode }: UploadEntry, installed_ms: number) =>
  stats?.isFile() && stats.size === size && (stats.mode & 0o777) === mode && stats.mtimeMs <= installed_ms;

/** Not every file system has hard links. */
function tryLink(from: string, to: string): boolean {
  try {
    fs.linkSync(from, to);
    return true;
  } catch {
    return false;
  }
}
