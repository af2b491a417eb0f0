import { type Explanation, explained } from '../../../model/reasons/reasons.js';
import { listenLabels } from '../../../model/service/listen-labels.js';
import { awaitsPorts, explainNotListening, hasWaited } from '../../../model/task/readiness.js';
import type { Task } from '../../../model/types.js';
import type { ServiceReconciler } from '../service-reconciler.js';
import { isTaskRunning } from '../slots/task-state.js';

// Nodes report how long a task has not listened: by the leader's clock, an outage of the managers would fail updates.

/** Whether the task fails its update by not listening. It is not stopped for that: it may be in the middle of a migration. */
export function hasListenTimedOut({ service, specMatch }: ServiceReconciler, task: Task): boolean {
  if (
    !task.Readiness?.IsRequired ||
    !awaitsPorts(task) ||
    !isTaskRunning(task) ||
    listenLabels.mode.read(service.Spec?.Labels) === 'off'
  )
    return false;
  return hasWaited(task, listenLabels.timeout.read(service.Spec?.Labels)) && specMatch.hasPresentSpec(task);
}

export function explainListenTimeout(task: Task): Explanation {
  const { text = 'does not listen', reasons = [] } = explainNotListening(task) ?? {};
  return explained(`a timeout of task ${task.ID}: it ${text}`, ...reasons);
}
