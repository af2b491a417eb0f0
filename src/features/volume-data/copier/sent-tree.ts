import { mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { type DiskRow, DiskTable } from './disk-table.js';
import { SentHashes } from './sent-hashes.js';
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
  'successor', // in the picture that takes the place of this one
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
  /** For the files with several names that this pass has met. */
  private readonly claims: DiskTable<'inode'>;
  readonly hashes: SentHashes;
  private readonly folder: string;
  /** From when it had nothing that is gone. */
  private leanSizes: number[] | undefined;

  constructor(
    private readonly scratch: string,
    private readonly tick: () => void,
    former?: SentTree,
  ) {
    this.folder = mkdtempSync(join(scratch, 'sent-'));
    this.inodes = new DiskTable(join(this.folder, 'inodes'), inodeFields, former?.inodes);
    this.names = new DiskTable(join(this.folder, 'names'), nameFields, former?.names);
    this.claims = new DiskTable(join(this.folder, 'claims'), ['inode'], former?.claims);
    this.hashes = new SentHashes(join(this.folder, 'hashes'), tick);
  }

  endPass(): void {
    this.claims.clear();
    this.leanSizes ??= this.sizes();
  }

  /** Rows and hashes are only ever added, also when files come and go. */
  get hasDoubled(): boolean {
    return this.sizes().some((size, at) => size > 2 * (this.leanSizes?.[at] ?? size));
  }

  /** Between passes: gives up this picture for one that has only what the roots lead to. They are replaced by their successors. */
  compact(roots: readonly { sent: SentInode }[]): SentTree {
    const next = new SentTree(this.scratch, this.tick, this);
    const open = (before: SentInode, sent: SentInode) => ({ sent, names: this.namesIn(before) });
    for (const root of roots) {
      const top = open(root.sent, next.inodes.add({ ...root.sent, firstName: 0 }));
      for (const folders = [top]; folders.length > 0; this.tick()) {
        const folder = folders.at(-1) as typeof top;
        const { done, value: old } = folder.names.next();
        if (done) {
          next.inodes.save(folder.sent);
          folders.pop();
          continue;
        }
        const name = next.addName(folder.sent, textOfName(old), 0);
        const before = this.inodes.get(old.inode);
        if (before.successor === 0) {
          const values = { ...before, name: name.id, firstName: 0 };
          next.hashes.take(this.hashes, values);
          const sent = next.inodes.add(values);
          before.successor = sent.id;
          if (before.claimedIn !== 0) this.inodes.save(before);
          if (before.firstName !== 0) folders.push(open(before, sent));
        }
        next.point(name, before.successor);
      }
      root.sent = top.sent;
    }
    for (const file of [this.inodes, this.names, this.claims, this.hashes]) file.close();
    rmSync(this.folder, { recursive: true });
    next.leanSizes = next.sizes();
    return next;
  }

  /** The length of the hashes counts apart: that of one sparse file could hide all else. */
  private sizes(): number[] {
    const { allocated_bytes, length_bytes } = this.hashes.size;
    return [this.inodes.size_bytes + this.names.size_bytes + allocated_bytes, length_bytes];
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
    for (let id = folder.firstName; id !== 0;) {
      const name = this.names.get(id);
      id = name.nextName;
      if (name.inode !== 0) yield name;
    }
  }

  /** The file's other names become links to `sent` in this pass. */
  claim(root: number, status: FileStatus, sent: SentInode): void {
    const key = claimKey(root, status);
    const claim = this.claims.find(key);
    if (claim) this.claims.save({ ...claim, inode: sent.id });
    else this.claims.add({ inode: sent.id }, key);
  }

  claimed(root: number, status: FileStatus): SentInode | undefined {
    const claim = this.claims.find(claimKey(root, status));
    return claim && this.inodes.get(claim.inode);
  }

  /** The names from the root; undefined if one of them has been removed or replaced. */
  pathOf(sent: SentInode): string[] | undefined {
    const path: string[] = [];
    for (let inode = sent; inode.name !== 0;) {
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
