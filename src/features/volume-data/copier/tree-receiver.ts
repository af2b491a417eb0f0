import { closeSync, constants, ftruncateSync } from 'node:fs';
import type { BaseReader } from './base-reader.js';
import { writeFully } from './disk-table.js';
import { exclusionAt, isParentOfSingleFile } from './excluded-paths.js';
import { applyMetadata } from './metadata.js';
import { badStream, type RecordFields, recordKinds } from './records.js';
import {
  closing,
  errnoCodeOf,
  makeFolderAt,
  makeHardLinkAt,
  makeSpecialAt,
  makeSymlinkAt,
  namesInFolder,
  openAt,
  openFolderAt,
  pinAt,
  punchHole,
  startWriteBack,
  statusAt,
  unlinkAt,
} from './system-calls.js';

const { O_CREAT, O_EXCL, O_WRONLY, S_IFBLK, S_IFCHR, S_IFDIR, S_IFIFO, S_IFLNK, S_IFREG, S_IFSOCK } = constants;
const specialTypes = [S_IFLNK, S_IFIFO, S_IFSOCK, S_IFCHR, S_IFBLK];
const writeBackEvery_bytes = 8 * 1024 ** 2;
/** Smaller files are written back together, which is cheaper. */
const writeBackAtClose_bytes = 256 * 1024;
/** What a new name counts as, beside its data. */
const entry_bytes = 1024;

interface OpenFile {
  fd: number;
  size: number;
  /** Its size at present. */
  reached: number;
  dirty_bytes: number;
}

/** Removes all in a folder, however deep. */
export function emptyFolder(top: number, tick: () => void): void {
  const folders = [{ fd: top, name: '', names: namesInFolder(top) }];
  for (let folder = folders.at(-1); folder; folder = folders.at(-1)) {
    tick();
    const { done, value: name } = folder.names.next();
    if (done) {
      folders.pop();
      const parent = folders.at(-1);
      if (!parent) return;
      closeSync(folder.fd);
      if (!exclusionAt(parent.fd, folder.name)) unlinkAt(parent.fd, folder.name, true);
    } else if (statusAt(folder.fd, name)?.type === S_IFDIR) {
      const fd = openFolderAt(folder.fd, name);
      folders.push({ fd, name, names: namesInFolder(fd) });
    } else unlinkAt(folder.fd, name, false);
  }
}

/** There may be nothing of that name: a journal is applied again after a crash. */
export function removeAt(folder: number, name: string, tick: () => void): void {
  const type = statusAt(folder, name)?.type;
  if (type === S_IFDIR) closing(openFolderAt(folder, name), (fd) => emptyFolder(fd, tick));
  if (type !== undefined) unlinkAt(folder, name, type === S_IFDIR);
}

/** `make` returns false if the name is taken. */
function replaceAt(folder: number, name: string, tick: () => void, make: () => boolean): void {
  if (make()) return;
  removeAt(folder, name, tick);
  if (!make()) throw new Error('another program has created it');
}

export function makeSpecial(folder: number, name: string, fields: RecordFields, tick: () => void): void {
  const [type, represents, target] = [fields.count(), fields.count(), fields.text()];
  if (!specialTypes.includes(type)) throw badStream(`${type} is not a file type`);
  replaceAt(folder, name, tick, () =>
    type === S_IFLNK ? makeSymlinkAt(folder, name, target) : makeSpecialAt(folder, name, type, represents),
  );
  const pinned = pinAt(folder, name);
  if (pinned === undefined) throw new Error('another program has removed it');
  closing(pinned, () => applyMetadata(fields, pinned, type));
}

/** Takes the records of one root, from the one after `root` to the `close` that leaves it. */
export interface RootReceiver {
  readonly root: number;
  readonly hasLeftRoot: boolean;
  /** Where it is. */
  path(): string[];
  apply(fields: RecordFields): void;
}

/** Carries out the records of one root. It follows no symbolic link, and opens only files and folders. */
export class TreeReceiver implements RootReceiver {
  private readonly folders: { fd: number; name: string }[];
  private file: OpenFile | undefined;
  private current: string | undefined;
  private readonly tick = () => this.onWrite(0);

  constructor(
    readonly root: number,
    private readonly rootFolder: number,
    /** Called often, also with 0. */
    private readonly onWrite: (bytes: number) => void,
    private readonly base?: BaseReader,
  ) {
    this.folders = [{ fd: openFolderAt(rootFolder, '.'), name: '' }];
  }

  get hasLeftRoot(): boolean {
    return this.folders.length === 0;
  }

  path(): string[] {
    return [...this.folders.slice(1).map(({ name }) => name), ...(this.current === undefined ? [] : [this.current])];
  }

  apply(fields: RecordFields): void {
    if (this.file) this.applyToFile(this.file, fields);
    else this.applyToFolder((this.folders.at(-1) as { fd: number }).fd, fields);
    if (!this.file) this.current = undefined;
  }

  private applyToFolder(folder: number, fields: RecordFields): void {
    if (fields.kind === recordKinds.close) {
      closing(folder, () => isParentOfSingleFile(folder) || applyMetadata(fields, folder, S_IFDIR));
      this.folders.pop();
      return;
    }
    const name = fields.name();
    this.current = name;
    this.onWrite(entry_bytes);
    switch (fields.kind) {
      case recordKinds.folder:
        if (fields.count())
          replaceAt(
            folder,
            name,
            this.tick,
            () => makeFolderAt(folder, name) || exclusionAt(folder, name) === 'ancestor',
          );
        this.folders.push({ fd: openFolderAt(folder, name), name });
        break;
      case recordKinds.file:
        if (fields.count()) replaceAt(folder, name, this.tick, () => this.createFile(folder, name, fields));
        else this.openFile(folder, name, fields.count());
        break;
      case recordKinds.special:
        makeSpecial(folder, name, fields, this.tick);
        break;
      case recordKinds.link:
        this.makeLink(folder, name, fields);
        break;
      case recordKinds.remove:
        removeAt(folder, name, this.tick);
        break;
      default:
        throw badStream(`a record of kind ${fields.kind} is out of place`);
    }
  }

  private applyToFile(file: OpenFile, fields: RecordFields): void {
    if (fields.kind === recordKinds.data) this.write(file, fields.count(), fields.rest());
    else if (fields.kind === recordKinds.hole) this.makeHole(file, fields.count(), fields.count());
    else if (fields.kind === recordKinds.offer && this.base) {
      const offset = fields.count();
      this.write(file, offset, this.base.take(this.root, this.path(), offset, fields));
    } else if (fields.kind === recordKinds.close) {
      if (file.reached < file.size) ftruncateSync(file.fd, file.size);
      if (file.dirty_bytes >= writeBackAtClose_bytes) startWriteBack(file.fd);
      closing(file.fd, (fd) => applyMetadata(fields, fd, S_IFREG));
      this.file = undefined;
    } else throw badStream(`a record of kind ${fields.kind} is out of place`);
  }

  private write(file: OpenFile, offset: number, bytes: Buffer): void {
    if (offset + bytes.length > file.size) throw badStream('data lies beyond the end of the file');
    writeFully(file.fd, bytes, offset);
    file.reached = Math.max(file.reached, offset + bytes.length);
    file.dirty_bytes += bytes.length;
    this.onWrite(bytes.length);
    if (file.dirty_bytes < writeBackEvery_bytes) return;
    startWriteBack(file.fd);
    file.dirty_bytes = 0;
  }

  private makeHole(file: OpenFile, offset: number, length: number): void {
    if (punchHole(file.fd, offset, length)) return;
    const zeros = Buffer.alloc(Math.min(length, writeBackAtClose_bytes));
    const end = Math.min(offset + length, file.size);
    for (let at = offset; at < end; at += zeros.length) this.write(file, at, zeros.subarray(0, end - at));
  }

  private createFile(folder: number, name: string, fields: RecordFields): boolean {
    try {
      const fd = openAt(folder, name, O_WRONLY | O_CREAT | O_EXCL);
      this.file = { fd, size: fields.count(), reached: 0, dirty_bytes: 0 };
      return true;
    } catch (error) {
      if (errnoCodeOf(error) === 'EEXIST') return false;
      throw error;
    }
  }

  private openFile(folder: number, name: string, size: number): void {
    const status = statusAt(folder, name);
    if (status?.type !== S_IFREG) throw badStream('it changes a file that it has not made');
    const fd = openAt(folder, name, O_WRONLY);
    if (status.size !== size) ftruncateSync(fd, size);
    this.file = { fd, size, reached: size, dirty_bytes: 0 };
  }

  private makeLink(folder: number, name: string, fields: RecordFields): void {
    let from = openFolderAt(this.rootFolder, '.');
    let fromName = fields.name();
    for (; fields.hasMore(); fromName = fields.name()) from = closing(from, (fd) => openFolderAt(fd, fromName));
    closing(from, (fd) => replaceAt(folder, name, this.tick, () => makeHardLinkAt(folder, name, fd, fromName)));
  }
}
