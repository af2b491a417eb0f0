import { allowsRestart } from '../../../model/task/restart-policy.js';
import type { Task } from '../../../model/types.js';
import type { ServiceReconciler } from '../service-reconciler.js';
import { countRestarts } from './restart-counts.js';

/** Whether the restart policy lets another task follow this one in its slot. If not, the slot is done. */
export function shouldRestart(reconciler: ServiceReconciler, task: Task): boolean {
  return allowsRestart(reconciler.restartPolicy, task, () => countRestarts(reconciler, task));
}
