import { isSchedulable } from '../../../model/node/availability.js';
import { isNeverRestarted } from '../../../model/service/release-jobs.js';
import { hasExited } from '../../../model/task/restart-policy.js';
import { containerName } from '../../../model/task/task-names.js';
import { isDesiredUp } from '../../../model/task/task-states.js';
import type { Task } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import { hasDataOnNode } from '../../volumes/service-data.js';
import type { ServiceReconciler } from '../service-reconciler.js';
import type { Slot } from '../slots/slot.js';
import { isTaskEnded, isTaskRunning } from '../slots/task-state.js';
import { VolumePlacement } from './volumes.js';

// A task may have got its node before a sidecar with data joined its unit (sidecar-units.ts). It then runs on until a successor is prepared at that data.

/** Whether the task is to leave its node for one on which its whole unit can run. */
export function isAwayFromUnit(reconciler: ServiceReconciler, slot: Slot, task: Task): boolean {
  const { context, service } = reconciler;
  const [main, ...sidecars] = context.units.unitOf(task.ServiceName, task.Slot);
  if (main?.service.ID !== service.ID || task.NodeID === '') return false;
  const isUnplaced = sidecars.some((one) =>
    [...context.view.tasksOfService(one.service.ID)].some(({ Slot, NodeID }) => Slot === one.slot && NodeID === ''),
  );
  // With start-first, a sidecar may be beside the successor before this task has stopped.
  if (!(isUnplaced || (sidecars.length > 0 && slot.live.length > 1)) || !isFreeToLeave(reconciler, task)) return false;
  const nodes = new VolumePlacement(context).nodesWithData(reconciler, slot.number);
  if (nodes.some(({ ID }) => ID === task.NodeID)) return false;
  return nodes.some((node) => isSchedulable(node) && reconciler.matchesConstraints(node));
}

/** Gives such a task a successor. If that fails, the restart policy says when there is another. */
export function joinUnit(reconciler: ServiceReconciler, slot: Slot, task: Task): void {
  if (!isAwayFromUnit(reconciler, slot, task)) return;
  const { view } = reconciler.context;
  const jobs = sharersOf(view, task).filter((one) => isOnlyAttempt(view, one)); // the move would interrupt them
  if (!isTaskRunning(task) || jobs.length > 0) {
    const names = [task, ...jobs].map(({ ServiceName }) => ServiceName);
    reconciler.plan.awaitServices(task.ServiceID, names); // it is planned again once it runs, or a job ends
    return;
  }
  const hasFailed = slot.ended.some((one) => one.ReplacesTaskID === task.ID && hasExited(one));
  if (slot.live.length <= 1 && !hasFailed) reconciler.createTask(slot, { replaces: task });
}

const sharersOf = (view: View, task: Task): Task[] =>
  [...view.tasksOfNode(task.NodeID)].filter(
    (one) => isDesiredUp(one) && one.NamespaceContainer === containerName(task),
  );

/** Whether the task runs a job that is not restarted. */
function isOnlyAttempt(view: View, task: Task): boolean {
  const service = view.get('Service', task.ServiceID);
  return service !== undefined && task.JobIteration !== null && !isTaskEnded(task) && isNeverRestarted(service);
}

/** No data is left behind, not even data whose location is not on record yet. An outdated task is left to the rolling update. */
function isFreeToLeave(reconciler: ServiceReconciler, task: Task): boolean {
  const { context, jobIteration, restartPolicy, specMatch } = reconciler;
  if (jobIteration !== undefined || restartPolicy.condition === 'none' || !specMatch.isUpToDate(task)) return false;
  return ![task, ...sharersOf(context.view, task)].some((one) => hasDataOnNode(context.view, one));
}
