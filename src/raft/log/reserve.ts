import type { Logger } from 'winston';
import type { Clock } from '../../model/async/clock.js';
import { SerialQueue } from '../../model/async/serial-queue.js';
import { messageOf } from '../../model/errors.js';
import { seededRandom } from '../../model/random.js';
import type { Disk, DiskFile } from './disk.js';

export const reserveName = 'reserve';

/** Long enough for the tasks of a removed service to stop, and for their nodes to report that. */
const opened_ms = 120_000;
/** The part of the reserve that one opening may use, so that several commands and reboots get their turn. */
const openedShare = 1 / 16;
const refillInterval_ms = 30_000;
/** A release waits for at most one such write. */
const piece_bytes = 1024 * 1024;
/** The reserve is refilled when this many times its missing part is free, so that it never fills a disk itself. */
const headroom = 4;

export interface ReserveOptions {
  size_bytes: number;
  /** Names what it is for in the daemon's log. */
  user?: string;
  clock: Clock;
  log: Logger;
}

/**
 * A file that holds disk space for the log or the engine. It shrinks only by what a write needs, since a program that has filled the disk takes whatever is free.
 * Its user may always use half of it, and the rest only after `open`: tasks that crash for days must not use up what their removal needs.
 */
export class ReserveFile {
  readonly #disk: Disk;
  readonly #options: ReserveOptions;
  readonly #queue = new SerialQueue();
  #opening = { until_ms: Number.NEGATIVE_INFINITY, left_bytes: 0 };
  #cancelRefill: (() => void) | undefined;
  #isClosed = false;

  constructor(disk: Disk, options: ReserveOptions) {
    this.#disk = disk;
    this.#options = options;
    if (options.size_bytes > 0) void this.#refill();
  }

  /** Allows the use of a part of the second half for a while. */
  open(): void {
    const { clock, size_bytes } = this.#options;
    this.#opening = { until_ms: clock.monotonic() + opened_ms, left_bytes: Math.ceil(size_bytes * openedShare) };
  }

  /** Frees up to `bytes`. Resolves with false if nothing was freed. */
  release(bytes: number): Promise<boolean> {
    const { size_bytes, clock, log, user = 'the raft log' } = this.#options;
    if (size_bytes === 0) return Promise.resolve(false);
    return this.#withFile(async (file, size) => {
      const opening = this.#opening;
      const kept = Math.min(size, Math.floor(size_bytes / 2));
      const allowed = clock.monotonic() < opening.until_ms ? opening.left_bytes : 0;
      const next = Math.max(0, kept - allowed, size - bytes);
      if (next === size) return false;
      if (size >= size_bytes) log.warn(`the disk is full, so ${user} uses its reserve`);
      await file.truncate(next);
      opening.left_bytes -= Math.max(0, kept - next);
      this.#scheduleRefill();
      return true;
    }).catch(() => false);
  }

  /** Once it resolves, the disk is not used any more. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#cancelRefill?.();
    await this.#queue.whenIdle();
  }

  #scheduleRefill(): void {
    if (this.#isClosed) return;
    this.#cancelRefill ??= this.#options.clock.after(refillInterval_ms, () => {
      this.#cancelRefill = undefined;
      void this.#refill();
    });
  }

  async #refill(): Promise<void> {
    const { size_bytes, log, user = 'the raft log' } = this.#options;
    let piece: Buffer | undefined;
    const grow = async (file: DiskFile, size: number) => {
      const missing = size_bytes - size;
      if (missing <= 0) return 'full';
      if ((await this.#disk.freeBytes()) < headroom * missing) return 'no-room';
      piece ??= incompressibleBytes(Math.min(piece_bytes, size_bytes));
      await file.write(size, piece.subarray(0, missing));
      if (missing <= piece.length) await Promise.all([file.sync(), this.#disk.syncDirectory()]);
      return 'grown';
    };
    try {
      let outcome = 'grown';
      while (outcome === 'grown') outcome = await this.#withFile(grow);
      if (outcome === 'full') return;
    } catch (error) {
      log.debug(`the reserve of ${user} was not refilled`, { reason: messageOf(error) });
    }
    this.#scheduleRefill();
  }

  #withFile<T>(use: (file: DiskFile, size: number) => Promise<T>): Promise<T> {
    return this.#queue.run(async () => {
      if (this.#isClosed) throw new Error('the raft log is closed');
      const create = !(await this.#disk.list()).includes(reserveName);
      const file = await this.#disk.open(reserveName, { create });
      try {
        return await use(file, await file.size());
      } finally {
        await file.close();
      }
    });
  }
}

/** File systems that compress would store zeros in no space. */
function incompressibleBytes(length: number): Buffer {
  const random = seededRandom(1);
  const words = Uint32Array.from({ length: Math.ceil(length / 4) }, () => random.below(2 ** 32));
  return Buffer.from(words.buffer, 0, length);
}
