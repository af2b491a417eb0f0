import { isCronjob } from '../../../model/service/cronjob.js';
import { hasExited } from '../../../model/task/restart-policy.js';
import type { ServiceReconciler } from '../service-reconciler.js';

/**
 * Whether this plan gives a slot the new spec by restarting a crashed task. In a crash loop that may leave no slot for the rolling update, which must
 * begin all the same: otherwise no failure action applies.
 */
export function updatesByRestart(reconciler: ServiceReconciler): boolean {
  const { service, slots, specMatch } = reconciler;
  if (service.UpdateStatus !== null || service.PreviousSpec === null || isCronjob(service.Spec)) return false;
  return [...slots.values()].some(({ live, ended }) => {
    const successor = live.find((task) => reconciler.isNew(task));
    const replaced = successor && ended.find(({ ID }) => ID === successor.ReplacesTaskID);
    return replaced !== undefined && hasExited(replaced) && !specMatch.hasPresentSpec(replaced);
  });
}
