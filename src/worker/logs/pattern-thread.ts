import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import type { Clock } from '../../model/async/clock.js';
import { SerialQueue } from '../../model/async/serial-queue.js';
import { withTimeLimit } from '../../model/async/time-limit.js';
import { messageOf, ShoalError } from '../../model/errors.js';

const patternLength_max = 1_000;
/** For at most a megabyte of text, which an ordinary pattern searches in milliseconds. */
export const matchTimeout_ms = 5_000;
const idleTimeout_ms = 10_000;

/** Throws `invalid-argument`. A leading `(?i)` ignores case, as in Go and PCRE. */
export function parseLogPattern(text: string): RegExp {
  try {
    if (text.length > patternLength_max) throw new Error(`it has more than ${patternLength_max} characters`);
    return text.startsWith('(?i)') ? new RegExp(text.slice(4), 'i') : new RegExp(text);
  } catch (error) {
    const advice = 'To match a character such as ( or [ literally, put a backslash before it';
    throw new ShoalError('invalid-argument', `grep: ${messageOf(error)}. ${advice}`);
  }
}

const program = `
  const { parentPort } = require('node:worker_threads');
  parentPort.on('message', ({ patterns, lines }) =>
    parentPort.postMessage(lines.map((line) => patterns.every((pattern) => pattern.test(line)))));`;

/** Runs users' regular expressions outside the event loop, because one that backtracks may never end. The thread exists only during searches. */
export class PatternThread {
  readonly #queue = new SerialQueue();
  #worker: Worker | undefined;
  #idleTimer: NodeJS.Timeout | undefined;

  /** Whether each line matches all patterns. Throws `invalid-argument` if that takes too long. */
  match(texts: readonly string[], lines: readonly string[], clock: Clock, signal: AbortSignal): Promise<boolean[]> {
    return this.#queue.run(async () => {
      signal.throwIfAborted();
      const patterns = texts.map(parseLogPattern);
      clearTimeout(this.#idleTimer);
      const worker = this.#worker ?? (await this.#start());
      worker.postMessage({ patterns, lines });
      try {
        const [matches] = await withTimeLimit(clock, matchTimeout_ms, once(worker, 'message'));
        this.#idleTimer = setTimeout(() => this.#end(), idleTimeout_ms).unref();
        return matches;
      } catch (cause) {
        this.#end();
        const message = 'grep: the pattern takes too long. Avoid a leading .* and nested repetition such as (a+)+';
        throw new ShoalError('invalid-argument', message, { cause });
      }
    });
  }

  async #start(): Promise<Worker> {
    const worker = new Worker(program, { eval: true, execArgv: [] });
    await once(worker, 'online');
    worker.unref();
    this.#worker = worker;
    return worker;
  }

  #end(): void {
    void this.#worker?.terminate();
    this.#worker = undefined;
  }
}
