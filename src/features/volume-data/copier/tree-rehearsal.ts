import { closeSync, constants, ftruncateSync } from 'node:fs';
import { applyMetadata } from './metadata.js';
import { badStream, type RecordFields, recordKinds } from './records.js';
import { makeFolderAt, openAt, openFolderAt, statusAt } from './system-calls.js';
import { makeSpecial, type RootReceiver, removeAt } from './tree-receiver.js';

const { O_CREAT, O_WRONLY, S_IFDIR, S_IFREG } = constants;
const stageName = 'rehearsal';
/** For a name, an inode and its attributes, and the rest of a file's last block. */
const entry_bytes = 8192;

/** At most. */
export interface Growth {
  bytes: number;
  files: number;
}

/**
 * Looks at the records of one root on their way into the journal. A committed journal must not fail halfway, so what this machine may
 * refuse (an owner, an attribute, a device, a size) is tried on stand-ins in the state folder, and the room that it takes is counted.
 */
export class TreeRehearsal implements RootReceiver {
  private readonly names = [''];
  private fileSize: number | undefined;
  private largestSize = 0;
  private readonly stage: number;
  private readonly standIns: { file: number; folder: number };

  constructor(
    readonly root: number,
    private readonly stateFolder: number,
    private readonly growth: Growth,
  ) {
    makeFolderAt(stateFolder, stageName);
    this.stage = openFolderAt(stateFolder, stageName);
    makeFolderAt(this.stage, 'folder');
    this.standIns = {
      file: openAt(this.stage, 'file', O_WRONLY | O_CREAT),
      folder: openFolderAt(this.stage, 'folder'),
    };
  }

  get hasLeftRoot(): boolean {
    return this.names.length === 0;
  }

  path(): string[] {
    return this.names.slice(1);
  }

  apply(fields: RecordFields): void {
    if (fields.kind === recordKinds.close) this.close(fields);
    else if (this.fileSize === undefined) this.applyToFolder(fields);
    else if (fields.kind === recordKinds.data) {
      const [offset, { length }] = [fields.count(), fields.rest()];
      if (offset + length > this.fileSize) throw badStream('data lies beyond the end of the file');
      this.growth.bytes += length; // it may fill a hole, and some file systems never write in place
    } else if (fields.kind !== recordKinds.hole) throw badStream(`a record of kind ${fields.kind} is out of place`);
  }

  private applyToFolder(fields: RecordFields): void {
    const name = fields.name();
    this.names.push(name);
    statusAt(this.standIns.folder, name); // throws if it is too long
    switch (fields.kind) {
      case recordKinds.folder:
        this.count(fields.count());
        return;
      case recordKinds.file:
        this.count(fields.count());
        this.fileSize = fields.count();
        if (this.fileSize > this.largestSize) ftruncateSync(this.standIns.file, this.fileSize);
        this.largestSize = Math.max(this.largestSize, this.fileSize);
        return;
      case recordKinds.special:
        this.count(1);
        makeSpecial(this.stage, 'special', fields, () => {});
        break;
      case recordKinds.link:
        this.count(1);
        do fields.name();
        while (fields.hasMore());
        break;
      case recordKinds.remove:
        break;
      default:
        throw badStream(`a record of kind ${fields.kind} is out of place`);
    }
    this.names.pop();
  }

  private count(files: number): void {
    this.growth.files += files;
    this.growth.bytes += entry_bytes;
  }

  private close(fields: RecordFields): void {
    if (this.fileSize === undefined) applyMetadata(fields, this.standIns.folder, S_IFDIR);
    else applyMetadata(fields, this.standIns.file, S_IFREG);
    this.fileSize = undefined;
    this.names.pop();
    if (!this.hasLeftRoot) return;
    for (const fd of [this.standIns.file, this.standIns.folder, this.stage]) closeSync(fd);
    removeAt(this.stateFolder, stageName, () => {});
  }
}
