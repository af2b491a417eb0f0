import { createHash } from 'node:crypto';
import { lstatSync, readdirSync, readFileSync, readlinkSync, writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';

/** All files and links, in a fixed order. */
export function filesBelow(folder) {
  return readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => !entry.isDirectory())
    .map((entry) => join(entry.parentPath, entry.name))
    .sort();
}

/**
 * Writes the list by which `shoal upgrade --all` puts the package together again from the installed files (`PackageContents` in
 * src/features/cluster-upgrade/package/installation.ts). `top` is packed, and `prefix` is it or in it. `copyOf` names the file in `prefix` that has
 * the content of one outside.
 */
export function writeContents({ top, prefix, copyOf }, Kind, { architecture, version, time_s }) {
  const list = join(prefix, 'lib/shoal/contents.json');
  const Files = filesBelow(top)
    .filter((file) => file !== list)
    .map((file) => {
      const places = {
        Path: relative(top, file),
        From: relative(prefix, file.startsWith(prefix) ? file : copyOf(file)),
      };
      const entry = lstatSync(file);
      if (entry.isSymbolicLink()) return { ...places, Target: readlinkSync(file) };
      const SHA256 = createHash('sha256').update(readFileSync(file)).digest('hex');
      return { ...places, SHA256, IsExecutable: (entry.mode & 0o100) !== 0 };
    });
  const contents = { Kind, Architecture: architecture.name, Version: version, Time: time_s, Files };
  writeFileSync(list, `${JSON.stringify(contents)}\n`);
}
