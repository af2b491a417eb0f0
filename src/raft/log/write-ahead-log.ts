import { ShoalError } from '../../model/errors.js';
import type { LogPosition } from '../core/log.js';
import type { Recovered } from '../core/state.js';
import type { Entry, HardState, SnapshotMeta } from '../core/types.js';
import { missingLog } from './corruption.js';
import type { Disk, DiskFile } from './disk.js';
import type { RecordCipher } from './record-cipher.js';
import { LogReplay } from './recovery.js';
import { BatchBuilder, recordSize, segmentName } from './segment.js';
import { type LogTail, readSegments } from './segment-reader.js';

export interface LogWrite {
  /** The log restarts after this position; written first. */
  reset?: LogPosition | undefined;
  /** Replace everything from the first of them on. */
  entries: readonly Entry[];
  hardState?: HardState | undefined;
}

export interface LogOptions {
  segmentBytes: number;
  /** Only for an encrypted log. */
  cipher?: RecordCipher | undefined;
  /** A log existed before, so a missing one is an error. */
  mustExist?: boolean;
}

/** All writes to the log are durable when they resolve, so that they need no separate sync. */
const durableWrites = { durable: true };

/** Whether the disk is full: nothing was lost, and the write can be repeated. */
export function isDiskFull(error: unknown): boolean {
  const code = (error as { code?: unknown } | undefined)?.code;
  return code === 'ENOSPC' || code === 'EDQUOT';
}

/**
 * The write-ahead log: segment files that are only ever appended to. One `append` is one durable write, whatever its size;
 * callers wait for each append. Old segments are removed once a snapshot contains their entries.
 */
export class WriteAheadLog {
  private file: DiskFile | undefined;
  private number = 0;
  private bytes = 0;
  private batch = 0;
  private maxIndex = 0;
  /** Finished segments, oldest first. */
  private finished: { number: number; maxIndex: number }[] = [];
  private last: LogPosition = { index: 0, term: 0 };
  private hardState: HardState = { term: 0, vote: 0, commit: 0 };
  private fatalError: unknown;

  private constructor(
    private readonly disk: Disk,
    private readonly options: LogOptions,
  ) {}

  /**
   * Reads the log, and prepares it for appends. A torn end is truncated. Throws ShoalError `failed-precondition`, naming file,
   * offset and entry, when durable data cannot be read.
   */
  static async open(
    disk: Disk,
    options: LogOptions,
    snapshot: SnapshotMeta | undefined,
  ): Promise<{ wal: WriteAheadLog; recovered: Recovered; isNew: boolean }> {
    const wal = new WriteAheadLog(disk, options);
    const replay = new LogReplay(options.cipher);
    const tail = await readSegments(disk, replay, options.cipher);
    if (options.mustExist === true && replay.segments.length === 0) throw missingLog();
    const isNew = snapshot === undefined && replay.lastIndex === 0 && replay.hardState.term === 0;
    const dropped = replay.alignWithSnapshot(snapshot);
    // Later segments begin with them.
    wal.hardState = replay.hardState;
    wal.last = { index: replay.lastIndex, term: replay.entries.at(-1)?.term ?? replay.base.term };
    await wal.resume(replay, tail);
    if (dropped) await wal.append({ reset: replay.base, entries: [] });
    const { hardState, base, entries } = replay;
    return { wal, recovered: { hardState, base, entries, snapshot }, isNew };
  }

  /** Prepares for appends: to the last segment, whose torn end is truncated, or to a new one. */
  private async resume(replay: LogReplay, { size, unfinished }: LogTail): Promise<void> {
    const segment = replay.segments.at(-1);
    if (unfinished !== undefined) await this.disk.remove(unfinished);
    if (segment === undefined) {
      await this.startSegment(1, 0);
      return;
    }
    const file = await this.disk.open(segmentName(segment.number), durableWrites);
    this.finished = replay.segments.slice(0, -1).map(({ number, maxIndex }) => ({ number, maxIndex }));
    this.file = file;
    this.number = segment.number;
    this.bytes = segment.bytes;
    this.batch = segment.lastBatch;
    this.maxIndex = segment.maxIndex;
    if (size > segment.bytes) await file.truncate(segment.bytes);
    // The data that was read may not be durable yet, but is relied on from now on. So are the names of this segment and of the snapshot.
    await file.sync();
    await this.disk.syncDirectory();
  }

  /**
   * Resolves when all of it is durable. When the disk is full it throws that error, and the log is unchanged: the append can be repeated.
   * Any other failure is final, since it is unknown what a failed sync has left on disk.
   */
  async append(write: LogWrite): Promise<void> {
    if (this.fatalError !== undefined) throw this.fatalError;
    try {
      if (this.bytes >= this.options.segmentBytes) await this.startSegment(this.number + 1, this.bytes);
      await this.writeBatch(write);
    } catch (error) {
      if (!isDiskFull(error)) this.fatalError = error;
      throw error;
    }
  }

  private async writeBatch(write: LogWrite): Promise<void> {
    const file = this.file as DiskFile;
    this.batch++;
    const place = { fileNumber: this.number, synced: this.bytes, batch: this.batch };
    const capacity = write.entries.reduce((sum, entry) => sum + recordSize(entry), 256);
    const builder = new BatchBuilder(place, this.bytes, this.options.cipher, capacity);
    if (write.reset !== undefined) builder.reset(write.reset);
    for (const entry of write.entries) builder.entry(entry);
    if (write.hardState !== undefined) builder.hardState(write.hardState);
    const data = builder.finish();
    await file.write(this.bytes, data);
    this.bytes += data.length;
    const last = write.entries.at(-1);
    this.maxIndex = Math.max(this.maxIndex, write.reset?.index ?? 0, last?.index ?? 0);
    this.last = last ?? write.reset ?? this.last;
    this.hardState = write.hardState ?? this.hardState;
  }

  private async startSegment(number: number, previousBytes: number): Promise<void> {
    const { disk } = this;
    const name = segmentName(number);
    // Left over from an attempt that failed because the disk was full.
    if ((await disk.list()).includes(name)) await disk.remove(name);
    const file = await disk.open(name, { ...durableWrites, create: true });
    const place = { fileNumber: number, synced: 0, batch: 0 };
    const head = { number, previous: this.last, hardState: this.hardState, previousBytes };
    const data = new BatchBuilder(place, 0, this.options.cipher).head(head).finish();
    try {
      await file.write(0, data);
      await disk.syncDirectory();
    } catch (error) {
      await file.close();
      throw error;
    }
    if (this.file !== undefined) {
      this.finished.push({ number: this.number, maxIndex: this.maxIndex });
      await this.file.close();
    }
    this.file = file;
    this.number = number;
    this.bytes = data.length;
    this.batch = 0;
    this.maxIndex = 0;
  }

  /** Removes the segments that have no entries after `index`. */
  async compact(index: number): Promise<void> {
    while (this.finished.length > 0 && (this.finished[0] as { maxIndex: number }).maxIndex <= index) {
      await this.disk.remove(segmentName((this.finished[0] as { number: number }).number));
      // One at a time: a gap between segments would look like damage.
      await this.disk.syncDirectory();
      this.finished.shift();
    }
  }

  async close(): Promise<void> {
    await this.file?.close();
    this.file = undefined;
    this.fatalError ??= new ShoalError('unavailable', 'the raft log is closed');
  }
}
