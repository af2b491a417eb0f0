import type { Clock } from './clock.js';

const interval_ms = 50;

/** Waits until `isDone`, for `limit_ms` at most. Resolves with whether it is; throws what it throws. */
export async function poll(clock: Clock, limit_ms: number, isDone: () => boolean): Promise<boolean> {
  const end_ms = clock.monotonic() + limit_ms;
  while (!isDone()) {
    if (clock.monotonic() >= end_ms) return false;
    await new Promise<void>((resolve) => clock.after(interval_ms, resolve));
  }
  return true;
}
