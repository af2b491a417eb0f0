/** A source of time; simulations pass one that they advance themselves. */
export interface Clock {
  /** Wall time, milliseconds since 1970. May jump. */
  now(): number;
  /** Milliseconds that never go back, for timeouts and durations. A daemon's do not count the time in which it was stalled (StallTolerantClock). */
  monotonic(): number;
  /** Calls back once after `delay_ms`; the returned function cancels it. Does not keep the process alive. */
  after(delay_ms: number, call: () => void): () => void;
}

export const systemClock: Clock = {
  now: () => Date.now(),
  monotonic: () => performance.now(),
  after(delay_ms, call) {
    const timer = setTimeout(call, Math.min(delay_ms, 2 ** 31 - 1)); // the longest that Node's timers take
    timer.unref();
    return () => clearTimeout(timer);
  },
};

/** Formatting is slow, and a batch of tasks asks for the same millisecond many times. */
let formatted = { time_ms: Number.NaN, text: '' };

/** Wall time as the API writes it. */
export function timestamp(clock: Clock): string {
  const time_ms = clock.now();
  if (time_ms !== formatted.time_ms) formatted = { time_ms, text: new Date(time_ms).toISOString() };
  return formatted.text;
}
