import { maskOutput } from '../../../model/access/mask-output.js';
import { SerialQueue } from '../../../model/async/serial-queue.js';
import { messageOf } from '../../../model/errors.js';
import { appendToRunLog, lastLinesWithin, omittedLines } from '../run-logs.js';
import { type GitContext, storeGitChanges } from './leader-context.js';

/** Together they limit what a noisy build adds to Raft's log. */
const interval_ms = 1_000;
const partLength_max = 32 * 1024;

/** Stores the log of a run as it is written. */
export class RunLogWriter {
  readonly #writes = new SerialQueue();
  #pending = '';
  #hasOmitted = false;
  #cancelFlush: (() => void) | undefined;

  constructor(
    private readonly context: GitContext,
    private readonly run: { stack: string; number: number },
    private readonly secrets: readonly string[],
  ) {}

  /** Takes whole lines. */
  add(lines: string): void {
    const text = this.#pending + lines;
    this.#pending = lastLinesWithin(text, partLength_max);
    this.#hasOmitted ||= this.#pending !== text;
    this.#cancelFlush ??= this.context.clock.after(interval_ms, () => void this.flush());
  }

  /** Never rejects: a run goes on without its log. */
  flush(): Promise<void> {
    const { context, run } = this;
    this.#cancelFlush?.();
    this.#cancelFlush = undefined;
    return this.#writes.run(async () => {
      const text = (this.#hasOmitted ? omittedLines : '') + maskOutput(this.#pending, this.secrets);
      [this.#pending, this.#hasOmitted] = ['', false];
      if (text === '') return;
      await storeGitChanges(context, appendToRunLog(context.manager.view, run.stack, run.number, text)).catch((error) =>
        context.log.debug('a part of the log of a git run was not stored', { ...run, error: messageOf(error) }),
      );
    });
  }
}
