import fs from 'node:fs';
import { posix } from 'node:path';
import { checkedCall, libc } from '../../../model/libc.js';
import { compareCodeUnits } from '../../../model/text.js';
import { blobDigest, contentKey, reservedPrefix, type UploadEntry } from '../../../model/volume/upload-format.js';
import { contentAt, statsAt, withFile } from '../../host-paths/file-contents.js';
import type { InstallRecord } from '../../host-paths/install-record.js';
import type { ConfinedTree } from './confined-tree.js';
import type { FileOwner } from './orders.js';

const syncFileSystem = libc.func('int syncfs(int)');
/** Above this, syncing the whole file system is faster than syncing each file. */
const syncedFiles_max = 50;
const { O_WRONLY, O_CREAT, O_EXCL } = fs.constants;

interface FileChange {
  path: string;
  base: UploadEntry | undefined;
  wanted: UploadEntry | undefined;
}

export function setPermissions(path: string, mode: number, owner?: FileOwner): void {
  withFile(path, (file) => {
    if (owner && process.getuid?.() === 0) fs.fchownSync(file, owner.uid, owner.gid);
    fs.fchmodSync(file, mode);
  });
}

export const ownerOfParent = (path: string): FileOwner => fs.statSync(beside(path, '.'));

function createDirectory(path: string, mode = 0o755): void {
  fs.mkdirSync(path);
  setPermissions(path, mode, ownerOfParent(path));
}

export function writeNewFile(path: string, write: (file: number) => void): void {
  if (statsAt(path)) fs.unlinkSync(path); // left by a crash
  withFile(path, write, O_WRONLY | O_CREAT | O_EXCL);
}

/**
 * Brings a mount's source from its recorded version to another, as `git pull` would. It replaces or deletes only what is still as it was installed.
 * A replaced file keeps its owner and mode, and a new one gets the owner of its directory.
 */
export class FileMerge {
  /** Parents first. */
  readonly #changes: FileChange[];
  /** The files that it will write. */
  readonly written: UploadEntry[];
  /** The directories that have files, at any depth. */
  readonly #filled = new Set<string>();

  constructor(
    private readonly tree: ConfinedTree,
    private readonly source: string,
    record: Omit<InstallRecord, 'digest'>,
    entries: readonly UploadEntry[],
  ) {
    const byPath = (list: readonly UploadEntry[]) => new Map(list.map((entry) => [entry.path, entry]));
    const conflicts = new Set(record.conflicts);
    const bases = byPath([...record.entries.filter(({ path }) => !conflicts.has(path)), ...record.bases]);
    const wanted = byPath(entries);
    this.#changes = [...new Set([...bases.keys(), ...wanted.keys()])]
      .sort(compareCodeUnits)
      .map((path) => ({ path, base: bases.get(path), wanted: wanted.get(path) }))
      .filter((change) => !isSameContent(change) || change.base?.mode !== change.wanted?.mode);
    for (const entry of entries.filter((one) => contentKey(one) !== 'directory'))
      for (let parent = posix.dirname(entry.path); !this.#filled.has(parent); parent = posix.dirname(parent))
        this.#filled.add(parent);
    this.written = this.#changes.flatMap((change) => {
      const state =
        change.wanted?.chunks && (tree.tryAt(this.#pathOf(change), (at) => stateAt(at, change)) ?? 'missing');
      return state === 'missing' || state === 'base' ? change.wanted! : [];
    });
  }

  /** Each file is on disk before it is renamed into place, so tasks and power failures see the old or the new one. Repeating it completes it. */
  apply(readBlob: (digest: string) => Buffer, emptyDirectoryMode: number): Pick<InstallRecord, 'conflicts' | 'bases'> {
    for (const change of [...this.#changes].reverse()) {
      if (change.base === undefined || (change.base.chunks && change.wanted?.chunks)) continue;
      this.tree.tryAt(this.#pathOf(change), (at) => {
        if (stateAt(at, change) === 'base') (statsAt(at)?.isDirectory() ? fs.rmdirSync : fs.unlinkSync)(at);
      });
    }
    const written = new Set(this.written);
    const drafted = this.#changes.filter(({ wanted }) => written.has(wanted!));
    const draftOf = (change: FileChange) => beside(this.#pathOf(change), draftName(change));
    let conflicts: FileChange[];
    try {
      for (const change of drafted)
        this.tree.tryAt(this.#pathOf(change), (at) => writeDraft(at, change, readBlob), createDirectory);
      this.#sync(drafted.map(draftOf));
      conflicts = this.#changes.filter((change) => {
        const directoryMode = this.#filled.has(change.path) ? 0o755 : emptyDirectoryMode;
        const put = (at: string) => putInPlace(at, change, written.has(change.wanted!), directoryMode);
        return change.wanted !== undefined && !this.tree.tryAt(this.#pathOf(change), put, createDirectory);
      });
    } catch (error) {
      for (const change of drafted) this.tree.tryAt(draftOf(change), fs.unlinkSync);
      throw error;
    }
    this.#sync([...new Set(this.#changes.map((change) => beside(this.#pathOf(change), '.')))]);
    return { conflicts: conflicts.map(({ path }) => path), bases: conflicts.flatMap(({ base }) => base ?? []) };
  }

  #pathOf({ path }: { path: string }): string {
    return posix.join(this.source, path);
  }

  #sync(paths: readonly string[]): void {
    if (paths.length > syncedFiles_max)
      this.tree.at(this.source, (at) => withFile(at, (file) => checkedCall('syncfs', syncFileSystem(file))));
    else for (const path of paths) this.tree.tryAt(path, (at) => withFile(at, fs.fsyncSync));
  }
}

const beside = (path: string, name: string) => `${posix.dirname(path)}/${name}`;
const draftName = ({ path }: FileChange) => `${reservedPrefix}.${blobDigest(path)}.draft`;
const isSameContent = ({ base, wanted }: FileChange) =>
  base !== undefined && wanted !== undefined && contentKey(base) === contentKey(wanted);

function stateAt(path: string, { base, wanted }: FileChange): 'missing' | 'wanted' | 'base' | 'changed' {
  const content = contentAt(path, [base?.size, wanted?.size]);
  if (content === undefined) return 'missing';
  if (wanted && content === contentKey(wanted)) return 'wanted';
  return base && content === contentKey(base) ? 'base' : 'changed';
}

/** Only the bits that the project has changed, such as those of `chmod +x`, replace those of the file. */
function mergedMode({ mode }: fs.Stats, { base, wanted }: FileChange): number {
  const changed = (base?.mode ?? wanted!.mode!) ^ wanted!.mode!;
  return (mode & 0o7777 & ~changed) | (wanted!.mode! & changed);
}

function writeDraft(path: string, change: FileChange, readBlob: (digest: string) => Buffer): void {
  const [draft, entry, former] = [beside(path, draftName(change)), change.wanted!, statsAt(path)];
  writeNewFile(draft, (file) => {
    for (const digest of entry.chunks!) fs.writeFileSync(file, readBlob(digest));
    if (fs.fstatSync(file).size !== entry.size) throw new Error(`${entry.path} does not have its stated size`);
  });
  if (former?.isFile()) setPermissions(draft, mergedMode(former, change), former);
  else setPermissions(draft, entry.mode!, entry.path === '' ? undefined : ownerOfParent(path));
}

/** Returns false for a conflict. It looks again: the application may have written since the draft was made. */
function putInPlace(path: string, change: FileChange, hasDraft: boolean, directoryMode: number): boolean {
  const [state, wanted, draft] = [stateAt(path, change), change.wanted!, beside(path, draftName(change))];
  if (hasDraft && (state === 'missing' || (state === 'base' && change.base!.chunks))) {
    fs.renameSync(draft, path);
    return true;
  }
  if (hasDraft) fs.unlinkSync(draft);
  if (state === 'wanted') {
    if (wanted.chunks) setPermissions(path, mergedMode(fs.lstatSync(path), change));
    return true;
  }
  // An empty file is there for the application to fill.
  if (state !== 'missing' || wanted.chunks) return isSameContent(change) || wanted.size === 0;
  if (wanted.link === undefined) createDirectory(path, directoryMode);
  else {
    fs.symlinkSync(wanted.link, path);
    const { uid, gid } = ownerOfParent(path);
    if (process.getuid?.() === 0) fs.lchownSync(path, uid, gid);
  }
  return true;
}
