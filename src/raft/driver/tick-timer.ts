import type { Clock } from '../../model/async/clock.js';

/** A process that was stopped counts no more than these: its leader was not silent for that time. */
const ticksAtOnce_max = 5;

export interface TickTimerOptions {
  clock: Clock;
  tick_ms: number;
  /** The number of ticks until one may have an effect; at least 1. */
  ticksUntilDue(): number;
  onTicks(count: number): void;
  /** Called before ticks that come more than one tick late: more time has passed than they count. */
  onLate?(): void;
}

/** Counts the ticks of a member. It sleeps over those without an effect, since an idle process costs what wakes it. */
export class TickTimer {
  private cancel = () => {};
  /** The time of the last tick that was counted, and the number of those that the timer waits for. */
  private counted_ms = 0;
  private awaited = 0;
  private isStopped = false;

  constructor(private readonly options: TickTimerOptions) {}

  start(): void {
    this.counted_ms = this.options.clock.monotonic();
    this.wait(this.nextTicks());
  }

  stop(): void {
    this.isStopped = true;
    this.cancel();
  }

  /** Counts the ticks that have passed. To be called before what depends on them, such as a message that ends the silence of a leader. */
  catchUp(): void {
    const { clock, tick_ms, onTicks } = this.options;
    const passed = Math.min(this.awaited - 1, Math.floor((clock.monotonic() - this.counted_ms) / tick_ms));
    if (passed < 1 || this.isStopped) return;
    this.counted_ms += passed * tick_ms;
    this.awaited -= passed;
    onTicks(passed);
  }

  /** To be called when a tick may have become due earlier. */
  update(): void {
    if (this.isStopped || this.awaited <= 1 || this.nextTicks() >= this.awaited) return;
    this.catchUp();
    const ticks = this.nextTicks();
    if (ticks >= this.awaited) return;
    this.cancel();
    this.wait(ticks);
  }

  private nextTicks(): number {
    return Math.min(ticksAtOnce_max, this.options.ticksUntilDue());
  }

  private wait(ticks: number): void {
    const { clock, tick_ms, onTicks, onLate } = this.options;
    this.awaited = ticks;
    const passed_ms = Math.min(tick_ms, Math.round(clock.monotonic() - this.counted_ms));
    this.cancel = clock.after(ticks * tick_ms - passed_ms, () => {
      const { awaited } = this;
      if (clock.monotonic() - this.counted_ms > (awaited + 1) * tick_ms) onLate?.();
      this.counted_ms = clock.monotonic();
      this.awaited = 0;
      onTicks(awaited);
      if (!this.isStopped) this.wait(this.nextTicks());
    });
  }
}
