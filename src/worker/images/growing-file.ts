import { type FileHandle, open } from 'node:fs/promises';
import { dirname } from 'node:path';
import { messageOf, ShoalError } from '../../model/errors.js';
import type { DiskReserve } from '../../model/node/disks.js';
import { requireSpace, StorageError } from './free-space.js';

const piece_bytes = 256 * 1024;
/** How much is written between two looks at the free space: the engine and other transfers write to the same disk. */
const spaceCheckInterval_bytes = 64 * 1024 ** 2;

/** A file that is written once, from its beginning to its known end, and can be read meanwhile. */
export class GrowingFile {
  private written_bytes = 0;
  private nextSpaceCheck_bytes = 0;
  private writer: FileHandle | undefined;
  private failure: unknown;
  private readonly waiting = new Set<() => void>();

  constructor(
    private readonly path: string,
    readonly size_bytes: number,
    private readonly reserve: DiskReserve,
  ) {}

  /** Where the next `append` writes. */
  get offset(): number {
    return this.written_bytes;
  }

  get isComplete(): boolean {
    return this.written_bytes === this.size_bytes;
  }

  /** Throws StorageError if the disk has no room for the rest of the file, or cannot be written. */
  async append(data: Uint8Array): Promise<void> {
    if (this.failure !== undefined) throw this.failure;
    if (this.written_bytes + data.length > this.size_bytes)
      throw new ShoalError(
        'internal',
        `a file of an image is longer than the ${this.size_bytes} bytes that it should have`,
      );
    try {
      await this.write(data);
    } catch (error) {
      if (error instanceof StorageError) throw error;
      throw new StorageError(`the image cannot be stored: ${messageOf(error)}`, { cause: error });
    }
    this.wake();
  }

  private async write(data: Uint8Array): Promise<void> {
    if (this.written_bytes >= this.nextSpaceCheck_bytes) {
      await requireSpace(dirname(this.path), this.reserve, this.size_bytes - this.written_bytes);
      this.nextSpaceCheck_bytes = this.written_bytes + spaceCheckInterval_bytes;
    }
    this.writer ??= await open(this.path, 'w', 0o600);
    let done = 0;
    while (done < data.length) {
      done += (await this.writer.write(data, done, data.length - done, this.written_bytes + done)).bytesWritten;
    }
    this.written_bytes += data.length;
    if (this.isComplete) await this.closeWriter();
  }

  /** Ends readers that wait for more. */
  async fail(reason: unknown): Promise<void> {
    this.failure = reason;
    await this.closeWriter();
    this.wake();
  }

  /** From `offset_bytes` to the end, waiting for what is still to be written. */
  async *read(offset_bytes = 0, signal?: AbortSignal): AsyncGenerator<Buffer> {
    let at = offset_bytes;
    let reader: FileHandle | undefined;
    try {
      while (at < this.size_bytes) {
        signal?.throwIfAborted();
        if (at >= this.written_bytes) {
          if (this.failure !== undefined) throw this.failure;
          await this.growth(signal);
          continue;
        }
        reader ??= await open(this.path, 'r');
        const length = Math.min(piece_bytes, this.written_bytes - at);
        const { buffer, bytesRead } = await reader.read(Buffer.allocUnsafe(length), 0, length, at);
        if (bytesRead === 0) throw new ShoalError('internal', `${this.path} is shorter than it was`);
        at += bytesRead;
        yield buffer.subarray(0, bytesRead);
      }
    } finally {
      await reader?.close();
    }
  }

  private growth(signal?: AbortSignal): Promise<void> {
    return new Promise((resolve) => {
      const go = () => {
        this.waiting.delete(go);
        signal?.removeEventListener('abort', go);
        resolve();
      };
      this.waiting.add(go);
      signal?.addEventListener('abort', go);
    });
  }

  private wake(): void {
    for (const go of [...this.waiting]) go();
  }

  private async closeWriter(): Promise<void> {
    const { writer } = this;
    this.writer = undefined;
    await writer?.close();
  }
}
