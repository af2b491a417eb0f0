import { createHash } from 'node:crypto';
import { posix } from 'node:path';
import { byEntryPath, type PackageEntry } from './archives.js';
import { type PackageIdentity, packageEntry } from './tree.js';

/** Where the content of a Debian package's entry is installed, relative to /usr. Entries outside it have a copy there. */
export function installedDebPath(path: string): string {
  return path.startsWith('usr/') ? path.slice('usr/'.length) : `lib/shoal/debian/${posix.basename(path)}`;
}

/**
 * Adds the list by which `shoal upgrade --all` puts the package together again from the installed files (`PackageContents` in
 * src/features/cluster-upgrade/package/installation.ts).
 */
export function withContentsList(
  entries: readonly PackageEntry[],
  Kind: 'deb' | 'tar',
  { architecture, version, time_s }: PackageIdentity,
): PackageEntry[] {
  const Files = entries.toSorted(byEntryPath).map(({ path, content, isExecutable = false, target }) => {
    const places = { Path: path, From: Kind === 'deb' ? installedDebPath(path) : path };
    if (target !== undefined) return { ...places, Target: target };
    return { ...places, SHA256: createHash('sha256').update(content).digest('hex'), IsExecutable: isExecutable };
  });
  const list = JSON.stringify({ Kind, Architecture: architecture, Version: version, Time: time_s, Files });
  return [...entries, packageEntry(`${Kind === 'deb' ? 'usr/' : ''}lib/shoal/contents.json`, `${list}\n`)];
}
