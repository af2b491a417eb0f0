// restic 0.18 replaces a changed file that has several names with an empty one, and then writes only the changed parts. A missing file it writes whole.
import { lstatSync, readdirSync, unlinkSync } from 'node:fs';
import type { Restic, ResticMessage } from './restic.js';

export interface RestoredFiles {
  /** The arguments of `restic restore` that say what is restored. */
  selection: string[];
  /** Its target directory. */
  base: string;
  /** The files and directories that it replaces, but for `excluded`. */
  paths: string[];
  excluded: string[];
}

interface LinkedFile {
  /** It need not be UTF-8. */
  path: Buffer;
  inode: string;
}

/** Removes the hard links that a restore would change. restic links the other names of a file again. */
export async function removeChangedLinks(restic: Restic, files: RestoredFiles): Promise<void> {
  const linked = files.paths.flatMap((path) => [...findLinkedFiles(Buffer.from(path), files.excluded)]);
  if (linked.length === 0) return;
  const unchanged = await findUnchanged(restic, files, new Set(linked.map(({ path }) => path.toString())));
  // restic calls only one name of a file unchanged. So two such names are separate files in the snapshot, and must not stay linked.
  const keptInodes = new Set<string>();
  for (const { path, inode } of linked) {
    if (unchanged.has(path.toString()) && !keptInodes.has(inode)) keptInodes.add(inode);
    else unlinkSync(path);
  }
}

function* findLinkedFiles(path: Buffer, excluded: readonly string[]): Generator<LinkedFile> {
  const status = lstatSync(path, { bigint: true, throwIfNoEntry: false });
  if (status === undefined || excluded.includes(path.toString())) return;
  if (status.isFile() && status.nlink > 1) yield { path, inode: `${status.dev}:${status.ino}` };
  if (!status.isDirectory()) return;
  for (const name of readdirSync(path, 'buffer'))
    yield* findLinkedFiles(Buffer.concat([path, Buffer.from('/'), name]), excluded);
}

/** Without names that are not UTF-8, which restic's messages do not tell apart. */
async function findUnchanged(
  restic: Restic,
  { selection, base }: RestoredFiles,
  paths: ReadonlySet<string>,
): Promise<Set<string>> {
  const unchanged = new Set<string>();
  const onMessage = (said: unknown) => {
    const { action, item = '' } = said as ResticMessage;
    if (action === 'unchanged' && paths.has(base + item) && !item.includes('\uFFFD')) unchanged.add(base + item);
  };
  const args = ['restore', ...selection, '--dry-run', '--verbose=2', '--no-lock'];
  restic.check(await restic.run(args, { onMessage }), 'restore from');
  return unchanged;
}
