import { hash } from 'node:crypto';
import { openSync, readSync } from 'node:fs';
import { join } from 'node:path';
import { writeFully } from './disk-table.js';
import type { RecordWriter } from './records.js';
import type { SentInode } from './sent-tree.js';
import { dataRanges } from './system-calls.js';

/** A page of PostgreSQL. */
const block_bytes = 8192;
const hash_bytes = 32;
/** Read at once: it stays in the processor's cache while it is hashed and sent. */
const chunk_blocks = 64;
/** No file system has smaller holes. */
const smallestWithHoles_bytes = 4096;

const blocksIn = (bytes: number) => Math.ceil(bytes / block_bytes);
const zeros = Buffer.alloc(chunk_blocks * hash_bytes);
const unknownHash = Buffer.alloc(hash_bytes, 0xff);

/**
 * Sends the blocks of files that differ from what the receiver has. The hashes of those are in one file, in which each sent file has a
 * range. Zeros stand for a hole, so a sparse file costs no more than its data.
 */
export class BlockSender {
  private readonly hashFile: number;
  private end = 0;
  private readonly chunk = Buffer.allocUnsafeSlow(chunk_blocks * block_bytes);
  private readonly hashes = Buffer.alloc(chunk_blocks * hash_bytes);

  constructor(
    scratch: string,
    private readonly out: RecordWriter,
    /** Called for each chunk that was read. */
    private readonly onRead: (bytes: number) => void,
  ) {
    this.hashFile = openSync(join(scratch, 'hashes'), 'w+', 0o600);
  }

  /** The receiver has opened `sent`, and changed its size from `sent.size` to `size`. False if the file has shrunk meanwhile. */
  send(fd: number, sent: SentInode, size: number): boolean {
    const known = Math.min(blocksIn(sent.size), blocksIn(size));
    this.resize(sent, size);
    const ranges = size > smallestWithHoles_bytes ? dataRanges(fd, 0, size, block_bytes) : [[0, size] as const];
    let next = 0;
    for (const [from, to] of ranges) {
      this.sendHole(sent, next, Math.min(from / block_bytes, known));
      for (let at = from; at < to; at += this.chunk.length) {
        const length = Math.min(this.chunk.length, to - at);
        if (!this.read(fd, at, length)) return false;
        this.sendChunk(sent, at / block_bytes, length, known);
        this.onRead(length);
      }
      next = blocksIn(to);
    }
    this.sendHole(sent, next, known);
    return true;
  }

  private read(fd: number, position: number, length: number): boolean {
    for (let at = 0; at < length; ) {
      const count = readSync(fd, this.chunk, at, length - at, position + at);
      if (count === 0) return false;
      at += count;
    }
    return true;
  }

  private sendChunk(sent: SentInode, first: number, length: number, known: number): void {
    const count = blocksIn(length);
    const hashesAt = sent.hashesAt + first * hash_bytes;
    const before = first < known ? this.readHashes(hashesAt, count * hash_bytes).toString('latin1') : '';
    let isChanged = false;
    let runFrom = 0;
    const endRun = (at: number) => {
      if (at <= runFrom) return;
      isChanged = true;
      const offset = first * block_bytes + runFrom;
      this.out.begin('data').number(offset).end(this.chunk.subarray(runFrom, at));
    };
    for (let block = 0; block < count; block++) {
      const at = block * block_bytes;
      const digest = hash('sha256', this.chunk.subarray(at, Math.min(at + block_bytes, length)), 'binary');
      if (before.startsWith(digest, block * hash_bytes)) {
        endRun(at);
        runFrom = at + block_bytes;
      } else this.hashes.write(digest, block * hash_bytes, 'latin1');
    }
    endRun(length);
    if (isChanged) writeFully(this.hashFile, this.hashes.subarray(0, count * hash_bytes), hashesAt);
  }

  private sendHole(sent: SentInode, from: number, to: number): void {
    if (!this.forget(sent, from, to)) return;
    const [offset, length] = [from * block_bytes, (to - from) * block_bytes];
    this.out.begin('hole').number(offset).number(length).end();
  }

  private resize(sent: SentInode, size: number): void {
    const [before, blocks] = [blocksIn(sent.size), blocksIn(size)];
    if (size < sent.size) {
      this.forget(sent, blocks, before);
      // The block that was cut is no longer what its hash says.
      if (size % block_bytes !== 0) writeFully(this.hashFile, unknownHash, sent.hashesAt + (blocks - 1) * hash_bytes);
    }
    if (blocks <= sent.hashRoom) return;
    for (const [at, hashes] of this.hashesOf(sent, 0, before))
      writeFully(this.hashFile, hashes, this.end + at - sent.hashesAt);
    sent.hashesAt = this.end;
    sent.hashRoom = Math.max(blocks, 2 * sent.hashRoom);
    this.end += sent.hashRoom * hash_bytes;
  }

  /** Whether one of these blocks had data. */
  private forget(sent: SentInode, from: number, to: number): boolean {
    let hadData = false;
    for (const [at, { length }] of this.hashesOf(sent, from, to)) {
      writeFully(this.hashFile, zeros.subarray(0, length), at);
      hadData = true;
    }
    return hadData;
  }

  /** With their positions, in pieces, but for pieces that are all holes. */
  private *hashesOf({ hashesAt }: SentInode, from: number, to: number): Generator<[number, Buffer]> {
    const ranges = dataRanges(this.hashFile, hashesAt + from * hash_bytes, hashesAt + to * hash_bytes, hash_bytes);
    for (const [start, end] of ranges) {
      for (let at = start; at < end; at += zeros.length) {
        const hashes = this.readHashes(at, Math.min(zeros.length, end - at));
        if (!hashes.equals(zeros.subarray(0, hashes.length))) yield [at, hashes];
        this.onRead(0);
      }
    }
  }

  private readHashes(position: number, length: number): Buffer {
    return this.hashes.fill(0, readSync(this.hashFile, this.hashes, 0, length, position), length).subarray(0, length);
  }
}
