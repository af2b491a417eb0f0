import { heartbeat_ms } from '../../api/dashboard/live-data.js';
import { request } from './api.js';
import { whileShown } from './page-visibility.js';

/** A manager that is silent for so long has gone, though the connection may not know. */
const silence_ms_max = heartbeat_ms * 2.5;

/** Calls back with the lines of a stream as they arrive, anew each time the page is shown. Resolves or throws when it ends otherwise. */
export function receiveLines<T>(
  path: string,
  signal: AbortSignal,
  receive: (values: readonly T[]) => void,
): Promise<void> {
  return whileShown(signal, (shown) => receiveOnce(path, shown, receive));
}

async function receiveOnce<T>(
  path: string,
  signal: AbortSignal,
  receive: (values: readonly T[]) => void,
): Promise<void> {
  const ending = new AbortController();
  const end = () => ending.abort();
  signal.addEventListener('abort', end);
  const startTimer = () => setTimeout(end, silence_ms_max);
  let timer = startTimer();
  try {
    const response = await request('GET', path, { signal: ending.signal });
    const reader = response.body!.pipeThrough(new TextDecoderStream()).getReader();
    let rest = '';
    for (;;) {
      const { value, done } = await reader.read();
      if (done) return;
      clearTimeout(timer);
      timer = startTimer();
      const lines = (rest + value).split('\n');
      rest = lines.pop()!;
      receive(lines.filter((line) => line !== '').map((line) => JSON.parse(line) as T));
    }
  } finally {
    clearTimeout(timer);
    signal.removeEventListener('abort', end);
  }
}

/** Resolves after the time, or when `signal` is aborted. */
export function sleepUnlessAborted(delay_ms: number, signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    const timer = setTimeout(resolve, delay_ms);
    signal.addEventListener('abort', () => {
      clearTimeout(timer);
      resolve();
    });
  });
}
