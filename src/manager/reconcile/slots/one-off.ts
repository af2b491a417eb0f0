import { complete } from '../../../model/encoding/codec.js';
import { type Explanation, explained, reason } from '../../../model/reasons/reasons.js';
import { oneOffOwnerID } from '../../../model/task/one-off.js';
import { isDesiredUp } from '../../../model/task/task-states.js';
import type { Task } from '../../../model/types.js';
import { finishRemoval } from '../cleanup/task-removal.js';
import type { ReconcileContext } from '../context.js';
import { ServiceReconciler } from '../service-reconciler.js';
import { mayStillRun } from './slot.js';
import { isOlder, isTaskEnded } from './task-state.js';

/**
 * Plans the tasks of `shoal run`, which the API creates. No rule ever gives one a successor, and it stays on a node that is drained or down.
 * Returns a reconciler for each one that needs a node.
 */
export function reconcileOneOffTasks(context: ReconcileContext, tasks: readonly Task[]): ServiceReconciler[] {
  finishRemoval(
    context,
    tasks.filter(({ DesiredState }) => DesiredState === 'remove'),
  );
  const live = tasks.filter(isDesiredUp);
  for (const task of live) if (context.supersededTaskIDs.has(task.ID)) context.plan.stopTask(task, 'shutdown');
  context.plan.holdTasks(live, reason('client-awaited', {}));
  return live.filter(({ NodeID }) => NodeID === '').map((task) => reconcilerOf(context, task));
}

/** It is placed as the only task of a job with its service's name, and so finds the volumes of the replica whose slot it has. */
function reconcilerOf(context: ReconcileContext, task: Task): ServiceReconciler {
  const Mode = task.TargetNodeID === '' ? { ReplicatedJob: {} } : { GlobalJob: {} };
  const Spec = { Name: task.ServiceName, Labels: task.ServiceLabels, TaskTemplate: task.Spec, Mode };
  const reconciler = new ServiceReconciler(context, complete('Service', { ID: task.ServiceID, Spec }));
  reconciler.slots.clear();
  reconciler.getOrCreateSlot(String(task.Slot), task.Slot, task.TargetNodeID).live.push(task);
  return reconciler;
}

/** An exclusive one-off task gets a node after the tasks before it have ended, and the service's new tasks get one after it has. */
export function exclusiveRunHold({ view, nodes }: ReconcileContext, task: Task): Explanation | undefined {
  const isActive = (run: Task) => (isDesiredUp(run) && !isTaskEnded(run)) || mayStillRun(run, nodes);
  let awaited: Task | undefined;
  if (!task.OneOff) {
    awaited = [...view.tasksOfService(oneOffOwnerID(task.ServiceID))].find(
      (run) => run.OneOff!.IsExclusive && isActive(run),
    );
  } else if (task.OneOff.IsExclusive) {
    awaited =
      [...view.tasksOfService(task.OneOff.ServiceID)].find((other) => mayStillRun(other, nodes)) ??
      [...view.tasksOfService(task.ServiceID)].find((run) => isOlder(run, task) && isActive(run));
  }
  if (awaited === undefined) return undefined;
  const text = `waits for the ${awaited.OneOff ? 'one-off ' : ''}task ${awaited.ID} of ${task.ServiceName} to exit`;
  return explained(text, reason('exclusive-run', { task: awaited.ID }));
}
