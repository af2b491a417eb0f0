import type { Clock } from '../../model/async/clock.js';
import { errorStream, stderrStream } from '../../model/encoding/log-frames.js';
import type { LogMessage } from '../../model/encoding/log-parser.js';
import type { LogSelection } from '../../model/types.js';
import { PatternThread } from './pattern-thread.js';

/** Shared, so that all searches together take at most one core. */
const thread = new PatternThread();
/** Later years have five digits, and would not sort as text. */
const lastSecond = Date.UTC(9999, 0) / 1000;

export const wholeLog: LogSelection = {
  Stdout: true,
  Stderr: true,
  Details: true,
  Follow: false,
  Since: '0',
  Until: '0',
  Tail: 'all',
  Patterns: [],
};

/** A message's timestamp as a value for `Since`. */
export const unixTimeOf = (timestamp: string): string =>
  `${Math.floor(Date.parse(timestamp) / 1000)}${timestamp.slice(19, -1)}`;

function logTimestamp(unixTime: string): string {
  const [seconds, fraction = ''] = unixTime.split('.');
  const date = new Date(Math.min(Number(seconds), lastSecond) * 1000);
  return `${date.toISOString().slice(0, 20)}${fraction.padEnd(9, '0')}Z`;
}

/** The filters of one request, except for `Tail`. `signal` ends the request. */
export class LogSearch {
  readonly #since: string;
  readonly #until: string;

  constructor(
    readonly selection: LogSelection,
    private readonly clock: Clock,
    readonly signal: AbortSignal,
  ) {
    this.#since = logTimestamp(selection.Since);
    this.#until = logTimestamp(Number(selection.Until) ? selection.Until : String(lastSecond));
  }

  overlaps({ first_ms, last_ms }: { first_ms: number; last_ms: number }): boolean {
    return last_ms >= Date.parse(this.#since) && first_ms <= Date.parse(this.#until);
  }

  /** The engine's own errors always pass. Throws as `PatternThread` does. */
  async filter(messages: readonly LogMessage[]): Promise<LogMessage[]> {
    this.signal.throwIfAborted();
    const { Stdout, Stderr, Patterns } = this.selection;
    const candidates = messages.filter(
      ({ stream, timestamp }) =>
        stream === errorStream ||
        ((stream === stderrStream ? Stderr : Stdout) && timestamp >= this.#since && timestamp <= this.#until),
    );
    if (Patterns.length === 0 || candidates.length === 0) return candidates;
    const lines = candidates.map(({ line }) => line.toString('utf8').replace(/\r?\n$/, ''));
    const matches = await thread.match(Patterns, lines, this.clock, this.signal);
    return candidates.filter(({ stream }, at) => matches[at] || stream === errorStream);
  }
}
