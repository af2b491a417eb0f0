import fs from 'node:fs';
import { posix } from 'node:path';
import { parseMounts } from '../../model/node/mount-table.js';
import type { HostPath } from '../../model/types.js';
import { contentKey, recordBeside } from '../../model/volume/upload-format.js';
import { contentAt, withFile } from './file-contents.js';
import { firstEntries } from './fingerprint.js';
import { readMark, unchangedContentAt } from './install-marks.js';
import { readInstallRecord } from './install-record.js';

const sharedTypes =
  /^(?:fuse\.)?(?:nfs4?|ceph(?:-fuse)?|glusterfs|cifs|smb3|lustre|gfs2|ocfs2|gpfs|beegfs|sshfs|juicefs|seaweedfs|mfs|rclone|s3fs)$/;
/** The kernel's limit. */
const links_max = 40;
/** As many as git reads to tell binary files from text. */
const sample_bytes = 8_000;

/** The mount points of network file systems in the text of /proc/self/mountinfo. */
export function sharedMountPoints(mountInfo: string): Set<string> {
  const points = new Set<string>();
  for (const { target, type } of parseMounts(mountInfo)) {
    if (sharedTypes.test(type)) points.add(target);
    else points.delete(target); // it hides an earlier mount
  }
  return points;
}

/** Follows symbolic links as the host would. `root`: where its root directory is mounted. Undefined at one of the mount points in `shared`. */
export function resolveOnHost(root: string, path: string, shared: ReadonlySet<string> = new Set()): string | undefined {
  const rest = path.split('/');
  let [resolved, links] = ['/', 0];
  for (let part = rest.shift(); part !== undefined; part = rest.shift()) {
    const next = posix.join(resolved, part);
    if (shared.has(root + next)) return undefined;
    if (!fs.lstatSync(root + next).isSymbolicLink()) resolved = next;
    else if (++links > links_max) throw new Error(`${path}: too many symbolic links`);
    else {
      const target = fs.readlinkSync(root + next);
      rest.unshift(...target.split('/'));
      if (target.startsWith('/')) resolved = '/';
    }
  }
  return root + resolved;
}

/** What the host has at `path`. It never enters a network file system, which may hang. */
export function inspectPath(root: string, path: string, shared: ReadonlySet<string>): HostPath['Kind'] {
  try {
    const resolved = resolveOnHost(root, path, shared);
    if (resolved === undefined) return 'shared';
    const stats = fs.lstatSync(resolved);
    if (stats.isDirectory()) return firstEntries(resolved, 1).length > 0 ? 'directory' : 'empty';
    if (!stats.isFile()) return 'special';
    return (differsFromUpload(resolved) ?? looksLikeData(resolved, stats)) ? 'data-file' : 'file';
  } catch (error) {
    return ['ENOENT', 'ENOTDIR'].includes((error as NodeJS.ErrnoException).code ?? '') ? 'missing' : 'unknown';
  }
}

/** A file for an application to fill starts empty, and a database is binary but no program. */
function looksLikeData(path: string, { size }: fs.Stats): boolean {
  const [file, buffer] = [fs.openSync(path, 'r'), Buffer.alloc(sample_bytes)];
  try {
    const sample = buffer.subarray(0, fs.readSync(file, buffer));
    return size === 0 || (sample.includes(0) && sample.toString('latin1', 1, 4) !== 'ELF');
  } finally {
    fs.closeSync(file);
  }
}

export function isSQLite(path: string): boolean {
  const header = Buffer.alloc(16);
  withFile(path, (file) => fs.readSync(file, header));
  return header.toString('latin1') === 'SQLite format 3\0';
}

/** For a local path: whether a part of its path is a symbolic link. Top-level links are the system's own. */
export function isLinked(root: string, path: string): boolean {
  const parts = path.split('/');
  const isLink = (end: number) =>
    fs.lstatSync(root + parts.slice(0, end + 1).join('/'), { throwIfNoEntry: false })?.isSymbolicLink();
  return parts.some((_, at) => at > 1 && isLink(at));
}

/** Undefined for a file that was not uploaded. An empty upload is there for the application to fill. */
export function differsFromUpload(path: string): boolean | undefined {
  const [entry] = readInstallRecord(recordBeside(path))?.entries ?? [];
  if (entry) return entry.size === 0 || contentAt(path, [entry.size]) !== contentKey(entry);
  return readMark(path, 'upload') === undefined ? undefined : !unchangedContentAt(path)?.size;
}
