import type { Task } from '../../../model/types.js';
import type { ServiceReconciler } from '../service-reconciler.js';
import type { Slot } from '../slots/slot.js';
import { countRestarts } from './restart-counts.js';

/** Whether the restart policy lets another task follow this one in its slot. If not, the slot is done. */
export function shouldRestart(reconciler: ServiceReconciler, slot: Slot, task: Task): boolean {
  const { condition, maxAttempts } = reconciler.restartPolicy;
  if (condition === 'none') return false;
  const state = task.Status?.State ?? '';
  if (state === 'complete' && condition === 'on-failure') return false;
  // A task that was stopped, interrupted or lost with its node used up no attempt.
  return maxAttempts === 0 || !hasExited(task) || countRestarts(reconciler, slot, task) < maxAttempts;
}

/** Whether the task ended by itself: false of one that was stopped, interrupted (by its engine's restart, say) or lost with its node. */
export function hasExited(task: Task): boolean {
  return ['complete', 'failed', 'rejected'].includes(task.Status?.State ?? '');
}
