import type { Task } from '../../../model/types.js';
import { originalFailures } from '../restarts/crash-loop.js';
import type { ServiceReconciler } from '../service-reconciler.js';
import type { Slot } from '../slots/slot.js';
import { discardTask } from './task-removal.js';

/**
 * Removes the oldest ended tasks of the slot that are beyond the history limit, except those that `isNeeded`: restart attempts and failures
 * of an update are counted from the history. The failures that began a crash loop outlast all but the latest task, and so do their logs.
 */
export function trimHistory(reconciler: ServiceReconciler, slot: Slot, isNeeded: (task: Task) => boolean): void {
  let surplus = slot.live.length + slot.stopping.length + slot.ended.length - reconciler.historyLimit;
  if (surplus <= 0) return; // the usual case
  const { newest } = slot;
  const keptLongest = new Set([...originalFailures(slot.ended), ...slot.ended.slice(-1)]);
  for (const task of [...slot.ended.filter((one) => !keptLongest.has(one)), ...keptLongest]) {
    if (surplus <= 0) return;
    // The last task shows that the slot is done, and is not to be filled again.
    if ((slot.live.length === 0 && task === newest) || isNeeded(task)) continue;
    discardTask(reconciler.context, task);
    surplus--;
  }
}

/** Stops all tasks of the slot and removes it with its history. */
export function removeSlot(reconciler: ServiceReconciler, slot: Slot): void {
  for (const task of [...slot.live]) reconciler.stopTask(slot, task, 'remove');
  for (const task of slot.stopping) reconciler.plan.stopTask(task, 'remove');
  for (const task of slot.ended) discardTask(reconciler.context, task);
  reconciler.slots.delete(slot.key);
}
