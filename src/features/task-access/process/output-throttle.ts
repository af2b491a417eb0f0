import type { Duplex, Writable } from 'node:stream';
import { type Connect, getJSON } from '../../../api/engine/engine-request.js';
import type { Clock } from '../../../model/async/clock.js';
import { pause } from '../../../model/async/pause.js';

/** Output that may wait for a slow client before the process has to wait, too. */
const backlog_bytes = 1024 * 1024;
/** More than the buffers between a process and this daemon must lose for the engine to read on. */
const readAhead_bytes = 8 * 1024 * 1024;
const backlog_bytes_max = 32 * 1024 * 1024;
/** Between two checks, and for each. Both together must stay well below the engine's two seconds. */
const check_ms = 400;

/**
 * Back-pressure from a client to a process. Engines wait only two seconds for the output of a process that has ended; then they may drop the rest
 * silently, or stall the container's other execs. So while a client is behind, this checks whether the process has ended, and then reads the rest into memory.
 */
export class OutputThrottle {
  mayHaveLostOutput = false;
  #limit_bytes = backlog_bytes;
  #wasPaused = false;
  readonly #stopped = new AbortController();

  constructor(
    private readonly clock: Clock,
    private readonly source: { connect: Connect; path: string; stream: Duplex },
    private readonly client: Writable,
  ) {
    client.on('drain', this.adjust);
    void this.#watch();
  }

  /** To be called after each write to the client. */
  readonly adjust = (): void => {
    const isBehind = this.client.writableLength >= this.#limit_bytes;
    this.#wasPaused ||= isBehind;
    if (isBehind) this.source.stream.pause();
    else this.source.stream.resume();
  };

  stop(): void {
    this.#stopped.abort();
    this.client.off('drain', this.adjust);
  }

  async #watch(): Promise<void> {
    const { signal } = this.#stopped;
    for (;;) {
      await pause(this.clock, check_ms, signal);
      if (signal.aborted) return;
      if (!this.#wasPaused) continue;
      const isRunning = await this.#isRunning().catch(() => undefined);
      if (signal.aborted) return;
      const wanted_bytes = isRunning ? backlog_bytes : this.client.writableLength + readAhead_bytes;
      this.#limit_bytes = Math.min(wanted_bytes, backlog_bytes_max);
      this.#wasPaused = false;
      this.adjust();
      if (isRunning === false && this.#wasPaused) this.mayHaveLostOutput = true;
    }
  }

  /** Throws without a quick response: newer engines give none during those two seconds. */
  async #isRunning(): Promise<boolean> {
    const connection = await this.source.connect();
    const { body } = await getJSON(async () => connection, `${this.source.path}/json`, check_ms);
    const { State, Running = State?.Running } = body as { Running?: boolean; State?: { Running?: boolean } };
    return Running === true;
  }
}
