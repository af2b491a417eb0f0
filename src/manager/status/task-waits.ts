import { seededRandom } from '../../model/random.js';
import { reason } from '../../model/reasons/reasons.js';
import { isSpared } from '../../model/task/spared-tasks.js';
import { stateOrder } from '../../model/task/task-states.js';
import type { Reason, Task } from '../../model/types.js';
import { type View, wholeView } from '../../store/view.js';
import type { Plan } from '../reconcile/plan/plan.js';
import { reconcile } from '../reconcile/reconcile.js';
import { isTaskEnded, isTaskRunning } from '../reconcile/slots/task-state.js';

// A plan follows from the state alone, so any manager can find why tasks are held: it plans their services, and commits nothing.

/** For so long a finding holds for the task that it has seen, whatever else changes. */
const finding_ms = 1_000;

const knownHolds = new WeakMap<Task, { at_ms: number; why: Reason | undefined }>();

/** By task ID: why the leader does not let a task start yet, or why one that is to stop still runs. These are not stored. */
export function unstoredWaits(
  view: View,
  tasks: readonly Task[],
  now_ms: number,
): ReadonlyMap<string, Reason | undefined> {
  const held = tasks.filter((task) => task.DesiredState === 'ready' && task.NodeID !== '' && !isTaskEnded(task));
  const stale = held.filter((task) => Math.abs(now_ms - (knownHolds.get(task)?.at_ms ?? Infinity)) >= finding_ms);
  if (stale.length > 0) {
    const { holds } = planServicesOf(wholeView(view), stale, now_ms);
    for (const task of stale) knownHolds.set(task, { at_ms: now_ms, why: holds.get(task.ID) });
  }
  const waits = new Map(held.map((task) => [task.ID, knownHolds.get(task)!.why]));
  for (const task of tasks) {
    if (!isTaskRunning(task) || stateOrder(task.DesiredState) < stateOrder('shutdown')) continue;
    if (view.get('Node', task.NodeID)?.Status?.State === 'ready' && !isSpared(task))
      waits.set(task.ID, reason('task-stopping', {}));
  }
  return waits;
}

function planServicesOf(view: View, tasks: readonly Task[], now_ms: number): Plan {
  const random = seededRandom(2 ** 31); // for the ids of tasks that are never stored
  return reconcile(view, now_ms, random, new Set(tasks.map(({ ServiceID }) => ServiceID)));
}
