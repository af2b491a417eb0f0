import type { CommandContext } from './context.js';

/** While `work` runs, Ctrl-C aborts its signal instead of ending the process. */
export async function interruptible<T>(
  context: Pick<CommandContext, 'onInterrupt'>,
  work: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const interrupt = new AbortController();
  const stopListening = context.onInterrupt(() => interrupt.abort());
  try {
    return await work(interrupt.signal);
  } finally {
    stopListening();
  }
}
