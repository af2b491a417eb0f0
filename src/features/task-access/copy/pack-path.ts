import fs from 'node:fs';
import { join, posix } from 'node:path';
import type { Readable } from 'node:stream';
import { GitFiles } from '../../../cli/base/files/git-files.js';
import { type LinuxFile, LinuxView } from '../../../cli/base/files/linux-view.js';
import { tarSize } from '../../../model/encoding/tar-size.js';
import type { AddTarEntry, TarHeader } from '../../../model/encoding/write-tar.js';

/** Line endings stay as they are: a copy may be data. */
interface LocalEntry extends Pick<LinuxFile, 'mode' | 'link'> {
  path: string;
  /** In the archive. */
  name: string;
  stats: fs.BigIntStats;
}

/** Parents first; follows no links. */
function* walk(
  path: string,
  name: string,
  view = new LinuxView(new GitFiles(process.env), path),
  inner = '',
): Generator<LocalEntry> {
  const stats = fs.lstatSync(path, { bigint: true }); // a number would round large inode numbers
  if (name !== '.') yield { path, name, stats, ...view.describe(inner, stats) };
  if (!stats.isDirectory()) return;
  for (const bytes of fs.readdirSync(path, 'buffer')) {
    const child = bytes.toString();
    if (!bytes.equals(Buffer.from(child)))
      throw new Error(`the name of ${join(path, child)} is not valid UTF-8; rename it, or send a tar archive with -`);
    yield* walk(join(path, child), posix.join(name, child), view, posix.join(inner, child));
  }
}

/** The bytes in all files at a path. Throws if one cannot be read, so that no copy starts that would stop halfway. */
export function measurePath(top: string): number {
  let size_bytes = 0;
  for (const { path, stats } of walk(top, 'top')) {
    if (!stats.isFile()) continue;
    fs.accessSync(path, fs.constants.R_OK);
    size_bytes += Number(stats.size);
  }
  return size_bytes;
}

/** An archive that has `path` under `name`; with `.`, only the directory's content. A read error destroys the stream. */
export async function packPath(path: string, name: string, warn: (text: string) => void): Promise<Readable> {
  const { writeTar } = await import('../../../model/encoding/write-tar.js');
  return writeTar((add) => addEntries(add, walk(path, name), warn));
}

async function addEntries(
  add: AddTarEntry,
  entries: Iterable<LocalEntry>,
  warn: (text: string) => void,
): Promise<void> {
  const namesByInode = new Map<string, string>();
  for (const entry of entries) {
    const { path, name, stats, link } = entry;
    const inode = `${stats.dev}:${stats.ino}`;
    const header = headerOf(entry, 0);
    if (stats.isDirectory()) await add({ ...header, type: 'directory' });
    else if (link !== undefined) await add({ ...header, type: 'symlink', linkname: link });
    else if (!stats.isFile()) warn(`${path} is skipped: it is a device, socket or named pipe`);
    else if (namesByInode.has(inode)) await add({ ...header, type: 'link', linkname: namesByInode.get(inode) });
    else {
      if (stats.nlink > 1) namesByInode.set(inode, name);
      await (stats.size > 0 ? addContent(add, entry) : add(header));
    }
  }
}

async function addContent(add: AddTarEntry, entry: LocalEntry): Promise<void> {
  const size = Number(entry.stats.size);
  const file = fs.createReadStream(entry.path, { end: size - 1 }); // a log may grow meanwhile
  await add(headerOf(entry, size), file).catch((error) => {
    throw file.readableEnded && file.bytesRead < size
      ? new Error(`${entry.path} was truncated while it was read`)
      : error;
  });
}

/** The library's plain header would garble large user IDs, and times before 1970 or after 2038. */
function headerOf({ name, stats, mode }: LocalEntry, size: number): TarHeader {
  const pax = { uid: `${stats.uid}`, gid: `${stats.gid}`, mtime: `${stats.mtimeMs / 1000n}`, ...tarSize(size).pax };
  return { name, size, mode, mtime: new Date(0), pax };
}
