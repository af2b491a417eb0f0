import { hash } from 'node:crypto';
import fs from 'node:fs';
import { contentAt } from './file-contents.js';

/** Enough for configuration that was copied to every node. A database is not read. */
const limits = { entries: 500, bytes: 4 * 1024 ** 2 };

/** Equal on two nodes if they have the same files at the path. What cannot be compared equals only itself. `shared`: mount points that may hang. */
export function fingerprintOf(path: string, shared: ReadonlySet<string>): string {
  const { ino, birthtimeMs } = fs.lstatSync(path);
  const lines = listContents(path, shared) ?? [ino, birthtimeMs];
  return hash('sha256', JSON.stringify(lines)).slice(0, 16);
}

/** Undefined beyond the limits, at a network file system, or if files disappear meanwhile. */
function listContents(root: string, shared: ReadonlySet<string>): string[] | undefined {
  const [names, sizes] = [[''], [] as number[]];
  try {
    let total_bytes = 0;
    for (const name of names) {
      if (shared.has(root + name)) return undefined;
      const stats = fs.lstatSync(root + name);
      sizes.push(stats.size);
      if (stats.isFile()) total_bytes += stats.size;
      if (total_bytes > limits.bytes) return undefined;
      if (stats.isDirectory()) names.push(...firstEntries(root + name, limits.entries).map((one) => `${name}/${one}`));
      if (names.length > limits.entries) return undefined;
    }
    return names.map((name, at) => `${name} ${contentAt(root + name, [sizes[at]])}`).sort();
  } catch {
    return undefined;
  }
}

/** A directory may have millions. */
export function firstEntries(path: string, count: number): string[] {
  const [directory, names] = [fs.opendirSync(path), [] as string[]];
  try {
    for (let entry = directory.readSync(); entry && names.length < count; entry = directory.readSync())
      if (entry.name !== 'lost+found') names.push(entry.name);
    return names;
  } finally {
    directory.closeSync();
  }
}
