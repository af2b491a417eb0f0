import type { Logger } from 'winston';
import { exponentialDelay } from '../model/async/backoff.js';
import type { Clock } from '../model/async/clock.js';
import { waitAtMost } from '../model/async/pause.js';
import { messageOf } from '../model/errors.js';
import {
  type DiskReserve,
  type DiskUsage,
  defaultDiskReserve,
  diskSpaceOf,
  isReserveOff,
} from '../model/node/disks.js';
import type { NodeLimitations } from '../model/node/node-limitations.js';
import { hasReason, reasonCodeOf } from '../model/reasons/reasons.js';
import type { DiskShortage, TaskStatus } from '../model/types.js';

export interface NodeDisks {
  reserve: DiskReserve;
  stateDirectory: string;
  statfs(directory: string): Promise<DiskUsage>;
  /** Frees the space that the next attempt of a task needs. */
  releaseReserve?(): void;
  /** Whether its file system takes no writes, as after an error of the disk. `isSuspected`: worth a closer look. */
  isReadOnly?(directory: string, isSuspected: boolean): Promise<boolean>;
}

export interface DiskWatchOptions extends NodeDisks {
  /** The engine's data directory; undefined while it is not known. */
  engineDirectory(): string | undefined;
  /** See NodeFeature.relieveDisk. */
  relieve?(): Promise<string | undefined>;
  onChange(): void;
  clock: Clock;
  log: Logger;
  limitations?: NodeLimitations | undefined;
}

const interval_ms = 5_000;
/** A hanging file system must not keep the node from reporting. */
const look_ms_max = 250;
const inodeReserve = { count: 10_000, share: 0.05 };
/** A shortage ends at this multiple of the reserve, so that a disk at the limit is not reported again and again. */
const recovery = 1.25;
/** After a write that failed on a disk that cannot be seen from here, only another attempt shows whether there is room. */
const retry_ms = 60_000;
/** Between attempts to free space, doubling. Each measures all volumes. */
const relief_ms = { first: 60_000, max: 3_600_000 };

/** Finds out whether the disks of the engine and of the state directory are full, or nearly, or read-only. */
export class DiskWatch {
  /** At the last look; undefined if it cannot be seen. */
  engineDisk: DiskUsage | undefined;
  #shortages: DiskShortage[] = [];
  #looking: Promise<void> = Promise.resolve();
  #unfinishedLooks = 0;
  #hasFailedWrite = false;
  /** By the default limit, since --min-free-disk may be 0. */
  #isStateDiskLow = false;
  #suspectsReadOnly = false;
  #distrustedUntil_ms = Number.NEGATIVE_INFINITY;
  /** Of the engine's present shortage. */
  #relief: { attempts: number; due_ms: number; Consumers?: string | undefined } | undefined;
  #cancel = () => {};
  #isStopped = false;

  constructor(private readonly options: DiskWatchOptions) {}

  get shortages(): DiskShortage[] {
    return this.#shortages;
  }

  /** Looks now, and regularly from then on. */
  refresh(): Promise<void> {
    return waitAtMost(this.options.clock, look_ms_max, (end) => void this.#look().then(end));
  }

  /** Learns from tasks that have failed for want of space, or could not write. */
  recordStatus(status: TaskStatus): void {
    if (/read-only file system/i.test(status.Err)) {
      this.#suspectsReadOnly = true; // or the task's own mounts are
      void this.#look();
    }
    if (!hasReason(status, 'no-space')) return;
    if (this.#isStateDiskLow && !hasReason(status, 'image-unavailable')) this.options.releaseReserve?.();
    // An image may be too large, and a volume too small, for a node on which others would run. A container alone needs next to nothing.
    this.#hasFailedWrite ||= reasonCodeOf(status) === 'create-failed' && !/volume/i.test(status.Err);
    void this.#look();
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancel();
  }

  /** One at a time, and at most one that waits. */
  #look(): Promise<void> {
    if (this.#isStopped || this.#unfinishedLooks > 1) return this.#looking;
    this.#unfinishedLooks++;
    this.#looking = this.#looking.then(async () => {
      const found = await this.#findShortages();
      this.#unfinishedLooks--;
      if (this.#isStopped) return;
      this.#cancel();
      this.#cancel = this.options.clock.after(interval_ms, () => void this.#look());
      if (JSON.stringify(found) === JSON.stringify(this.#shortages)) return;
      this.#shortages = found;
      if (found.length === 0) this.options.log.info('the disks have room again');
      else
        this.options.log.warn('a disk is nearly full, or read-only', {
          reason: found.map((one) => `${one.Directory}: ${one.Lacks}`).join(),
        });
      this.options.onChange();
    });
    return this.#looking;
  }

  async #findShortages(): Promise<DiskShortage[]> {
    const { engineDirectory, stateDirectory, clock } = this.options;
    const Directory = engineDirectory() ?? '';
    const hasFailedWrite = this.#hasFailedWrite;
    this.#hasFailedWrite = false;
    const isSuspected = this.#suspectsReadOnly;
    this.#suspectsReadOnly = false;
    const engine = await this.#measure('engine', Directory, isSuspected);
    this.#relieve(engine[0]);
    if (engine.length > 0) this.#distrustedUntil_ms = Number.NEGATIVE_INFINITY;
    else if (hasFailedWrite) this.#distrustedUntil_ms = clock.monotonic() + retry_ms;
    if (clock.monotonic() < this.#distrustedUntil_ms) engine.push({ Use: 'engine', Directory, Lacks: 'writes' });
    return [...engine, ...(await this.#measure('state', stateDirectory, isSuspected))];
  }

  /** Frees space in the background when that is due, and adds the last measurement to the shortage. */
  #relieve(shortage: DiskShortage | undefined): void {
    const { relieve, clock, log } = this.options;
    if (!relieve || !shortage || shortage.Lacks === 'read-only') {
      this.#relief = undefined;
      return;
    }
    this.#relief ??= { attempts: 0, due_ms: clock.monotonic() };
    const relief = this.#relief;
    if (relief.Consumers) shortage.Consumers = relief.Consumers;
    if (clock.monotonic() < relief.due_ms) return;
    relief.due_ms = Number.POSITIVE_INFINITY;
    void relieve()
      .catch((error) => void log.warn('disk use could not be measured', { reason: messageOf(error) }))
      .then((Consumers) => {
        const delay_ms = exponentialDelay(++relief.attempts, relief_ms.first, relief_ms.max);
        Object.assign(relief, { Consumers, due_ms: clock.monotonic() + delay_ms });
        void this.#look();
      });
  }

  /** A directory that cannot be seen, as from a container, has no shortage. */
  async #measure(Use: string, Directory: string, isSuspected: boolean): Promise<DiskShortage[]> {
    const { statfs, isReadOnly, reserve } = this.options;
    const usage = Directory === '' ? undefined : await statfs(Directory).catch(messageOf);
    if (Use === 'engine') {
      this.options.limitations?.set('disk-not-monitored', typeof usage === 'string' ? usage : undefined);
      this.engineDisk = typeof usage === 'object' ? usage : undefined;
    } else
      this.#isStateDiskLow = typeof usage === 'object' && findDiskShortage(usage, defaultDiskReserve) !== undefined;
    if (typeof usage !== 'object' || isReserveOff(reserve)) return [];
    const lacked = (Lacks: string) => this.#shortages.some((one) => one.Use === Use && one.Lacks === Lacks);
    if (await isReadOnly?.(Directory, isSuspected || lacked('read-only')).catch(() => false))
      return [{ Use, Directory, Lacks: 'read-only' }];
    const Lacks = findDiskShortage(usage, reserve, lacked);
    return Lacks === undefined ? [] : [{ Use, Directory, Lacks }];
  }
}

/** What the disk is low on. `lacked`: whether it was so at the last look. */
export function findDiskShortage(usage: DiskUsage, reserve: DiskReserve, lacked = (_what: string) => false) {
  const { bsize, blocks, files, ffree } = usage;
  const isBelow = (Lacks: string, free: number, limit: number, total: number) =>
    free < (lacked(Lacks) ? Math.min(limit * recovery, (limit + total) / 2) : limit);
  // File systems without a fixed size, or number of inodes, report a total of 0.
  const { free_bytes, reserve_bytes } = diskSpaceOf(usage, reserve);
  if (isBelow('space', free_bytes, reserve_bytes, blocks * bsize)) return 'space';
  const inodes_min = Math.min(inodeReserve.count, files * inodeReserve.share);
  return isBelow('inodes', ffree, inodes_min, files) ? 'inodes' : undefined;
}
