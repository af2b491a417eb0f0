import { appendFile, mkdir, readdir, readFile, rm, stat, utimes } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { constants, gunzip, gzip } from 'node:zlib';
import { SerialQueue } from '../../model/async/serial-queue.js';
import { encodeLogFrame } from '../../model/encoding/log-frames.js';
import { type LogMessage, LogParser } from '../../model/encoding/log-parser.js';
import { messageOf } from '../../model/errors.js';
import { spaceShortage } from '../../model/node/disks.js';
import type { Runtime } from '../../model/runtime.js';
import type { NodeDisks } from '../disk-watch.js';
import { type LogOrigin, type LogPool, type LogSegment, surplusSegments } from './retention.js';

/** Before compression. A segment is read whole, which must not stall the event loop. */
export const logSegment_bytes = 512 * 1024;
export const archivedSizeOf = ({ timestamp, details, line }: LogMessage) =>
  timestamp.length + details.length + line.length;

const expiryInterval_ms = 600_000;
/** POOL.SERVICE.STACK_KEY.TASK.SLOT.KEPT_SINCE.FIRST.NUMBER.gz. The modification time is that of the last line. */
const fileName = /^(tasks|crashes|access)\.(\w*)\.(\w*)\.(\w*)\.(\w*)\.(\d+)\.(\d+)\.(\d+)\.gz$/;

export type LogArchiveOptions = Pick<Runtime, 'clock' | 'limitations'> &
  Pick<NodeDisks, 'stateDirectory' | 'reserve' | 'statfs'>;

/** The logs that a node keeps in its state directory, as compressed segments in Docker's stream format. Changes and lists run in the order of their calls. */
export class LogArchive {
  readonly #directory: string;
  readonly #segments = new Map<string, LogSegment>();
  readonly #queue = new SerialQueue();
  #lastNumber = 0;
  #cancelExpiry = () => {};
  #isClosed = false;

  constructor(private readonly options: LogArchiveOptions) {
    this.#directory = join(options.stateDirectory, 'logs');
    void this.#change(() => this.#load());
    this.#expire();
  }

  /** Adds lines to the segment `name`, or else to a new one. Resolves with its name, or with undefined after a failure, which it has reported. */
  write(origin: LogOrigin, messages: readonly LogMessage[], name = ''): Promise<string | undefined> {
    return this.#change(async () => {
      const { stateDirectory, statfs, reserve } = this.options;
      const bytes = await promisify(gzip)(Buffer.concat(messages.map(encodeMessage)));
      const shortage = spaceShortage(await statfs(stateDirectory), reserve, bytes.length);
      if (shortage) {
        this.reportFailure(`not enough disk space in ${stateDirectory}: ${shortage}`, ['disk-low']);
        return undefined;
      }
      const times = messages.map(({ timestamp }) => timestamp).sort();
      const before = this.#segments.get(name) ?? this.#newSegment(origin, Date.parse(times[0]!));
      const last_ms = Math.max(before.last_ms, Date.parse(times.at(-1)!));
      const path = join(this.#directory, before.name);
      await mkdir(this.#directory, { recursive: true, mode: 0o700 });
      // Before the write, so that a partly written file expires too.
      this.#segments.set(before.name, { ...before, last_ms, bytes: before.bytes + bytes.length });
      await appendFile(path, bytes, { mode: 0o600 });
      await utimes(path, new Date(last_ms), new Date(last_ms));
      this.options.limitations?.set('logs-not-archived', undefined);
      return before.name;
    });
  }

  /** Enforces the limits of age and size. Writers call it after each round of writes. */
  async trim(): Promise<void> {
    await this.#change(async () => {
      if (this.#segments.size === 0) return;
      const { bsize, blocks } = await this.options.statfs(this.options.stateDirectory);
      await this.#delete(surplusSegments([...this.#segments.values()], bsize * blocks, this.options.clock.now()));
    });
  }

  list(includes: (segment: LogSegment) => boolean): Promise<LogSegment[]> {
    return this.#queue.run(() => [...this.#segments.values()].filter(includes));
  }

  /** The lines that the segment had when it was listed. A power failure may have truncated or damaged it, which must not hide the other segments. */
  async read({ name, bytes, taskID, slot }: LogSegment): Promise<LogMessage[]> {
    const path = join(this.#directory, name);
    try {
      const compressed = (await readFile(path)).subarray(0, bytes);
      const frames = await promisify(gunzip)(compressed, { finishFlush: constants.Z_SYNC_FLUSH });
      return new LogParser({ isRaw: false, hasDetails: true }).push(frames).map((one) => ({ ...one, taskID, slot }));
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT')
        this.reportFailure(`cannot read ${path}: ${messageOf(error)}`);
      return [];
    }
  }

  /** Shown until the next successful write, or for some minutes. */
  reportFailure(reason: string, subjects: readonly string[] = []): void {
    this.options.limitations?.set('logs-not-archived', reason, subjects);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#cancelExpiry();
    await this.#queue.whenIdle();
  }

  async #change<T>(work: () => Promise<T>): Promise<T | undefined> {
    if (this.#isClosed) return undefined;
    return this.#queue.run(work).catch((error) => void this.reportFailure(messageOf(error)));
  }

  #expire(): void {
    this.options.limitations?.set('logs-not-archived', undefined);
    void this.trim();
    this.#cancelExpiry = this.options.clock.after(expiryInterval_ms, () => this.#expire());
  }

  #newSegment(origin: LogOrigin, first_ms: number): LogSegment {
    const { pool, serviceID, stackKey, taskID, slot, keptSince_ms } = origin;
    const numbers = [Math.floor(keptSince_ms), first_ms, ++this.#lastNumber];
    const name = [pool, serviceID, stackKey, taskID, slot, ...numbers, 'gz'].join('.');
    if (!fileName.test(name)) throw new Error(`${JSON.stringify(name)} is not a valid name of a log file`);
    return { ...origin, name, first_ms, last_ms: first_ms, bytes: 0 };
  }

  async #load(): Promise<void> {
    const names = await readdir(this.#directory).catch((error) => {
      if (error.code !== 'ENOENT') throw error;
      return [];
    });
    for (const name of names) {
      const [, pool, serviceID = '', stackKey, taskID = '', slot = '', keptSince, first, number] =
        fileName.exec(name) ?? [];
      if (pool === undefined) continue;
      const { size, mtimeMs } = await stat(join(this.#directory, name));
      const times = { keptSince_ms: Number(keptSince), first_ms: Number(first), last_ms: Math.round(mtimeMs) };
      const origin = { pool: pool as LogPool, serviceID, stackKey, taskID, slot };
      this.#segments.set(name, { name, bytes: size, ...origin, ...times });
      this.#lastNumber = Math.max(this.#lastNumber, Number(number));
    }
  }

  async #delete(segments: readonly LogSegment[]): Promise<void> {
    for (const { name } of segments) {
      await rm(join(this.#directory, name), { force: true });
      this.#segments.delete(name);
    }
  }
}

const encodeMessage = ({ stream, timestamp, details, line }: LogMessage) =>
  encodeLogFrame(stream, Buffer.concat([Buffer.from(`${timestamp} ${details} `), line]));
