import { readSync } from 'node:fs';
import { BlockHasher, hash_bytes } from './block-hasher.js';
import type { BlockOffers } from './block-offers.js';
import type { RecordWriter } from './records.js';
import { block_bytes, blocksIn, type SentHashes } from './sent-hashes.js';
import type { SentInode } from './sent-tree.js';
import { dataRanges } from './system-calls.js';

/** Read at once: it stays in the processor's cache while it is hashed and sent. */
export const chunk_blocks = 64;
/** No file system has smaller holes. */
const smallestWithHoles_bytes = 4096;

/** Sends the blocks of files that differ from what the receiver has. */
export class BlockSender {
  /** While it is set, blocks are offered instead of sent. */
  offers: BlockOffers | undefined;
  private readonly hasher = new BlockHasher();
  private readonly chunk = Buffer.allocUnsafeSlow(chunk_blocks * block_bytes);
  private readonly blocks = Array.from({ length: chunk_blocks }, (_, at) =>
    this.chunk.subarray(at * block_bytes, (at + 1) * block_bytes),
  );
  private readonly chunkHashes = Buffer.alloc(chunk_blocks * hash_bytes);

  constructor(
    private readonly out: RecordWriter,
    /** Called for each chunk that was read. */
    private readonly onRead: (bytes: number) => void,
  ) {}

  /** The receiver has opened `sent`, and changed its size from `sent.size` to `size`. False if the file has shrunk meanwhile. */
  send(hashes: SentHashes, fd: number, sent: SentInode, size: number): boolean {
    const known = Math.min(blocksIn(sent.size), blocksIn(size));
    hashes.resize(sent, size);
    const ranges = size > smallestWithHoles_bytes ? dataRanges(fd, 0, size, block_bytes) : [[0, size] as const];
    let next = 0;
    for (const [from, to] of ranges) {
      this.sendHole(hashes, sent, next, Math.min(from / block_bytes, known));
      for (let at = from; at < to; at += this.chunk.length) {
        const length = Math.min(this.chunk.length, to - at);
        if (!this.read(fd, at, length)) return false;
        this.sendChunk(hashes, sent, at / block_bytes, length, known);
        this.onRead(length);
      }
      next = blocksIn(to);
    }
    this.sendHole(hashes, sent, next, known);
    return true;
  }

  private read(fd: number, position: number, length: number): boolean {
    for (let at = 0; at < length;) {
      const count = readSync(fd, this.chunk, at, length - at, position + at);
      if (count === 0) return false;
      at += count;
    }
    return true;
  }

  private sendChunk(hashes: SentHashes, sent: SentInode, first: number, length: number, known: number): void {
    const count = blocksIn(length);
    const ofChunk = this.chunkHashes.subarray(0, count * hash_bytes);
    if (first < known) hashes.read(sent, first, ofChunk);
    else ofChunk.fill(0);
    let isChanged = false;
    let runFrom = 0;
    const endRun = (at: number) => {
      if (at <= runFrom) return;
      isChanged = true;
      const offset = first * block_bytes + runFrom;
      if (this.offers) this.offers.offer(this.out, sent, offset, this.chunk.subarray(runFrom, at));
      else this.out.begin('data').number(offset).end(this.chunk.subarray(runFrom, at));
    };
    for (let block = 0; block < count; block++) {
      const at = block * block_bytes;
      const bytes = at + block_bytes <= length ? (this.blocks[block] as Buffer) : this.chunk.subarray(at, length);
      if (replaceHash(ofChunk, block * hash_bytes, this.hasher.hash(bytes))) continue;
      endRun(at);
      runFrom = at + block_bytes;
    }
    endRun(length);
    if (isChanged) hashes.write(sent, first, ofChunk);
  }

  private sendHole(hashes: SentHashes, sent: SentInode, from: number, to: number): void {
    if (!hashes.forget(sent, from, to)) return;
    const [offset, length] = [from * block_bytes, (to - from) * block_bytes];
    this.out.begin('hole').number(offset).number(length).end();
  }
}

/** Whether it was another. It takes the same time however much of the two is alike, which would tell of the key. */
function replaceHash(hashes: Buffer, at: number, hash: Buffer): boolean {
  let difference = 0;
  for (let byte = 0; byte < hash_bytes; byte++) {
    difference |= (hashes[at + byte] as number) ^ (hash[byte] as number);
    hashes[at + byte] = hash[byte] as number;
  }
  return difference !== 0;
}
