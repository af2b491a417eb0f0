import { type Explanation, explained, reason } from '../../../model/reasons/reasons.js';
import { priorityOf } from '../../../model/service/placement-labels.js';
import { isNeverRestarted } from '../../../model/service/release-jobs.js';
import { isGlobal } from '../../../model/service/service-mode.js';
import { preemptionNote } from '../../../model/task/preemption.js';
import { isSpared } from '../../../model/task/spared-tasks.js';
import type { Task } from '../../../model/types.js';
import type { Candidate } from '../../../scheduler/nodes.js';
import { endsAnyway, type Occupant, type Occupants } from '../../../scheduler/preemption.js';
import type { View } from '../../../store/view.js';
import type { ReconcileContext } from '../context.js';
import type { ServiceReconciler } from '../service-reconciler.js';
import { isOlder, isTaskEnded } from '../slots/task-state.js';
import { isBeingMoved } from './rebalancing.js';

// A task that displaces others gets its node at once, and is held back until they have ended (Task.AwaitedTaskIDs). Meanwhile the node has
// more reservations than resources, so no other task takes the room that becomes free. The displaced tasks are only marked (Task.PreemptedBy):
// the plan for their own service stops and replaces them, in their slots.

/** The tasks that may be displaced in this plan. */
export function occupantsOf(context: ReconcileContext): Occupants {
  const { view } = context;
  const known = new Map<Candidate, Occupant[]>();
  let lowest: number | undefined;
  return {
    lowestPriority() {
      lowest ??= [...view.list('Service')].reduce(
        (least, { Spec }) => Math.min(least, priorityOf(Spec)),
        Number.POSITIVE_INFINITY,
      );
      return lowest;
    },
    on(candidate) {
      return known.getOrInsertComputed(candidate, () => {
        const tasks = [...view.tasksOfNode(candidate.node.ID)].sort((a, b) => (isOlder(a, b) ? -1 : 1));
        return tasks.flatMap((task) => occupantOf(context, task) ?? []);
      });
    },
  };
}

/** Undefined for a task that could not run elsewhere or later, and for one that may keep its connections for an hour. */
function occupantOf({ view, plan }: ReconcileContext, task: Task): Occupant | undefined {
  if (isTaskEnded(task) || isBeingMoved(task)) return undefined;
  if (plan.willBePreempted(task) || !(plan.willBeDesiredUp(task) || isSpared(task)))
    return { task, priority: endsAnyway };
  const service = view.get('Service', task.ServiceID);
  const spec = service?.Spec;
  if (!spec || isGlobal(spec.Mode) || isNeverRestarted(service)) return undefined;
  return { task, priority: priorityOf(spec) };
}

/** Has the tasks stopped that still run, and the reconciler's service planned again when they end. */
export function displaceTasks({ context, plan, service }: ServiceReconciler, tasks: readonly Task[]): void {
  for (const task of tasks) {
    if (plan.willBePreempted(task) || !plan.willBeDesiredUp(task)) continue;
    plan.changeTask(task, { PreemptedBy: service.Spec!.Name });
    // Either priority may change before the plan is committed.
    for (const id of [service.ID, task.ServiceID]) {
      const stored = context.view.get('Service', id);
      if (stored !== undefined) plan.checkService(stored);
    }
  }
  plan.awaitServices(
    service.ID,
    tasks.map(({ ServiceName }) => ServiceName),
  );
}

/** Whether tasks whose resources this one takes over have yet to end. */
export function awaitsDisplacedTasks(reconciler: ServiceReconciler, { AwaitedTaskIDs }: Task): boolean {
  const left = AwaitedTaskIDs.flatMap((id) => reconciler.context.view.get('Task', id) ?? []).filter(
    (task) => !isTaskEnded(task),
  );
  // Marks them again: of a plan with several entries, only the first may have been committed.
  if (left.length > 0) displaceTasks(reconciler, left);
  return left.length > 0;
}

/** The service that a pending task's predecessor made room for; '' if none. */
export function preemptorOf(view: View, { ReplacesTaskID, PredecessorPreemptedBy }: Task): string {
  return PredecessorPreemptedBy || (view.get('Task', ReplacesTaskID)?.PreemptedBy ?? '');
}

/** Why a task is pending, with the service that its predecessor made room for. */
export function withPreemptor({ view }: ReconcileContext, task: Task, why: Explanation): Explanation {
  const service = preemptorOf(view, task);
  if (!service) return why;
  return explained(why.text + preemptionNote(service), ...why.reasons, reason('preempted', {}));
}
