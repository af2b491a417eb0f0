import { addAbortSignal, Readable } from 'node:stream';
import type { Clock } from '../../model/async/clock.js';
import { SerialQueue } from '../../model/async/serial-queue.js';
import { stdoutStream } from '../../model/encoding/log-frames.js';
import type { LogBatches, LogMessage } from '../../model/encoding/log-parser.js';
import { ShoalError } from '../../model/errors.js';
import { escapeFirst, tryParseJSON } from '../../model/text.js';
import type { AccessLogSource } from '../../model/types.js';
import { archivedSizeOf, type LogArchive, logSegment_bytes } from './log-archive.js';
import type { LogSearch } from './log-search.js';
import { searchArchive } from './search-archive.js';

/** Lines compress better together. A daemon that is killed loses this much. */
const flushDelay_ms = 5_000;
/** A segment expires as a whole. */
const segmentSpan_ms = 3_600_000;
/** A minute of the proxy's reports. */
const unreadBatches_max = 240;
/** In place of a service ID, for the counts of dropped lines, which concern every reader. */
const everyService = 'all';

type AccessMessage = LogMessage & { serviceID: string };

/** Stores the lines of this node's HTTP proxy in the archive, by service. */
export class AccessLog {
  #unwritten = new Map<string, LogMessage[]>();
  readonly #openSegments = new Map<string, { name: string | undefined; bytes: number; keptSince_ms: number }>();
  readonly #followers = new Set<(messages: readonly AccessMessage[]) => void>();
  readonly #queue = new SerialQueue();
  #cancelFlush: (() => void) | undefined;
  #last = { time_ms: 0, count: 0 };

  constructor(
    private readonly archive: LogArchive,
    private readonly clock: Clock,
  ) {}

  /** Each line is a JSON object with `time`, and `service_id` or `dropped` where they apply. */
  add(lines: readonly string[]): void {
    const messages = lines.flatMap((line) => this.#parse(line) ?? []);
    if (messages.length === 0) return;
    for (const message of messages) this.#unwritten.getOrInsert(message.serviceID, []).push(message);
    for (const follower of this.#followers) follower(messages);
    this.#cancelFlush ??= this.clock.after(flushDelay_ms, () => void this.flush());
  }

  flush(): Promise<void> {
    this.#cancelFlush?.();
    this.#cancelFlush = undefined;
    const unwritten = this.#unwritten;
    this.#unwritten = new Map();
    return this.#queue.run(async () => {
      const now_ms = this.clock.now();
      for (const [serviceID, { bytes, keptSince_ms }] of this.#openSegments)
        if (bytes >= logSegment_bytes || now_ms - keptSince_ms > segmentSpan_ms) this.#openSegments.delete(serviceID);
      for (const [serviceID, messages] of unwritten) {
        const open = this.#openSegments.getOrInsertComputed(serviceID, () => ({
          name: '',
          bytes: 0,
          keptSince_ms: now_ms,
        }));
        const origin = { pool: 'access', serviceID, taskID: '', slot: '', keptSince_ms: open.keptSince_ms } as const;
        open.name = await this.archive.write(origin, messages, open.name);
        for (const message of messages) open.bytes += archivedSizeOf(message);
      }
      await this.archive.trim();
    });
  }

  async *read({ IsAll, ServiceIDs }: AccessLogSource, search: LogSearch): LogBatches {
    const wanted = new Set([...ServiceIDs, everyService]);
    const includes = ({ serviceID }: { serviceID: string }) => IsAll || wanted.has(serviceID);
    const live = new Readable({ objectMode: true, highWaterMark: unreadBatches_max, read() {} });
    addAbortSignal(search.signal, live).on('error', () => {}); // the loop below throws it
    const follower = (messages: readonly AccessMessage[]) => {
      if (live.destroyed || live.push(messages.filter(includes))) return;
      live.destroy(new ShoalError('overloaded', 'the client reads too slowly'));
    };
    // All in one tick, so that each line is either in the listed segments or followed.
    if (search.selection.Follow) this.#followers.add(follower);
    void this.flush();
    const segments = this.#queue.run(() => this.archive.list((one) => one.pool === 'access' && includes(one)));
    try {
      yield* searchArchive(this.archive, await segments, search);
      if (search.selection.Follow) for await (const batch of live) yield await search.filter(batch);
    } finally {
      this.#followers.delete(follower);
    }
  }

  /** The proxy faces the public, so its lines are checked. Clients choose much of their text, which must not control a terminal. */
  #parse(line: string): AccessMessage | undefined {
    const fields = (tryParseJSON(line) ?? {}) as Record<string, unknown>;
    const { time, service_id: id, dropped } = fields;
    const time_ms = typeof time === 'string' && /^2\d{3}-/.test(time) ? Date.parse(time) : Number.NaN;
    if (Number.isNaN(time_ms)) return undefined;
    // Unique timestamps let a reader resume after a lost connection.
    this.#last = { time_ms, count: time_ms === this.#last.time_ms ? (this.#last.count + 1) % 1e6 : 0 };
    const text = JSON.stringify(withoutCredentials(fields)).replace(/\p{Cc}/gu, escapeFirst);
    const serviceID = typeof id === 'string' && /^\w{1,64}$/.test(id) ? id : '';
    return {
      serviceID: dropped ? everyService : serviceID,
      stream: stdoutStream,
      timestamp: new Date(time_ms).toISOString().replace('Z', `${String(this.#last.count).padStart(6, '0')}Z`),
      details: '',
      line: Buffer.from(`${text}\n`),
    };
  }
}

/** The proxy has left out the query. A URL can also have secrets in `user:password@`, in parameters such as `;jsessionid=`, and in a fragment. */
function withoutCredentials(fields: Record<string, unknown>): Record<string, unknown> {
  const { host, path } = fields;
  if (typeof host !== 'string' || typeof path !== 'string') return fields;
  return { ...fields, host: host.replace(/^.*@/, ''), path: maskTokens(path.replace(/^[^/].*@|;[^/#]*|#.*/g, '')) };
}

/** Password reset links and webhooks have their secret in the path. Unlike the words of a title, random text mixes letters with digits, or both cases. */
const maskTokens = (path: string): string =>
  path.replace(/[\w-]{16,}/g, (run) => (/\d[a-zA-Z]|[a-zA-Z]\d|[a-z][A-Z]/.test(run) ? `${run.slice(0, 4)}***` : run));
