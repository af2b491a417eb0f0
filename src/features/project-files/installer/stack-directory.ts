import fs from 'node:fs';
import { posix } from 'node:path';
import { spaceShortage } from '../../../model/node/disks.js';
import {
  contentKey,
  decodeUpload,
  recordBeside,
  sizeOfAll,
  type UploadEntry,
} from '../../../model/volume/upload-format.js';
import { inheritedReserve } from '../../../worker/helper-containers/reserve-variable.js';
import { statsAt } from '../../host-paths/file-contents.js';
import type { InstallRecord } from '../../host-paths/install-record.js';
import { ConfinedTree } from './confined-tree.js';
import { FileMerge, setPermissions } from './file-merge.js';
import { type FetchBlobs, IncomingBlobs, namesAt } from './incoming-blobs.js';
import { linkUnchangedFiles } from './link-release.js';
import { MountRecord } from './mount-record.js';
import type { FileOwner, InstallOutcome, OwnMount } from './orders.js';

/**
 * What starts empty is there to be filled by any user: a task may drop root, or share it with others. The stack's own directory keeps the node's
 * users out.
 */
const openMode = { directory: 0o777, file: 0o666 };
const done: InstallOutcome = { isPending: false, conflicts: [] };

const isRelease = ({ path }: OwnMount) => path.startsWith('releases/');
const isPrivate = ({ mode = 0o644 }: UploadEntry) => (mode & 0o004) === 0;

/** A stack's own place on a node. Its files are those of a checkout by root, until they are handed over to a task of another user. */
export class StackDirectory {
  readonly #tree: ConfinedTree;
  readonly #blobs: IncomingBlobs;

  constructor(
    private readonly root: string,
    fetch: FetchBlobs,
  ) {
    this.#tree = new ConfinedTree(root);
    this.#blobs = new IncomingBlobs(root, fetch);
  }

  async install(mounts: readonly OwnMount[], user: FileOwner | undefined): Promise<InstallOutcome> {
    fs.chmodSync(this.root, 0o700);
    const outcomes: InstallOutcome[] = [];
    for (const mount of [...mounts].sort((a, b) => a.path.length - b.path.length)) {
      this.#checkSource(mount);
      const isDirectory = !mount.upload?.isFile;
      if (isDirectory && mount.isExpected && !this.#tree.tryAt(mount.path, statsAt)) continue;
      if (mount.upload) outcomes.push(await this.#installUpload(mount, user));
      else outcomes.push(this.#openUp(mount, user));
    }
    return {
      isPending: outcomes.some(({ isPending }) => isPending),
      conflicts: outcomes.flatMap(({ conflicts }) => conflicts),
    };
  }

  sweep(kept: readonly string[]): void {
    const needed = new Set(kept.flatMap((path) => [path, recordBeside(path)]));
    // Records sort first: a half-removed upload must not count as installed.
    const paths = namesAt(`${this.root}/releases`)
      .sort()
      .map((name) => `releases/${name}`);
    for (const path of [...paths, ...namesAt(`${this.root}/incoming`).map((name) => `incoming/${name}`)])
      if (/[\da-f]{64}/.test(path) && !needed.has(path))
        fs.rmSync(`${this.root}/${path}`, { recursive: true, force: true });
  }

  /** The engine would follow a symbolic link in the source. */
  #checkSource({ path, upload }: OwnMount): void {
    const names = path.split('/');
    if (upload?.isFile) this.#tree.tryAt(path, (at) => fs.rmdirSync(at)); // an engine's stand-in for a file that was missing
    for (let end = 1; end <= names.length; end++) {
      const part = names.slice(0, end).join('/');
      const stats = this.#tree.at(part, statsAt);
      if (stats === undefined) return;
      const kind = stats.isSymbolicLink()
        ? 'symbolic link'
        : stats.isDirectory()
          ? 'directory'
          : stats.isFile()
            ? 'file'
            : 'special file';
      const expected = part === path && (upload?.isFile ?? kind === 'file') ? 'file' : 'directory';
      if (kind !== expected) throw new Error(`${part} is a ${kind}, and must be a ${expected}; rename it on the node`);
    }
  }

  /** For a directory in which the project has no files. An engine would create it only as the task starts, and for root alone. */
  #openUp({ path, isReadOnly }: OwnMount, user: FileOwner | undefined): InstallOutcome {
    const stats = this.#tree.tryAt(path, statsAt);
    const isUnused = ({ uid, mode }: fs.Stats) =>
      uid === process.getuid?.() &&
      [0o755, openMode.directory].includes(mode & 0o7777) &&
      this.#tree.at(`${path}/.`, hasOnlyMountPoints);
    if (isReadOnly || (stats && !(stats.isDirectory() && isUnused(stats)))) return done;
    if (!user) return { ...done, isPending: true };
    this.#createDirectory(path);
    this.#tree.at(path, (at) => setPermissions(at, openMode.directory, user));
    return done;
  }

  #createDirectory(path: string): void {
    const create = (at: string) => {
      fs.mkdirSync(at);
      setPermissions(at, 0o755);
    };
    this.#tree.at(`${path}/.`, () => {}, create);
  }

  async #entriesOf(mount: OwnMount): Promise<UploadEntry[]> {
    const { digest, isFile } = mount.upload!;
    const { entries } = await decodeUpload(digest, this.#blobs.readAll);
    if (!entries.every((entry) => (entry.path === '') === isFile))
      throw new Error(`the upload ${digest} is not a ${isFile ? 'file' : 'directory'}`);
    const isOpen = (entry: UploadEntry) => isFile && !isRelease(mount) && entry.size === 0 && !isPrivate(entry);
    return entries.map((entry) => (isOpen(entry) ? { ...entry, mode: entry.mode! | openMode.file } : entry));
  }

  async #installUpload(mount: OwnMount, user: FileOwner | undefined): Promise<InstallOutcome> {
    const [{ path }, { digest, isFile }] = [mount, mount.upload!];
    const exists = this.#tree.tryAt(path, statsAt) !== undefined;
    const place = new MountRecord(this.#tree, path, isFile, isRelease(mount));
    const before = exists ? place.read() : undefined;
    const isCurrent = before?.digest === digest;
    const entries = isCurrent ? before.entries : await this.#entriesOf(mount);
    const needed = mount.isReadOnly ? entries.filter(isPrivate) : isFile ? entries : [{ path: '' }, ...entries];
    const handed = before?.owner === 'task' ? [] : needed;
    const conflicts = (record = before) => record?.conflicts.map((inner) => posix.join(path, inner)) ?? [];
    const isInstalled = isCurrent && before.conflicts.length === 0 && !place.isInMount;
    if (isInstalled && (!user || handed.length === 0)) return { isPending: handed.length > 0, conflicts: [] };

    // Private files are not shared: the new task's user may be another.
    const shared = isRelease(mount) && !exists ? entries.filter((entry) => !isPrivate(entry)) : [];
    const present = before ?? {
      entries: exists ? place.recover(digest, entries) : linkUnchangedFiles(`${this.root}/${path}`, shared),
      conflicts: [],
      bases: [],
    };
    const merge = new FileMerge(this.#tree, path, present, entries);
    const size = sizeOfAll(merge.written);
    const shortage = size > 0 && spaceShortage(fs.statfsSync(this.root), inheritedReserve(), user ? size : 2 * size);
    if (shortage) throw new Error(`its disk is too full: ${shortage}`);
    await this.#blobs.provide(merge.written.flatMap(({ chunks }) => chunks!));
    this.#createDirectory(isFile ? posix.dirname(path) : path);
    if (!user && !isRelease(mount) && (exists || !isFile)) return { isPending: true, conflicts: conflicts() };

    const merged = merge.apply((blob) => this.#blobs.read(blob), isRelease(mount) ? 0o755 : openMode.directory);
    if (isRelease(mount) && merged.conflicts.length > 0)
      throw new Error(`${path} has other files than its upload; remove it on the node`);
    if (entries.every((entry) => contentKey(entry) === 'directory')) this.#openUp(mount, user);
    if (user) this.#handOver(mount, handed, user);
    const owner = user?.uid && !mount.isReadOnly ? 'task' : before?.owner;
    const record: InstallRecord = { digest, entries, owner, ...merged };
    if (!isInstalled || owner !== before.owner) place.save(record, before);
    return { isPending: !user && handed.length > 0, conflicts: conflicts(record) };
  }

  /** In the checkout, only what belongs to root: a program has chosen any other owner. A read-only copy serves one service, whose user may change. */
  #handOver(mount: OwnMount, entries: readonly UploadEntry[], { uid, gid }: FileOwner): void {
    if (process.getuid?.() !== 0 || (uid === 0 && !isRelease(mount))) return;
    for (const { path } of entries)
      this.#tree.tryAt(posix.join(mount.path, path), (at) => {
        if (isRelease(mount) || fs.lstatSync(at).uid === 0) fs.lchownSync(at, uid, gid);
      });
  }
}

const hasOnlyMountPoints = (path: string) =>
  namesAt(path).every((name) => statsAt(`${path}/${name}`)?.isDirectory() || !statsAt(`${path}/${name}`)?.size);
