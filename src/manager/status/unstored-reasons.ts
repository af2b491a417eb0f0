import { isEnabled } from '../../model/feature-level.js';
import { seededRandom } from '../../model/random.js';
import { reason } from '../../model/reasons/reasons.js';
import { isSpared } from '../../model/task/spared-tasks.js';
import { stateOrder } from '../../model/task/task-states.js';
import type { Reason, Task, TaskStatus } from '../../model/types.js';
import { type View, wholeView } from '../../store/view.js';
import type { Plan } from '../reconcile/plan/plan.js';
import { reconcile } from '../reconcile/reconcile.js';
import { isTaskEnded, isTaskRunning } from '../reconcile/slots/task-state.js';

// A cluster may stay below the feature level that stores reasons, and its leader may know none. A plan follows from the state alone, so any manager
// can find those of pending tasks: it plans their services, and commits nothing.

interface Finding {
  index: number;
  at_ms: number;
  statuses: ReadonlySet<TaskStatus | null>;
  reasons: Plan['unstoredReasons'];
}

const findings = new WeakMap<View, Finding>();
/** For so long a finding holds for the statuses that it has seen, whatever else changes. */
const finding_ms = 1_000;

const isUnexplained = ({ Status }: Task) => Status?.State === 'pending' && Status.Reasons.length === 0;

/** The task with the reasons for which it is pending, at any feature level. `now_ms`: since 1970. */
export function withReasons(view: View, task: Task, now_ms: number): Task {
  if (!isUnexplained(task) || isEnabled('reasons', view.cluster())) return task;
  const all = wholeView(view);
  let found = findings.get(all);
  const isRecent = found?.statuses.has(task.Status) && Math.abs(now_ms - found.at_ms) < finding_ms;
  if (found === undefined || (found.index !== all.index && !isRecent)) {
    found = findReasons(all, now_ms);
    findings.set(all, found);
  }
  return { ...task, Status: { ...task.Status!, Reasons: found.reasons.get(task.ID) ?? [] } };
}

function findReasons(view: View, now_ms: number): Finding {
  const tasks = [...view.list('Task')].filter(isUnexplained);
  const plan = planServicesOf(view, tasks, now_ms);
  const statuses = new Set(tasks.map(({ Status }) => Status));
  return { index: view.index, at_ms: now_ms, statuses, reasons: plan.unstoredReasons };
}

const knownHolds = new WeakMap<Task, { at_ms: number; why: Reason | undefined }>();

/** By task ID: why the leader does not let a task start yet, or why one that is to stop still runs. No feature level stores these. */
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
