import { waitAtMost } from '../../model/async/pause.js';
import { SerialQueue } from '../../model/async/serial-queue.js';
import { messageOf } from '../../model/errors.js';
import { tryReadFile } from '../../model/optional-file.js';
import type { Runtime } from '../../model/runtime.js';
import { tryParseJSON } from '../../model/text.js';
import { writeFileAtomically } from '../../security/storage/atomic-file.js';
import type { ImageStore } from './image-store.js';

/** A task waits no longer for a busy disk: an image that is not flushed yet is verified after a power cut. */
const flushWait_ms_max = 3_000;
const flushRetry_ms = 30_000;
/** For images that users add and remove. */
const review_ms = 300_000;
/** Engines reuse a damaged layer for new images, even one that an interrupted pull has left without an image. */
const distrust_ms = 24 * 3_600_000;

interface FlushRecord {
  boot: string;
  /** Image IDs. */
  flushed: string[];
  suspects: string[];
  /** Pulls and loads in progress. */
  arrivals: number;
  /** New images are suspects until then, in milliseconds since 1970. */
  distrustsUntil_ms: number;
}

/** With the start time of process 1: a machine that is a container shares its kernel's boot ID. */
function currentBoot(): string {
  const initStart = tryReadFile('/proc/1/stat')?.replace(/.*\) /s, '').split(' ')[19];
  return `${tryReadFile('/proc/sys/kernel/random/boot_id')?.trim()} ${initStart}`;
}

/** Flushes new images, and remembers which ones are on disk. After a reboot the others are *suspects*: they may have lost data. */
export class FlushedImages {
  private record: Promise<FlushRecord> | undefined;
  private readonly saves = new SerialQueue();
  private readonly flushes = new SerialQueue();
  private queuedFlush: Promise<void> | undefined;
  private cancelRetry = () => {};
  private cancelReview = () => {};
  private isClosed = false;

  constructor(
    private readonly file: string,
    private readonly options: Runtime & { store: ImageStore },
    private readonly boot = currentBoot(),
  ) {}

  /** Keeps the record current, also for images that no task uses yet. */
  start(): void {
    this.review().catch(() => {}); // the engine is not up: the next call tries again
    this.cancelReview = this.options.clock.after(review_ms, () => this.start());
  }

  async isSuspect(id: string): Promise<boolean> {
    const record = await this.orReport(this.load());
    return record !== undefined && (record.suspects.includes(id) || this.isDistrusted(record, id));
  }

  async recordVerdict(id: string, verdict: 'intact' | 'damaged'): Promise<void> {
    const record = await this.orReport(this.load());
    if (record === undefined) return;
    if (verdict === 'intact') await this.flush(); // it may have been read from the page cache
    record.suspects = record.suspects.filter((other) => other !== id);
    if (verdict === 'damaged') {
      record.suspects.push(id);
      record.distrustsUntil_ms = this.options.clock.now() + distrust_ms;
    }
    await this.save(record);
  }

  /** Runs a pull or a load of `image`. */
  async whileArriving<T>(image: string, work: () => Promise<T>): Promise<T> {
    const record = await this.orReport(this.load());
    if (record === undefined) return work();
    if ((await this.options.store.find(image)) === undefined) {
      const present = (await this.orReport(this.presentIDs())) ?? []; // it may come back under an ID that was flushed before a prune
      record.flushed = record.flushed.filter((id) => present.includes(id));
    }
    record.arrivals++;
    await this.save(record);
    return work().finally(() => {
      record.arrivals--;
      void this.save(record);
    });
  }

  async flushIfNew(id: string): Promise<void> {
    if ((await this.orReport(this.load()))?.flushed.includes(id)) return;
    await waitAtMost(this.options.clock, flushWait_ms_max, (end) => void this.flush().then(end));
  }

  /** Never rejects: a failure is a limitation, and is retried. */
  private flush(): Promise<void> {
    this.queuedFlush ??= this.flushes.run(async () => {
      this.queuedFlush = undefined;
      if (!this.isClosed) await this.flushNow().catch((error) => this.report(messageOf(error)));
    });
    return this.queuedFlush;
  }

  close(): Promise<void> {
    this.report(undefined);
    this.isClosed = true;
    this.cancelReview();
    return this.saves.whenIdle();
  }

  private async review(): Promise<void> {
    const record = await this.load();
    const present = await this.presentIDs();
    if (present.length !== record.flushed.length || present.some((id) => !record.flushed.includes(id)))
      await this.flush();
  }

  /** An engine that cannot list its images may still run tasks. */
  private orReport<T>(result: Promise<T>): Promise<T | undefined> {
    return result.catch((error) => void this.report(messageOf(error)));
  }

  private async flushNow(): Promise<void> {
    const record = await this.load();
    const present = await this.presentIDs();
    await this.options.store.flush();
    record.suspects = present.filter((id) => record.suspects.includes(id) || this.isDistrusted(record, id));
    record.flushed = present;
    if (await this.save(record)) this.report(undefined);
  }

  private isDistrusted({ flushed, distrustsUntil_ms }: FlushRecord, id: string): boolean {
    return this.options.clock.now() < distrustsUntil_ms && !flushed.includes(id);
  }

  private load(): Promise<FlushRecord> {
    this.record ??= this.read().catch((error) => {
      this.record = undefined;
      throw error;
    });
    return this.record;
  }

  private async read(): Promise<FlushRecord> {
    const saved = tryParseJSON(tryReadFile(this.file)) as Partial<FlushRecord> | undefined;
    const { boot = this.boot, flushed = [], suspects = [], arrivals = 0, distrustsUntil_ms = 0 } = saved ?? {};
    const record = { boot: this.boot, flushed, suspects, arrivals: 0, distrustsUntil_ms };
    const unflushed = (await this.presentIDs()).filter((id) => !flushed.includes(id));
    if (boot !== this.boot && unflushed.length + arrivals > 0) {
      suspects.push(...unflushed);
      record.distrustsUntil_ms = this.options.clock.now() + distrust_ms;
    }
    await this.save(record);
    return record;
  }

  private async presentIDs(): Promise<string[]> {
    return (await this.options.store.list()).map(({ id }) => id);
  }

  /** Resolves with whether it was saved. A full state directory must not keep tasks from starting. */
  private async save(record: FlushRecord): Promise<boolean> {
    if (this.isClosed) return false;
    try {
      await this.saves.run(() => writeFileAtomically(this.file, JSON.stringify(record), 0o600));
      return true;
    } catch (error) {
      this.report(messageOf(error));
      return false;
    }
  }

  private report(failure: string | undefined): void {
    if (this.isClosed) return;
    this.options.limitations?.set('images-unflushed', failure);
    this.cancelRetry();
    if (failure !== undefined) this.cancelRetry = this.options.clock.after(flushRetry_ms, () => void this.flush());
  }
}
