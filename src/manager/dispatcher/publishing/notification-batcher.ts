import type { Clock } from '../../../model/async/clock.js';

/**
 * A message to a node and its answer cost a manager 0.1 to 0.2 ms. After each batch the next one is delayed by this much for every message
 * sent; small batches cause no delay.
 */
const perMessage_ms = 0.5;
/** At least, after a large batch that left others waiting: their messages then carry more tasks each. */
const backlogPause_ms = 200;
const unbatchedMessages_max = 50;

/** A node goes through all of its tables for each change of routes. For the pause after it, that counts as so many messages: 250 ms at most. */
export function weightOfTables(entries: number): number {
  return Math.min(Math.floor(entries / 10), 500);
}

/** Combines notifications: all of one turn of the event loop, and in large clusters those of a longer moment. */
export class NotificationBatcher {
  private isScheduled = false;
  private next_ms = Number.NEGATIVE_INFINITY;
  private cancel = () => {};
  private stopped = false;

  /** `notify` returns how many messages it sent. It is called again while it `hasBacklog`. */
  constructor(
    private readonly clock: Clock,
    private readonly notify: () => number,
    private readonly hasBacklog = () => false,
  ) {}

  /** Calls `notify` soon. */
  schedule(): void {
    if (this.isScheduled || this.stopped) return;
    this.isScheduled = true;
    const wait_ms = this.next_ms - this.clock.monotonic();
    if (wait_ms > 0) this.cancel = this.clock.after(wait_ms, () => this.notifyNow());
    else setImmediate(() => this.notifyNow());
  }

  stop(): void {
    this.stopped = true;
    this.cancel();
  }

  private notifyNow(): void {
    this.isScheduled = false;
    if (this.stopped) return;
    const sent = this.notify();
    const pause_ms = Math.max(sent * perMessage_ms, this.hasBacklog() ? backlogPause_ms : 0);
    if (sent > unbatchedMessages_max) this.next_ms = this.clock.monotonic() + pause_ms;
    if (this.hasBacklog()) this.schedule();
  }
}
