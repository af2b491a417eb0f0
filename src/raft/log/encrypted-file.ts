import { messageOf, ShoalError } from '../../model/errors.js';
import type { DiskFile } from './disk.js';
import type { RecordCipher } from './record-cipher.js';

/** The unit of encryption. Large, since each block has a fixed cost, but smaller than a typical read. */
const blockBytes = 64 * 1024;

/**
 * Encrypts a file transparently, in blocks of equal length, the last one shorter; each can be decrypted only at its own position. It is
 * written sequentially; the last block reaches the disk with `sync`. The content must show whether blocks at the end are missing: a snapshot's
 * last record has the number of the others.
 */
export class EncryptedFile implements DiskFile {
  /** The last, incomplete block; undefined while nothing was written. */
  private tail: Buffer | undefined;
  private blocks = 0;

  constructor(
    private readonly file: DiskFile,
    private readonly sealer: RecordCipher,
    /** What kind of file this is: blocks of one kind do not open in another. */
    private readonly kind: string,
  ) {}

  async size(): Promise<number> {
    if (this.tail !== undefined) return this.blocks * blockBytes + this.tail.length;
    const stored = await this.file.size();
    const whole = Math.floor(stored / this.storedBlockBytes);
    return whole * blockBytes + Math.max(stored - whole * this.storedBlockBytes - this.sealer.overheadBytes, 0);
  }

  async read(position: number, length: number): Promise<Buffer> {
    const end = Math.min(position + length, await this.size());
    const parts: Buffer[] = [];
    for (let at = position; at < end;) {
      const block = Math.floor(at / blockBytes);
      const plain = await this.block(block);
      const from = at - block * blockBytes;
      const part = plain.subarray(from, Math.min(plain.length, end - block * blockBytes));
      if (part.length === 0) break;
      parts.push(part);
      at += part.length;
    }
    return Buffer.concat(parts);
  }

  async write(position: number, data: Uint8Array): Promise<void> {
    const tail = this.tail ?? Buffer.alloc(0);
    if (position !== this.blocks * blockBytes + tail.length)
      throw new Error('an encrypted file must be written sequentially');
    const all = Buffer.concat([tail, data]);
    let from = 0;
    for (; all.length - from >= blockBytes; from += blockBytes) {
      await this.writeBlock(this.blocks, all.subarray(from, from + blockBytes));
      this.blocks += 1;
    }
    this.tail = Buffer.from(all.subarray(from));
  }

  /** Continues an unfinished file after its last complete block; returns the position. */
  async resume(): Promise<number> {
    this.blocks = Math.floor((await this.file.size()) / this.storedBlockBytes);
    this.tail = Buffer.alloc(0);
    return this.blocks * blockBytes;
  }

  truncate(): Promise<void> {
    return Promise.reject(new Error('an encrypted file cannot be truncated'));
  }

  async sync(): Promise<void> {
    if (this.tail !== undefined && this.tail.length > 0) await this.writeBlock(this.blocks, this.tail);
    await this.file.sync();
  }

  close(): Promise<void> {
    return this.file.close();
  }

  private get storedBlockBytes(): number {
    return blockBytes + this.sealer.overheadBytes;
  }

  private place(block: number): string {
    return `${this.kind} ${block}`;
  }

  private writeBlock(block: number, plain: Uint8Array): Promise<void> {
    return this.file.write(block * this.storedBlockBytes, this.sealer.seal(plain, this.place(block)));
  }

  private async block(block: number): Promise<Buffer> {
    if (this.tail !== undefined && block === this.blocks) return this.tail;
    const sealed = await this.file.read(block * this.storedBlockBytes, this.storedBlockBytes);
    try {
      return this.sealer.open(sealed, this.place(block));
    } catch (error) {
      const what = `the raft ${this.kind} is damaged: at block ${block}: ${messageOf(error)}`;
      throw new ShoalError('failed-precondition', what, { cause: error });
    }
  }
}
