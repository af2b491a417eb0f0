import fs from 'node:fs';
import { posix } from 'node:path';
import { checkedCall, libc } from '../../../model/libc.js';
import { compareCodeUnits } from '../../../model/text.js';
import { contentKey, reservedPrefix, type UploadEntry } from '../../../model/volume/upload-format.js';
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

/** For new files and directories. */
export interface Permissions {
  owner: FileOwner | undefined;
  directoryMode: number;
}

export function setPermissions(path: string, mode: number, owner?: Pick<FileOwner, 'uid' | 'gid'>): void {
  withFile(path, (file) => {
    if (owner && process.getuid?.() === 0) fs.fchownSync(file, owner.uid, owner.gid);
    fs.fchmodSync(file, mode);
  });
}

export function writeNewFile(path: string, write: (file: number) => void): void {
  if (statsAt(path)) fs.unlinkSync(path); // left by a crash
  withFile(path, write, O_WRONLY | O_CREAT | O_EXCL);
}

/** Brings a mount's source from its recorded version to another, as `git pull` would. It replaces or deletes only what is still as it was installed. */
export class FileMerge {
  /** Parents first. */
  readonly #changes: FileChange[];
  /** The files that it will write. */
  readonly written: UploadEntry[];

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
    this.written = this.#changes.flatMap((change) => {
      const state =
        change.wanted?.chunks && (tree.tryAt(this.#pathOf(change), (at) => stateAt(at, change)) ?? 'missing');
      return state === 'missing' || state === 'base' ? change.wanted! : [];
    });
  }

  /** Each file is on disk before it is renamed into place, so tasks and power failures see the old or the new one. Repeating it completes it. */
  apply(
    readBlob: (digest: string) => Buffer,
    { owner, directoryMode }: Permissions,
  ): Pick<InstallRecord, 'conflicts' | 'bases'> {
    const createDirectory = (path: string) => {
      fs.mkdirSync(path);
      setPermissions(path, directoryMode, owner);
    };
    for (const change of [...this.#changes].reverse()) {
      if (change.base === undefined || (change.base.chunks && change.wanted?.chunks)) continue;
      this.tree.tryAt(this.#pathOf(change), (at) => {
        if (stateAt(at, change) === 'base') (statsAt(at)?.isDirectory() ? fs.rmdirSync : fs.unlinkSync)(at);
      });
    }
    const drafts = new Map(this.written.map((entry, at) => [entry, `${reservedPrefix}.${at}.draft`]));
    for (const [entry, draft] of drafts) {
      const write = (at: string) => {
        writeNewFile(beside(at, draft), (file) => {
          for (const digest of entry.chunks!) fs.writeFileSync(file, readBlob(digest));
          if (fs.fstatSync(file).size !== entry.size) throw new Error(`${entry.path} does not have its stated size`);
        });
        setPermissions(beside(at, draft), entry.mode!, statsAt(at) ?? owner);
      };
      this.tree.tryAt(this.#pathOf(entry), write, createDirectory);
    }
    this.#sync(Array.from(drafts, ([entry, draft]) => beside(this.#pathOf(entry), draft)));
    const conflicts = this.#changes.filter((change) => {
      const put = (at: string) => putInPlace(at, change, drafts.get(change.wanted!), createDirectory);
      return change.wanted !== undefined && !this.tree.tryAt(this.#pathOf(change), put, createDirectory);
    });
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
const isSameContent = ({ base, wanted }: FileChange) =>
  base !== undefined && wanted !== undefined && contentKey(base) === contentKey(wanted);

function stateAt(path: string, { base, wanted }: FileChange): 'missing' | 'wanted' | 'base' | 'changed' {
  const content = contentAt(path, [base?.size, wanted?.size]);
  if (content === undefined) return 'missing';
  if (wanted && content === contentKey(wanted)) return 'wanted';
  return base && content === contentKey(base) ? 'base' : 'changed';
}

/** Returns false for a conflict. It looks again: the application may have written since the draft was made. */
function putInPlace(
  path: string,
  change: FileChange,
  draft: string | undefined,
  createDirectory: (path: string) => void,
): boolean {
  const [state, wanted] = [stateAt(path, change), change.wanted!];
  if (draft && (state === 'missing' || (state === 'base' && change.base!.chunks))) {
    fs.renameSync(beside(path, draft), path);
    return true;
  }
  if (draft) fs.unlinkSync(beside(path, draft));
  if (state === 'wanted') {
    if (wanted.chunks) setPermissions(path, wanted.mode!);
    return true;
  }
  // An empty file is there for the application to fill.
  if (state !== 'missing' || wanted.chunks) return isSameContent(change) || wanted.size === 0;
  if (wanted.link === undefined) createDirectory(path);
  else fs.symlinkSync(wanted.link, path);
  return true;
}
