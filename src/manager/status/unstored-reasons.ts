import { isEnabled } from '../../model/feature-level.js';
import { seededRandom } from '../../model/random.js';
import type { Task, TaskStatus } from '../../model/types.js';
import { type View, wholeView } from '../../store/view.js';
import type { Plan } from '../reconcile/plan/plan.js';
import { reconcile } from '../reconcile/reconcile.js';
import { isTaskEnded } from '../reconcile/slots/task-state.js';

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

/** The tasks, with the reason added to those that the leader does not let start yet. No feature level stores it. */
export function withHolds(view: View, tasks: readonly Task[], now_ms: number): readonly Task[] {
  const held = new Set(
    tasks.filter((task) => task.DesiredState === 'ready' && task.NodeID !== '' && !isTaskEnded(task)),
  );
  if (held.size === 0) return tasks;
  const { holds } = planServicesOf(wholeView(view), [...held], now_ms);
  return tasks.map((task) => {
    const why = held.has(task) && holds.get(task.ID);
    return why && task.Status ? { ...task, Status: { ...task.Status, Reasons: [...task.Status.Reasons, why] } } : task;
  });
}

function planServicesOf(view: View, tasks: readonly Task[], now_ms: number): Plan {
  const random = seededRandom(2 ** 31); // for the ids of tasks that are never stored
  return reconcile(view, now_ms, random, new Set(tasks.map(({ ServiceID }) => ServiceID)));
}
