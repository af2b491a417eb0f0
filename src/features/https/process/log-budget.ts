import type { Clock } from '../../../model/async/clock.js';
import { line_characters_max } from '../proxy/access-line.js';
import type { LogLines } from './control-messages.js';

/** Below what journald takes from a unit (10,000 lines in 30 s) before it drops the daemon's own messages too. */
const budgets = { access: { perSecond: 200, burst: 1000 }, messages: { perSecond: 1, burst: 20 } };
const batch_ms = 250;

/** Collects lines for the daemon's log. Clients decide how many there are, so their rate, length and number are limited. */
export class LogBudget {
  #lines: Omit<LogLines, 'destinations'> = { access: [], messages: [], dropped: 0 };
  destinations: LogLines['destinations'] = { daemonLog: false, archive: false };
  /** When each budget is full again. */
  readonly #fullAt_ms = { access: Number.NEGATIVE_INFINITY, messages: Number.NEGATIVE_INFINITY };
  #isScheduled = false;

  /** `onDue` is called soon after a line is added, and again until the lines are taken. */
  constructor(
    private readonly clock: Clock,
    private readonly onDue = () => {},
  ) {}

  add(kind: keyof typeof budgets, line: string | (() => string)): void {
    this.#schedule();
    const { perSecond, burst } = budgets[kind];
    const now_ms = this.clock.monotonic();
    const owed_ms = Math.max(0, this.#fullAt_ms[kind] - now_ms) + 1000 / perSecond;
    if (owed_ms > (burst * 1000) / perSecond || this.#lines[kind].length >= burst) {
      this.#lines.dropped += 1;
      return;
    }
    this.#fullAt_ms[kind] = now_ms + owed_ms;
    this.#lines[kind].push((typeof line === 'string' ? line : line()).slice(0, line_characters_max));
  }

  /** Undefined if there is nothing to tell. */
  take(): LogLines | undefined {
    const lines = this.#lines;
    if (this.#isEmpty) return undefined;
    this.#lines = { access: [], messages: [], dropped: 0 };
    return { ...lines, destinations: this.destinations };
  }

  get #isEmpty(): boolean {
    const { access, messages, dropped } = this.#lines;
    return access.length + messages.length + dropped === 0;
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.clock.after(batch_ms, () => {
      this.#isScheduled = false;
      this.onDue();
      if (!this.#isEmpty) this.#schedule();
    });
  }
}
