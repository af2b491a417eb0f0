import type { Clock } from './clock.js';

const tick_ms = 500;
const countedGap_ms_max = 650; // ordinary lateness of a busy event loop still counts in full
/** Timers may be late by this part of their delay, so that several wake the process once. */
const slack = 1 / 8;
/** Others are late by this part, so that those that repeat come to a tick soon. */
const approach = 1 / 50;
/** Timers may be early by this much: one that repeats starts again a little after a tick. */
const early_ms_max = 25;
/** A tick may be late by this much, and what it starts still counts from when it was due. On a busy machine timers would leave the ticks otherwise. */
const lateTick_ms_max = 125;

/**
 * A clock whose monotonic time leaves out the time in which this process did not run. A process that was stopped, suspended or starved of CPU
 * has received nothing, and must not conclude that others were silent. So `monotonic` grows by at most `countedGap_ms_max` over any stall.
 * `now` is that of the underlying clock. Timers of about `tick_ms` and longer fire together with a tick if one is near, up to `early_ms_max` before their
 * time: those that repeat soon do so always. An idle daemon wakes up less often then, which is most of what it costs.
 */
export class StallTolerantClock implements Clock {
  private running_ms = 0;
  private lastRead_ms: number;
  /** The number of the next tick: tick N comes at N * `tick_ms` of the underlying clock. */
  private nextTick = 0;
  /** While a tick is handled: when it was due. */
  private tickDue_ms: number | undefined;
  /** What is called with a tick, by its number. */
  private readonly calls = new Map<number, Set<() => void>>();

  /** Reads the underlying clock every `tick_ms`, for as long as the process lives. */
  constructor(private readonly clock: Clock) {
    this.lastRead_ms = clock.monotonic();
    this.scheduleTick();
  }

  now(): number {
    return this.clock.now();
  }

  monotonic(): number {
    const now_ms = this.clock.monotonic();
    this.running_ms += Math.min(now_ms - this.lastRead_ms, countedGap_ms_max);
    this.lastRead_ms = now_ms;
    return this.running_ms;
  }

  after(delay_ms: number, call: () => void): () => void {
    if (delay_ms < tick_ms - early_ms_max) return this.clock.after(delay_ms, call);
    const now_ms = this.clock.monotonic();
    const earliest_ms = Math.min(now_ms - early_ms_max, this.tickDue_ms ?? now_ms) + delay_ms;
    const tick = Math.max(this.nextTick, Math.ceil(earliest_ms / tick_ms));
    if (tick * tick_ms - now_ms > delay_ms * (1 + slack)) return this.clock.after(delay_ms * (1 + approach), call);
    return this.callWithTick(tick, call);
  }

  private callWithTick(tick: number, call: () => void): () => void {
    const entry = () => call(); // the same function may be waiting twice
    const calls = this.calls.getOrInsertComputed(tick, () => new Set()).add(entry);
    return () => calls.delete(entry);
  }

  private scheduleTick(): void {
    const now_ms = this.clock.monotonic();
    this.nextTick = Math.max(this.nextTick, Math.floor(now_ms / tick_ms)) + 1;
    this.clock.after(Math.ceil(this.nextTick * tick_ms - now_ms), () => {
      const woken_ms = this.clock.monotonic();
      const last = Math.max(this.nextTick, Math.floor(woken_ms / tick_ms)); // several after a stall
      this.monotonic();
      this.scheduleTick();
      if (woken_ms - last * tick_ms <= lateTick_ms_max) this.tickDue_ms = last * tick_ms;
      this.runCalls(last);
      this.tickDue_ms = undefined;
    });
  }

  /** Runs what waits for ticks up to `last`, in their order. */
  private runCalls(last: number): void {
    const due = [...this.calls.keys()].filter((tick) => tick <= last).sort((a, b) => a - b);
    for (const tick of due) {
      const calls = this.calls.get(tick)!;
      this.calls.delete(tick);
      for (const call of calls) {
        try {
          call();
        } catch (error) {
          // Uncaught, as if it had a timer of its own: the others must be called nevertheless.
          queueMicrotask(() => {
            throw error;
          });
        }
      }
    }
  }
}

const timerRounding_ms = 1; // Node's timers are rounded: one may fire this much before its time

/**
 * Calls back once `delay_ms` of the clock's monotonic time have passed; the returned function cancels it. For deadlines of answers from others: after a
 * stall a plain timer fires before the answer that has long arrived is read.
 */
export function startDeadline(clock: Clock, delay_ms: number, call: () => void): () => void {
  const end_ms = clock.monotonic() + delay_ms;
  let cancel = () => {};
  const wait = (left_ms: number) => {
    cancel = clock.after(left_ms, () => {
      const missing_ms = end_ms - clock.monotonic();
      if (missing_ms > timerRounding_ms) wait(missing_ms);
      else call();
    });
  };
  wait(delay_ms);
  return () => cancel();
}
