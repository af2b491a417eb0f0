import { isOneOf } from '../collections.js';
import { restartDelay_ms_default } from '../service/policy-defaults.js';
import type { RestartCount, Task, TaskSpec } from '../types.js';

/** How a service restarts tasks that ended. */
export interface RestartPolicy {
  condition: 'none' | 'on-failure' | 'any';
  delay_ms: number;
  /** 0: any number. */
  maxAttempts: number;
  /** Restarts longer ago than this do not count as attempts; 0: all count. */
  window_ms: number;
}

/** More restarts within a window share entries, and leave the window with the first of them: a limit is reached up to 3 % late, and never early. */
const entries_max = 64;

/** `Condition` takes the place of the spec's: see `restartConditionOf`. */
export function taskRestartPolicy(
  spec: TaskSpec | null | undefined,
  Condition = spec?.RestartPolicy?.Condition,
): RestartPolicy {
  const { Delay, MaxAttempts, Window } = spec?.RestartPolicy ?? {};
  return {
    condition: Condition === 'none' || Condition === 'on-failure' ? Condition : 'any',
    delay_ms: Delay === undefined ? restartDelay_ms_default : Delay / 1e6,
    maxAttempts: MaxAttempts ?? 0,
    window_ms: (Window ?? 0) / 1e6,
  };
}

/** `attempts`: the restarts within the window before the task ended. */
export function allowsRestart({ condition, maxAttempts }: RestartPolicy, task: Task, attempts: () => number): boolean {
  if (condition === 'none') return false;
  if (task.Status?.State === 'complete' && condition === 'on-failure') return false;
  // A task that was stopped, interrupted or lost with its node used up no attempt.
  return maxAttempts === 0 || !hasExited(task) || attempts() < maxAttempts;
}

/** Whether the task ended by itself: false of one that was stopped, interrupted (by its engine's restart, say) or lost with its node. */
export function hasExited(task: Task): boolean {
  return isOneOf(task.Status?.State, ['complete', 'failed', 'rejected']);
}

export function isInWindow({ window_ms }: RestartPolicy, at: string, time: number): boolean {
  return window_ms === 0 || (Date.parse(at) || 0) >= time - window_ms;
}

export function restartsInWindow(
  policy: RestartPolicy,
  restarts: readonly RestartCount[],
  time: number,
): RestartCount[] {
  return restarts.filter(({ At }) => isInWindow(policy, At, time));
}

/** Joins the neighbours with the fewest restarts, in place, until few enough entries are left. */
export function compactRestarts({ window_ms }: RestartPolicy, restarts: RestartCount[]): RestartCount[] {
  while (restarts.length > (window_ms === 0 ? 1 : entries_max)) {
    const pairs = restarts.slice(1).map(({ Count }, at) => Count + restarts[at]!.Count);
    const Count = Math.min(...pairs);
    const at = pairs.indexOf(Count);
    restarts.splice(at, 2, { At: restarts[at]!.At, Count });
  }
  return restarts;
}

export const sumOfRestarts = (restarts: readonly RestartCount[]): number =>
  restarts.reduce((total, { Count }) => total + Count, 0);
