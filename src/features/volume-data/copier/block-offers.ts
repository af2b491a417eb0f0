// A new copy can start from a base: an earlier copy on the receiving node. The first pass then offers the SHA-256 digest of each block instead
// of its data. The receiver takes the blocks from the base (base-reader.ts) and reports which of them matched, and the next pass sends the others.
import { hash } from 'node:crypto';
import { rmSync } from 'node:fs';
import { DiskTable } from './disk-table.js';
import type { BlockMatches } from './protocol.js';
import { badStream, type RecordWriter } from './records.js';
import { block_bytes, blocksIn } from './sent-hashes.js';
import type { SentInode, SentTree } from './sent-tree.js';

/** Not the GMAC of BlockHasher, which must never leave the sender. */
export const digestOfBlock = (bytes: Buffer, block: number) =>
  hash('sha256', bytes.subarray(block * block_bytes, (block + 1) * block_bytes), 'binary');

/** Covers all earlier reports too, so that none is lost, repeated or changed unnoticed. */
export const checksumOfMatches = (previous: string, matches: string) => hash('sha256', previous + matches);

/** The blocks that the sender has offered, in the order in which the receiver reports on them. */
export class BlockOffers {
  private readonly offers: DiskTable<'inode' | 'first' | 'count'>;
  private readonly unconfirmed = this.blocks();
  private checksum = '';

  constructor(scratchFile: string) {
    this.offers = new DiskTable(scratchFile, ['inode', 'first', 'count']);
    rmSync(scratchFile);
  }

  offer(out: RecordWriter, sent: SentInode, offset: number, bytes: Buffer): void {
    const count = blocksIn(bytes.length);
    this.offers.add({ inode: sent.id, first: offset / block_bytes, count });
    out.begin('offer').number(offset).number(bytes.length);
    for (let block = 0; block < count; block++) out.text(digestOfBlock(bytes, block));
    out.end();
  }

  /** Makes the next pass send the blocks that did not match, even if their file has not changed. */
  confirm(tree: SentTree, { matches, checksum }: BlockMatches): void {
    this.checksum = checksumOfMatches(this.checksum, matches);
    if (checksum !== this.checksum) throw badStream('the list of matching blocks has a wrong checksum');
    let sent: SentInode | undefined;
    for (const match of matches) {
      const { done, value: offered } = this.unconfirmed.next();
      if (done) throw badStream('the list of matching blocks is too long');
      if (match === '1') continue;
      if (sent?.id !== offered.inode) {
        sent = { ...tree.inodes.get(offered.inode), isTrusted: 0 };
        tree.inodes.save(sent);
      }
      tree.hashes.invalidate(sent, offered.block);
    }
  }

  /** Throws unless the receiver has reported on every block. */
  finish(): void {
    if (!this.unconfirmed.next().done) throw badStream('the list of matching blocks is too short');
    this.offers.close();
  }

  private *blocks(): Generator<{ inode: number; block: number }, undefined> {
    for (const { inode, first, count } of this.offers.rows())
      for (let block = first; block < first + count; block++) yield { inode, block };
  }
}
