import { useEffect, useState } from 'preact/hooks';
import { sleepUnlessAborted } from './json-lines.js';
import { whileShown } from './page-visibility.js';

const busy_ms = 1_000;

export interface Polled<T> {
  /** Undefined until the first answer. */
  answer?: T;
  /** Why it is outdated; '' if it is not. */
  failure: string;
}

/** Asks again and again while the page is shown, more often while `isBusy`, and at once when one of `inputs` changes. */
export function usePolled<T>(
  ask: (signal: AbortSignal) => Promise<T>,
  isBusy: (answer: T) => boolean,
  inputs: readonly unknown[],
  idle_ms = 5_000,
): Polled<T> {
  const [state, setState] = useState<Polled<T>>({ failure: '' });
  useEffect(() => {
    const closed = new AbortController();
    void whileShown(closed.signal, async (signal) => {
      while (!signal.aborted) {
        let delay_ms = idle_ms;
        try {
          const answer = await ask(signal);
          setState({ answer, failure: '' });
          if (isBusy(answer)) delay_ms = busy_ms;
        } catch (error) {
          if (signal.aborted) return;
          setState((last) => ({ ...last, failure: (error as Error).message }));
        }
        await sleepUnlessAborted(delay_ms, signal);
      }
    });
    return () => closed.abort();
  }, inputs);
  return state;
}
