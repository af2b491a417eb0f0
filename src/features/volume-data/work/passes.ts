import type { PassProgress, Transfer } from '../machine/volume-machine.js';
import type { WorkContext } from './work-context.js';

/** A pause that another pass would not shorten noticeably. */
const shortPass_ms = 300;
/** A pass that takes more than this share of the one before it ends the series. */
const gainingShare_max = 0.7;
const passesInSeries_max = 8;

/** Makes the passes of a transfer, and reports them. Times are in milliseconds. */
export class Passes {
  #count = 0;
  #sent_bytes = 0;

  constructor(
    private readonly context: Pick<WorkContext, 'clock' | 'report' | 'signal' | 'work'>,
    private readonly transfer: Transfer,
  ) {}

  /** Passes until another would not be much shorter. Resolves with the time of the last. */
  async untilSettled(): Promise<number> {
    let took_ms = await this.make();
    for (let count = 1; count < passesInSeries_max && took_ms > shortPass_ms; count++) {
      const before_ms = took_ms;
      took_ms = await this.make();
      if (took_ms > before_ms * gainingShare_max) break;
    }
    return took_ms;
  }

  /** Resolves with its time, which includes the commit. */
  async make({ isLast = false, commits = false } = {}): Promise<number> {
    const { clock, report, signal, work } = this.context;
    const onProgress = (progress: PassProgress) =>
      report({
        DoneBytes: progress.done_bytes,
        TotalBytes: progress.total_bytes,
        SentBytes: this.#sent_bytes + progress.sent_bytes,
      });
    signal.throwIfAborted();
    const began_ms = clock.monotonic();
    report({ State: 'working', Pass: ++this.#count, DoneBytes: 0 });
    const result = await this.transfer.pass({ isLast, rate: work.Rate, onProgress });
    if (commits) await this.transfer.commit();
    onProgress(result);
    this.#sent_bytes += result.sent_bytes;
    const PassMilliseconds = Math.round(clock.monotonic() - began_ms);
    report({ PassMilliseconds });
    return PassMilliseconds;
  }
}
