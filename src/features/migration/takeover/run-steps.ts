import type { CommandContext } from '../../../cli/base/context.js';
import { CliError, DaemonError } from '../../../cli/base/errors.js';
import { oneLine } from '../../../cli/base/output/table.js';
import { formatDuration } from '../../../cli/base/output/units.js';
import type { Clusters } from './groups.js';
import type { TakeoverStep } from './step.js';

/** The two clusters, as a takeover uses them. */
export interface ClusterAccess {
  read(): Promise<Clusters>;
  apply(step: TakeoverStep, clusters: Clusters): Promise<void>;
}

export interface StepPace {
  /** See `TakeoverStep.isDelayed`. */
  delay_ms: number;
  /** For so long no step may succeed; 0: no limit. */
  timeout_ms: number;
  /** Monotonic time from which progress lines count. */
  began: number;
  signal: AbortSignal;
}

const poll_ms = 500;
/** Shorter waits are not worth a line. */
const quietWait_ms = 10_000;

/**
 * Reads, plans and acts until nothing is left. A cluster that does not answer, as during an election, is asked again. Throws `CliError` with what it
 * waited for at the timeout.
 */
export async function runSteps(
  context: Pick<CommandContext, 'clock' | 'out' | 'sleep'>,
  access: ClusterAccess,
  plan: (clusters: Clusters) => TakeoverStep[],
  { delay_ms, timeout_ms, began, signal }: StepPace,
): Promise<void> {
  const { clock, out } = context;
  const print = (line: string) =>
    out.write(`${`${Math.round((clock.monotonic() - began) / 1000)}s`.padStart(5)}  ${oneLine(line)}\n`);
  let progressAt = clock.monotonic();
  let dueSince = new Map<string, number>();
  const printed = new Set<string>();
  for (;;) {
    signal.throwIfAborted();
    const waits: string[] = [];
    const clusters = await access.read().catch((thrown) => void waits.push(transientMessage(thrown)));
    const steps = clusters === undefined ? [] : plan(clusters);
    if (clusters !== undefined && steps.length === 0) return;
    const now = clock.monotonic();
    dueSince = new Map(steps.map(lineOf).map((line) => [line, dueSince.get(line) ?? now]));
    for (const step of steps) {
      signal.throwIfAborted();
      const line = lineOf(step);
      if (step.kind === 'wait') waits.push(line);
      if (step.kind === 'wait' || (step.isDelayed && now - dueSince.get(line)! < delay_ms)) continue;
      try {
        await access.apply(step, clusters!);
        if (step.text !== '') print(line);
        progressAt = clock.monotonic();
        printed.clear();
      } catch (thrown) {
        waits.push(`${step.subject}: ${transientMessage(thrown)}`);
      }
    }
    const waited_ms = clock.monotonic() - progressAt;
    if (waits.length > 0 && timeout_ms > 0 && waited_ms > timeout_ms)
      throw new CliError(`no progress for ${formatDuration(timeout_ms * 1e6)}:\n  ${waits.join('\n  ')}`);
    for (const line of waited_ms < quietWait_ms ? [] : waits.filter((one) => !printed.has(one))) {
      print(line);
      printed.add(line);
    }
    await context.sleep(poll_ms, signal);
  }
}

const lineOf = ({ subject, text }: TakeoverStep) => `${subject}: ${text}`;

/** Throws what another attempt would meet again. */
function transientMessage(thrown: unknown): string {
  const isRefusal =
    thrown instanceof DaemonError &&
    thrown.status < 500 &&
    thrown.status !== 404 &&
    !/out of sequence/.test(thrown.message); // Docker's text, which has no code
  if (isRefusal || !(thrown instanceof CliError)) throw thrown;
  return thrown.message;
}
