import { hasReason } from '../../../model/reasons/reasons.js';
import type { Task, TaskFailure } from '../../../model/types.js';
import { failuresUntilAvoided } from '../../../scheduler/placement.js';
import { parseTime } from '../time.js';

/** Older failures no longer count against a node (swarmkit nodeinfo.go monitorFailures). */
const failureWindow_ms = 5 * 60_000;
/** At most this many are kept for each slot: enough to avoid four nodes at once. Every task carries them, in the store and in the log. */
const kept_max = 4 * failuresUntilAvoided;

/**
 * Recent failures in the task's slot with the spec of `specVersion`, the oldest first: those before the task, and its own. For each node no
 * more than it takes to avoid the node. The scheduler prefers nodes without failures.
 */
export function recentFailures(task: Task, specVersion: number, now: number): TaskFailure[] {
  if (task.SpecVersion !== specVersion) return [];
  const all = [...task.Failures];
  const state = task.Status?.State;
  const at = task.Status?.AppliedAt || task.Status?.Timestamp;
  if ((state === 'failed' || state === 'rejected') && at) {
    const weight = hasReason(task.Status, 'no-space') ? failuresUntilAvoided : 1; // the next attempt would find no more
    for (let count = 0; count < weight; count++) all.push({ NodeID: task.NodeID, At: at });
  }
  if (all.length === 0) return all; // the usual case
  const counts = new Map<string, number>();
  const kept: TaskFailure[] = [];
  for (const failure of all.reverse()) {
    const count = counts.get(failure.NodeID) ?? 0;
    const isRecent = now - (parseTime(failure.At) ?? 0) < failureWindow_ms;
    if (!isRecent || count === failuresUntilAvoided || kept.length === kept_max) continue;
    counts.set(failure.NodeID, count + 1);
    kept.push(failure);
  }
  return kept.reverse();
}
