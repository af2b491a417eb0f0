import { constants } from 'node:os';
import { checkedCall, koffi, libc } from '../../model/libc.js';
import { blobDigest, contentKey, markPrefix, type UploadEntry } from '../../model/volume/upload-format.js';
import { chunkDigestsOf, statsAt } from './file-contents.js';

// Marks are extended attributes. Programs do not see them among their files, and moves, backups and restores take them along.

const setAttribute = libc.func('int lsetxattr(const char *, const char *, const char *, size_t, int)');
const getAttribute = libc.func('long lgetxattr(const char *, const char *, void *, size_t)');
const removeAttribute = libc.func('int lremovexattr(const char *, const char *)');
const value = Buffer.alloc(256);

/** `upload`: on the source of a mount, which version it has. `file`: on each installed file, its `fileMark`. `key`: on an encrypted record. */
type MarkName = 'upload' | 'file' | 'key';

export function readMark(path: string, name: MarkName): string | undefined {
  const length = getAttribute(path, markPrefix + name, value, value.length);
  return length < 0 ? undefined : value.toString('latin1', 0, length);
}

/** Returns false if the file system has no extended attributes. */
export function writeMark(path: string, name: MarkName, mark: string): boolean {
  const result = setAttribute(path, markPrefix + name, mark, mark.length, 0);
  if (result < 0 && koffi.errno() === constants.errno.EOPNOTSUPP) return false;
  return checkedCall('setxattr', result) === 0;
}

/** For a directory that has been emptied: otherwise its files would count as deleted by the application. */
export const forgetUpload = (path: string): void => void removeAttribute(path, `${markPrefix}upload`);

/** `path`: in the stack's directory. An application's `cp -a` copies the mark, and that copy is its own file. */
export const fileMark = (path: string, entry: Omit<UploadEntry, 'path'>): string =>
  `${entry.size} ${entry.mode} ${blobDigest(contentKey(entry))} ${blobDigest(path)}`;

/** What was installed, if the file still has that content. */
export function unchangedContentAt(path: string): Omit<UploadEntry, 'path'> | undefined {
  const [size, mode, digest] = readMark(path, 'file')?.split(' ') ?? [];
  const stats = digest === undefined ? undefined : statsAt(path);
  if (!stats?.isFile() || stats.size !== Number(size)) return undefined;
  const content = { chunks: chunkDigestsOf(path, stats.size), size: stats.size, mode: Number(mode) & 0o777 };
  return blobDigest(contentKey(content)) === digest ? content : undefined;
}
