import { join } from 'node:path';
import { type DiskRow, DiskTable } from './disk-table.js';
import type { FileStatus } from './system-calls.js';

/** A change within the same step of the file system's clock, or by a write that is under way, leaves the time as it is. */
const distrust_ms = 2000;

const stampFields = ['device', 'inodeLow', 'inodeHigh', 'size', 'changed_s', 'changed_ns', 'isTrusted'] as const;
const inodeFields = [
  'type',
  ...stampFields, // of what it was read from
  'name', // one that it has, or had; 0 for a root
  'firstName', // in a folder
  'claimedIn', // if it ever had several names: the pass in which a file of the volume last took it as its own
  'hashesAt',
  'hashRoom',
] as const;
const nameFields = [
  'folder',
  'nextName',
  'inode',
  'metIn', // the last pass that did more than find it unchanged
] as const;

/** A file, folder or the like that the receiver has. */
export type SentInode = DiskRow<(typeof inodeFields)[number]>;
/** A name in one of its folders. `inode` is 0 once it has been removed. */
export type SentName = DiskRow<(typeof nameFields)[number]>;

export const textOfName = ({ key }: SentName) => key.slice(key.indexOf('/') + 1);

export function isAsSent(sent: SentInode, status: FileStatus): boolean {
  return (
    sent.isTrusted === 1 &&
    sent.changed_ns === status.changed.nanoseconds &&
    sent.changed_s === status.changed.seconds &&
    sent.size === status.size &&
    sent.inodeLow === status.inodeLow &&
    sent.inodeHigh === status.inodeHigh &&
    sent.device === status.device
  );
}

/** To be taken before the file is read. */
export function stampOf({ device, inodeLow, inodeHigh, size, changed }: FileStatus) {
  const isTrusted = Number(changed.seconds * 1000 + changed.nanoseconds / 1e6 < Date.now() - distrust_ms);
  return { device, inodeLow, inodeHigh, size, changed_s: changed.seconds, changed_ns: changed.nanoseconds, isTrusted };
}

/**
 * The sender's picture of what the receiver has. It follows the records that were sent, not the volume: so whatever happens to the
 * volume during a pass, the next one can make the two alike.
 */
export class SentTree {
  readonly inodes: DiskTable<(typeof inodeFields)[number]>;
  private readonly names: DiskTable<(typeof nameFields)[number]>;
  /** For the volume's files with several names. */
  private readonly claims: DiskTable<'inode' | 'pass'>;

  constructor(scratch: string) {
    this.inodes = new DiskTable(join(scratch, 'inodes'), inodeFields);
    this.names = new DiskTable(join(scratch, 'names'), nameFields);
    this.claims = new DiskTable(join(scratch, 'claims'), ['inode', 'pass']);
  }

  find(folder: SentInode, text: string): SentName | undefined {
    return this.names.find(`${folder.id}/${text}`);
  }

  /** The caller saves the folder. */
  addName(folder: SentInode, text: string, metIn: number): SentName {
    const name = this.names.add({ folder: folder.id, nextName: folder.firstName, metIn }, `${folder.id}/${text}`);
    folder.firstName = name.id;
    return name;
  }

  meet(name: SentName, pass: number): void {
    name.metIn = pass;
    this.names.save(name);
  }

  point(name: SentName, inode: number): void {
    name.inode = inode;
    this.names.save(name);
  }

  *namesIn(folder: SentInode): Generator<SentName> {
    for (let id = folder.firstName; id !== 0; ) {
      const name = this.names.get(id);
      id = name.nextName;
      if (name.inode !== 0) yield name;
    }
  }

  /** The file's other names become links to `sent` in this pass. */
  claim(root: number, status: FileStatus, sent: SentInode, pass: number): void {
    const key = claimKey(root, status);
    const claim = this.claims.find(key);
    if (claim) this.claims.save({ ...claim, inode: sent.id, pass });
    else this.claims.add({ inode: sent.id, pass }, key);
  }

  claimed(root: number, status: FileStatus, pass: number): SentInode | undefined {
    const claim = this.claims.find(claimKey(root, status));
    return claim?.pass === pass ? this.inodes.get(claim.inode) : undefined;
  }

  /** The names from the root; undefined if one of them has been removed or replaced. */
  pathOf(sent: SentInode): string[] | undefined {
    const path: string[] = [];
    for (let inode = sent; inode.name !== 0; ) {
      const name = this.names.get(inode.name);
      if (name.inode !== inode.id) return undefined;
      path.push(textOfName(name));
      inode = this.inodes.get(name.folder);
    }
    return path.reverse();
  }
}

const claimKey = (root: number, { device, inodeHigh, inodeLow }: FileStatus) =>
  `${root}/${device}/${inodeHigh}/${inodeLow}`;
