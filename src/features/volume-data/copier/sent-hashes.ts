import { closeSync, fstatSync, openSync, readSync } from 'node:fs';
import { hash_bytes } from './block-hasher.js';
import { writeFully } from './disk-table.js';
import { dataRanges } from './system-calls.js';

/** A page of PostgreSQL. */
export const block_bytes = 8192;
export const blocksIn = (bytes: number) => Math.ceil(bytes / block_bytes);

const zeros = Buffer.alloc(4096);
const unknownHash = Buffer.alloc(hash_bytes, 0xff);

/** Of a file that was sent. */
interface HashRange {
  size: number;
  hashesAt: number;
  /** In blocks. */
  hashRoom: number;
}

/**
 * The hashes of the blocks that the receiver has, in one file, in which each sent file has a range. Zeros stand for a hole, so a sparse
 * file costs no more than its data.
 */
export class SentHashes {
  private readonly fd: number;
  private readonly piece = Buffer.alloc(zeros.length);
  private end = 0;

  constructor(
    path: string,
    private readonly tick: () => void,
  ) {
    this.fd = openSync(path, 'w+', 0o600);
  }

  get size(): { allocated_bytes: number; length_bytes: number } {
    return { allocated_bytes: fstatSync(this.fd).blocks * 512, length_bytes: this.end };
  }

  read({ hashesAt }: HashRange, first: number, into: Buffer): void {
    this.readAt(hashesAt + first * hash_bytes, into);
  }

  write({ hashesAt }: HashRange, first: number, hashes: Buffer): void {
    writeFully(this.fd, hashes, hashesAt + first * hash_bytes);
  }

  /** The receiver may have anything in this block. */
  invalidate(sent: HashRange, block: number): void {
    this.write(sent, block, unknownHash);
  }

  /** For a file that goes from `sent.size` to `size`. */
  resize(sent: HashRange, size: number): void {
    const blocks = blocksIn(size);
    if (size < sent.size) {
      this.forget(sent, blocks, blocksIn(sent.size));
      // The block that was cut is no longer what its hash says.
      if (size % block_bytes !== 0) this.invalidate(sent, blocks - 1);
    }
    if (blocks > sent.hashRoom) this.take(this, sent, Math.max(blocks, 2 * sent.hashRoom));
  }

  /** Gives a file a new range, with the hashes that it has in `from`. */
  take(from: SentHashes, sent: HashRange, room = blocksIn(sent.size)): void {
    if (sent.hashRoom > 0) {
      for (const [at, hashes] of from.hashesOf(sent, 0, blocksIn(sent.size)))
        writeFully(this.fd, hashes, this.end + at - sent.hashesAt);
    }
    sent.hashesAt = this.end;
    sent.hashRoom = room;
    this.end += room * hash_bytes;
  }

  /** Whether one of these blocks had data. */
  forget(sent: HashRange, from: number, to: number): boolean {
    let hadData = false;
    for (const [at, { length }] of this.hashesOf(sent, from, to)) {
      writeFully(this.fd, zeros.subarray(0, length), at);
      hadData = true;
    }
    return hadData;
  }

  close(): void {
    closeSync(this.fd);
  }

  /** With their positions, in pieces, but for pieces that are all holes. */
  private *hashesOf({ hashesAt }: HashRange, from: number, to: number): Generator<[number, Buffer]> {
    const [first, last] = [hashesAt + from * hash_bytes, hashesAt + to * hash_bytes];
    if (first >= last) return;
    const ranges =
      last - first > zeros.length ? dataRanges(this.fd, first, last, hash_bytes) : [[first, last] as const];
    for (const [start, end] of ranges) {
      for (let at = start; at < end; at += zeros.length) {
        const hashes = this.piece.subarray(0, Math.min(zeros.length, end - at));
        this.readAt(at, hashes);
        if (!hashes.equals(zeros.subarray(0, hashes.length))) yield [at, hashes];
        this.tick();
      }
    }
  }

  private readAt(position: number, into: Buffer): void {
    into.fill(0, readSync(this.fd, into, 0, into.length, position));
  }
}
