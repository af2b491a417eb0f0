import { randomUUID } from 'node:crypto';
import fs from 'node:fs';
import { posix } from 'node:path';
import { spaceShortage } from '../../../model/node/disks.js';
import {
  decodeUpload,
  recordBeside,
  reservedPrefix,
  sizeOfAll,
  type UploadEntry,
} from '../../../model/volume/upload-format.js';
import { inheritedReserve } from '../../../worker/helper-containers/reserve-variable.js';
import { statsAt } from '../../host-paths/file-contents.js';
import { type InstallRecord, readInstallRecord } from '../../host-paths/install-record.js';
import { writeSealed } from '../../host-paths/sealed-file.js';
import { ConfinedTree } from './confined-tree.js';
import { FileMerge, setPermissions, writeNewFile } from './file-merge.js';
import { type FetchBlobs, IncomingBlobs, namesAt } from './incoming-blobs.js';
import { linkUnchangedFiles } from './link-release.js';
import type { FileOwner, InstallOutcome, OwnMount } from './orders.js';

/** Tasks of any user may write, also after they have dropped root. The stack's own directory keeps the node's users out. */
const writableMode = 0o777;
const done: InstallOutcome = { isPending: false, conflicts: [] };

const isRelease = ({ path }: OwnMount) => path.startsWith('releases/');
const isMountedRecord = (name: string) => name.startsWith(`${reservedPrefix}-`) && !name.endsWith('.draft');
const isPrivate = ({ mode = 0o644 }: UploadEntry) => (mode & 0o004) === 0;

/** A stack's own place on a node. */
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
      const owner = user && { ...user, isDefault: user.isDefault || (mount.isReadOnly && !isRelease(mount)) };
      this.#checkSource(mount);
      if (!isRelease(mount) && !mount.upload?.isFile) outcomes.push(this.#openUp(mount.path, owner));
      if (mount.upload) outcomes.push(await this.#installUpload(mount, owner));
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

  /** The engine creates a missing directory for root alone. It is left to the engine, which refuses where data is expected. */
  #openUp(path: string, owner: FileOwner | undefined): InstallOutcome {
    const stats = this.#tree.tryAt(path, statsAt);
    const isNew =
      !stats ||
      (stats.isDirectory() &&
        stats.uid === process.getuid?.() &&
        (stats.mode & 0o777) === 0o755 &&
        this.#tree.at(`${path}/.`, hasOnlyMountPoints));
    if (isNew && owner) this.#tree.tryAt(path, (at) => setPermissions(at, writableMode, owner));
    return { ...done, isPending: isNew && !owner };
  }

  /** The name is random, because a web server that runs as root serves any file that a visitor can name. */
  #recordInside(directory: string): string {
    const name = this.#tree.tryAt(`${directory}/.`, namesAt)?.find(isMountedRecord);
    return `${directory}/${name ?? `${reservedPrefix}-${randomUUID()}`}`;
  }

  async #installUpload(mount: OwnMount, owner: FileOwner | undefined): Promise<InstallOutcome> {
    const [{ path }, { digest, isFile }] = [mount, mount.upload!];
    const recordPath = isFile || isRelease(mount) ? recordBeside(path) : this.#recordInside(path);
    const exists = this.#tree.tryAt(path, statsAt) !== undefined;
    const fits = (entries: UploadEntry[]) => entries.every((entry) => (entry.path === '') === isFile);
    const stored = exists ? this.#tree.tryAt(recordPath, readInstallRecord) : undefined;
    const before = stored && fits([...stored.entries, ...stored.bases]) ? stored : undefined;
    const entries =
      before?.digest === digest ? before.entries : (await decodeUpload(digest, this.#blobs.readAll)).entries;
    if (!fits(entries)) throw new Error(`the upload ${digest} is not a ${isFile ? 'file' : 'directory'}`);
    const owned = isRelease(mount) ? entries.filter(isPrivate) : entries;
    const outcomeOf = ({ conflicts = [], owner: whose }: Partial<InstallRecord> = {}, isPending = false) => ({
      isPending: isPending || (owned.length > 0 && whose !== 'task'),
      conflicts: conflicts.map((inner) => `${path}${inner && '/'}${inner}`),
    });
    const claims = owner !== undefined && before?.owner !== 'task' && !(before?.owner && owner.isDefault);
    if (before?.digest === digest && before.conflicts.length === 0 && !claims) return outcomeOf(before);

    // Private files are not shared: the new task's user may be another.
    const shared = isRelease(mount) && !exists ? entries.filter((entry) => !isPrivate(entry)) : [];
    const present = before ?? { entries: linkUnchangedFiles(`${this.root}/${path}`, shared), conflicts: [], bases: [] };
    const merge = new FileMerge(this.#tree, path, present, entries);
    const size = sizeOfAll(merge.written);
    const shortage = size > 0 && spaceShortage(fs.statfsSync(this.root), inheritedReserve(), owner ? size : 2 * size);
    if (shortage) throw new Error(`its disk is too full: ${shortage}`);
    await this.#blobs.provide(merge.written.flatMap(({ chunks }) => chunks!));
    if (!owner && !isRelease(mount) && (exists || !isFile)) return outcomeOf(before, true);

    if (isRelease(mount) && !isFile) fs.mkdirSync(`${this.root}/${path}`, { recursive: true });
    const permissions = isRelease(mount)
      ? { owner: undefined, directoryMode: 0o755 }
      : { owner, directoryMode: writableMode };
    const record: InstallRecord = {
      digest,
      entries,
      owner: before?.owner,
      ...merge.apply((blob) => this.#blobs.read(blob), permissions),
    };
    if (isRelease(mount) && record.conflicts.length > 0)
      throw new Error(`${path} has other files than its upload; remove it on the node`);
    if (claims) {
      record.owner = owner.isDefault && !isRelease(mount) ? 'default' : 'task';
      if (process.getuid?.() === 0)
        for (const entry of owned)
          this.#tree.tryAt(posix.join(path, entry.path), (at) => fs.lchownSync(at, owner.uid, owner.gid));
    }
    this.#tree.at(recordPath, (at) => saveRecord(at, record, owner));
    return outcomeOf(record);
  }
}

function saveRecord(path: string, record: InstallRecord, owner: FileOwner | undefined): void {
  const isMounted = isMountedRecord(posix.basename(path));
  writeNewFile(`${path}.draft`, (file) => {
    writeSealed(file, JSON.stringify(record));
    fs.fsyncSync(file);
  });
  // The task's user cannot read it, but owns it, so that its `chown -R` succeeds.
  const hiddenMode = process.getuid?.() === 0 ? 0o200 : 0o600;
  setPermissions(`${path}.draft`, isMounted ? hiddenMode : 0o644, owner);
  fs.renameSync(`${path}.draft`, path);
}

const hasOnlyMountPoints = (path: string) =>
  namesAt(path).every((name) => statsAt(`${path}/${name}`)?.isDirectory() || !statsAt(`${path}/${name}`)?.size);
