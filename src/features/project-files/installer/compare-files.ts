import fs from 'node:fs';
import { posix } from 'node:path';
import type { FileComparison } from '../../../model/types.js';
import { contentKey, isPlainName, type UploadEntry } from '../../../model/volume/upload-format.js';
import { contentAt } from '../../host-paths/file-contents.js';
import { inspectPath, resolveOnHost } from '../../host-paths/inspect-path.js';
import { inodeAt, isKeepFile } from '../checkout.js';
import { ConfinedTree } from './confined-tree.js';

const named_max = 100;

export const inodeOnHost = (root: string, path: string): string =>
  inspectPath(root, path, new Set()) === 'missing' ? '' : inodeAt(resolveOnHost(root, path)!);

/** How the host's path differs from an upload. It enters no directory that the upload lacks. */
export function compareOnHost(root: string, path: string, entries: readonly UploadEntry[]): Partial<FileComparison> {
  const Kind = inspectPath(root, path, new Set());
  if (Kind === 'unknown') throw new Error('it cannot be read');
  const named = (some: readonly UploadEntry[]) => some.slice(0, named_max).map((entry) => entry.path);
  if (Kind === 'missing') return { Kind, Changed: named(entries) };
  const resolved = resolveOnHost(root, path)!;
  const [tree, name] = [new ConfinedTree(posix.dirname(resolved)), posix.basename(resolved)];
  const changed = entries.filter(
    (entry) => tree.tryAt(posix.join(name, entry.path), (at) => contentAt(at, [entry.size])) !== contentKey(entry),
  );
  const listed = new Set(entries.map((entry) => entry.path));
  const directories = ['', ...entries.flatMap((entry) => (contentKey(entry) === 'directory' ? entry.path : []))];
  const extra = directories.flatMap((directory) =>
    (tree.tryAt(`${posix.join(name, directory)}/.`, (at) => fs.readdirSync(at)) ?? [])
      .filter((one) => one !== '.git' && isPlainName(one) && !isKeepFile(one))
      .map((one) => posix.join(directory, one))
      .filter((one) => !listed.has(one)),
  );
  return {
    Kind,
    Changed: named(changed),
    Extra: extra.slice(0, named_max),
    ModifiedAt: Math.floor(fs.lstatSync(resolved).mtimeMs),
  };
}
