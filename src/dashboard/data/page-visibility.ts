/**
 * Keeps a stream open only while the page is shown, since a browser opens six connections to one address for all of its tabs. `connect` is called
 * again each time the page is shown, with a signal that ends the stream. Settles as `connect` does when the stream ends for another reason; resolves
 * without a stream once `signal` is aborted while the page is hidden.
 */
export async function whileShown(signal: AbortSignal, connect: (signal: AbortSignal) => Promise<void>): Promise<void> {
  while (await isShown(signal)) {
    const ending = new AbortController();
    const end = () => {
      if (document.hidden || signal.aborted) ending.abort();
    };
    document.addEventListener('visibilitychange', end);
    signal.addEventListener('abort', end);
    try {
      await connect(ending.signal);
      if (signal.aborted || !ending.signal.aborted) return;
    } catch (error) {
      if (signal.aborted || !ending.signal.aborted) throw error;
    } finally {
      document.removeEventListener('visibilitychange', end);
      signal.removeEventListener('abort', end);
    }
  }
}

/** Resolves with true once the page is shown, or with false once `signal` is aborted. */
function isShown(signal: AbortSignal): Promise<boolean> {
  return new Promise((resolve) => {
    const check = () => {
      if (document.hidden && !signal.aborted) return;
      document.removeEventListener('visibilitychange', check);
      signal.removeEventListener('abort', check);
      resolve(!signal.aborted);
    };
    document.addEventListener('visibilitychange', check);
    signal.addEventListener('abort', check);
    check();
  });
}
