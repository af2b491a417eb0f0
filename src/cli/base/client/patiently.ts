import type { CommandContext } from '../context.js';
import { CliError, leavesOutcomeOpen } from '../errors.js';

/** Enough for an election, and for a restart of the daemon. */
const patience_ms = 60_000;
const pause_ms = 500;

/** Repeats a request about an operation that is under way while there is no leader, or no answer. Undefined once `signal` is aborted meanwhile. */
export async function patiently<T>(
  context: CommandContext,
  request: () => Promise<T>,
  signal?: AbortSignal,
): Promise<T | undefined> {
  const end_ms = context.clock.monotonic() + patience_ms;
  while (!signal?.aborted) {
    try {
      return await request();
    } catch (thrown) {
      if (!(thrown instanceof CliError && leavesOutcomeOpen(thrown))) throw thrown;
      if (context.clock.monotonic() >= end_ms)
        throw new CliError(
          `${thrown.message}\nThe operation continues in the background: run this command again to follow it.`,
        );
    }
    await context.sleep(pause_ms, signal);
  }
  return undefined;
}
