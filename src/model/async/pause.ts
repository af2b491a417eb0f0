import type { Clock } from './clock.js';

/** Resolves after `delay_ms`, or as soon as `signal` is aborted. */
export function pause(clock: Clock, delay_ms: number, signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    const end = () => {
      cancel();
      signal.removeEventListener('abort', end);
      resolve();
    };
    const cancel = clock.after(delay_ms, end);
    signal.addEventListener('abort', end);
    if (signal.aborted) end();
  });
}

/** Resolves after `limit_ms` (undefined: no limit), or once the function that `onStart` is given is called. */
export function waitAtMost(
  clock: Clock,
  limit_ms: number | undefined,
  onStart: (end: () => void) => void,
): Promise<void> {
  return new Promise((resolve) => {
    const cancel = limit_ms === undefined ? undefined : clock.after(limit_ms, resolve);
    onStart(() => {
      cancel?.();
      resolve();
    });
  });
}
