import { setMaxListeners } from 'node:events';
import type { Clock } from '../../model/async/clock.js';
import { Limiter } from '../../model/async/limiter.js';
import { pause } from '../../model/async/pause.js';
import { waitForDrain } from '../../model/async/wait-for-drain.js';
import { encodeLogFrame, errorStream, noticeStream } from '../../model/encoding/log-frames.js';
import type { LogBatches, LogMessage } from '../../model/encoding/log-parser.js';
import { codeOf, messageOf } from '../../model/errors.js';
import type { LogSelection } from '../../model/types.js';
import { needsSearch } from '../../worker/logs/container-log.js';
import type { RequestContext } from '../http/request-context.js';
import { LogMerge } from './log-merge.js';

/** How long a message waits for older ones of other logs: while following hardly noticed, else until an engine hangs. A search is silent for longer. */
const mergeTimeouts_ms = { follow: 100, read: 5_000, search: 30_000 };
/**
 * Logs that are read at a time for one request: each holds a connection and up to 64 KB. The others follow as those end; where
 * that is never, because they are being followed, the newest tasks of so large a service are heard once an older one ends.
 */
const concurrentLogs_max = 500;
/** Delay before a followed log is requested again after its connection broke. */
const logRetry_ms = 1_000;

type FormatMessage = (message: LogMessage) => Buffer;

interface ResumableLog {
  read(selection: LogSelection): LogBatches;
  onFailure(reason: string): void;
  /** Whether more lines may come after a followed log has ended or broken off. */
  mayContinue(): boolean | Promise<boolean>;
}

/** Several logs as one response in Docker's format. `isRaw`: without frames. */
export class LogResponse {
  readonly #ended = new AbortController();
  /** Aborted when the logs are no longer wanted. */
  readonly signal = this.#ended.signal;
  readonly #merge: LogMerge<FormatMessage>;
  readonly #limiter = new Limiter(concurrentLogs_max);
  readonly #reading = new Set<Promise<void>>();
  readonly #failures = new Map<string, string>();
  #refusal = '';

  constructor(
    private readonly context: RequestContext,
    private readonly clock: Clock,
    private readonly selection: LogSelection,
    private readonly isRaw: boolean,
  ) {
    const kind = selection.Follow ? 'follow' : needsSearch(selection) ? 'search' : 'read';
    this.#merge = new LogMerge(clock, mergeTimeouts_ms[kind]);
    setMaxListeners(0, this.signal);
    if (context.closed.aborted) this.#stop();
    context.closed.addEventListener('abort', () => this.#stop());
    const format = context.minor >= 42 && !isRaw ? 'multiplexed' : 'raw';
    context.response.writeHead(200, { 'Content-Type': `application/vnd.docker.${format}-stream` });
    context.response.flushHeaders();
  }

  /** Resolves when the log has ended. `batches` must not throw. */
  add(batches: LogBatches, format: FormatMessage): Promise<void> {
    const read = this.#limiter.run(() => this.#merge.add(format, batches));
    this.#reading.add(read);
    return read.then(() => void this.#reading.delete(read));
  }

  /** When following, reads the log again after a lost connection, from the line after its last. Never throws. */
  async *readResuming(log: ResumableLog): LogBatches {
    let lastTimestamp = '';
    while (!this.signal.aborted) {
      const after = lastTimestamp;
      const resumed = after !== '' && { Tail: 'all', Since: String(Math.floor(Date.parse(after) / 1000)) };
      try {
        for await (const batch of log.read({ ...this.selection, ...resumed })) {
          const unseen = resumed ? batch.filter((one) => one.stream === errorStream || one.timestamp > after) : batch;
          lastTimestamp = unseen.findLast((one) => one.stream !== errorStream)?.timestamp || lastTimestamp;
          yield unseen;
        }
      } catch (thrown) {
        const reason = this.explain(thrown);
        if (reason !== undefined) log.onFailure(reason);
      }
      if (!this.selection.Follow || !(await log.mayContinue())) return;
      await pause(this.clock, logRetry_ms, this.signal);
    }
  }

  /** The response ends with the logs that were added so far. */
  close(): void {
    void Promise.all(this.#reading).then(() => this.#merge.close());
  }

  /** Why a log has broken off; undefined if the whole response ends, as it does when a node refuses the pattern. */
  explain(thrown: unknown): string | undefined {
    if (codeOf(thrown) === 'invalid-argument') {
      this.#refusal = `${messageOf(thrown)}\n`;
      this.#stop();
    }
    return this.signal.aborted ? undefined : messageOf(thrown);
  }

  /** Reported at the end, because clients exit at an error. */
  recordFailure(node: string, reason: string): void {
    this.#failures.set(node, reason);
  }

  /** Only Shoal's clients understand it. */
  warn(text: string): void {
    this.context.response.write(encodeLogFrame(noticeStream, Buffer.from(`warning: ${text}\n`)));
  }

  async send(): Promise<void> {
    const { response } = this.context;
    try {
      for await (const { source: format, message } of this.#merge) {
        const payload = format(message);
        const hasRoom = response.write(this.isRaw ? payload : encodeLogFrame(message.stream, payload));
        if (!hasRoom) await waitForDrain(response);
        if (response.destroyed) return;
      }
      const error = this.#refusal || incompleteWarning(this.#failures);
      if (!this.isRaw && error) response.write(encodeLogFrame(errorStream, Buffer.from(error)));
      response.end();
    } finally {
      this.#stop();
    }
  }

  #stop(): void {
    this.#ended.abort();
    this.#merge.close();
  }
}

function incompleteWarning(failures: ReadonlyMap<string, string>): string {
  if (failures.size === 0) return '';
  const reasons = [...failures].map(([node, reason]) => `node ${node}: ${reason}`);
  return `warning: incomplete log stream. some logs could not be retrieved for the following reasons: ${reasons.join('; ')}\n`;
}
