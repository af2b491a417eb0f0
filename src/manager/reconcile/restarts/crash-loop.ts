import { hasTaskFailed } from '../../../model/status/rollout.js';
import type { Task } from '../../../model/types.js';

/** A task that has run this long has worked, so failures before it are another incident. */
const stable_ms = 10 * 60_000;
/** A task that ends sooner has not got beyond its start. */
export const startup_ms = 10_000;

/** How long a task that has ended was running. */
export function runTime_ms({ Status }: Task): number {
  return Date.parse(Status?.AppliedAt ?? '') - Date.parse(Status?.RunningAt ?? '') || 0;
}

/**
 * The failures that may have begun a slot's latest crash loop: its first, and one that ran much longer than that. Later tasks often fail only on
 * what those left behind. `tasks`: of one slot, the oldest first.
 */
export function originalFailures(tasks: readonly Task[]): Task[] {
  const version = tasks.findLast(hasTaskFailed)?.SpecVersion;
  const since = tasks.findLastIndex((task) => runTime_ms(task) >= stable_ms);
  const loop = tasks.filter((task, at) => at >= since && hasTaskFailed(task) && task.SpecVersion === version);
  const [first] = loop;
  if (first === undefined) return [];
  const longest = loop.reduce((a, b) => (runTime_ms(b) > runTime_ms(a) ? b : a));
  return runTime_ms(longest) > Math.max(startup_ms, 2 * runTime_ms(first)) ? [first, longest] : [first];
}
