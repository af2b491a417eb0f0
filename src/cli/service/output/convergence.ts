import type { ReplicatedJob, Service, Task } from '../../../model/api-types.js';
import { canaryProgress } from '../../../model/service/canary-status.js';
import { monitor_ms_default } from '../../../model/service/policy-defaults.js';
import { newestTasks, slotKeyOf } from '../../../model/task/slot-tasks.js';
import { isFinal, isStopRequested, stateOrder } from '../../../model/task/task-states.js';
import type { ProgressLine } from '../../base/output/progress-lines.js';
import { shortID } from '../../base/output/short-id.js';

const bars_max = 20; // more lines are not helpful
const progressStates = [
  'new',
  'allocated',
  'pending',
  'assigned',
  'accepted',
  'preparing',
  'ready',
  'starting',
  'running',
];
/** Tasks of jobs have one more state. */
const runStates = [...progressStates, 'complete'];
const longestState = Math.max(...progressStates.map((state) => state.length));

export interface ServiceProgress {
  readonly lines: ProgressLine[];
  readonly converged: boolean;
  /** It goes no further until its canaries are promoted. */
  readonly awaitsUser?: boolean;
}

/** The display position of each slot, kept between updates. */
export type SlotPositions = Map<number, number>;

/**
 * Compares a service with its desired state. `tasks` are those of the current spec, `activeNodes` the nodes that are not down,
 * `rollback` is true while it returns to its previous spec.
 */
export function measureProgress(
  service: Service,
  tasks: readonly Task[],
  activeNodes: ReadonlySet<string>,
  slots: SlotPositions,
  rollback: boolean,
): ServiceProgress {
  const mode = service.Spec?.Mode ?? {};
  if (isBetweenRuns(service)) return { lines: [{ id: 'schedule', text: describeNextRun(service) }], converged: true };
  if (mode.ReplicatedJob) return replicatedJobProgress(tasksOfIteration(service, tasks), mode.ReplicatedJob);
  if (mode.GlobalJob) return globalJobProgress(tasksOfIteration(service, tasks));
  if (mode.Global) return globalProgress(tasks, activeNodes, rollback);
  const progress = replicatedProgress(tasks, activeNodes, slots, mode.Replicated?.Replicas ?? 1, rollback);
  const canaries = canaryProgress(service);
  if (canaries === undefined) return progress;
  const lines = [{ id: 'overall progress', text: canaries.text }, ...progress.lines.slice(1)];
  return { lines, converged: false, awaitsUser: canaries.awaitsUser };
}

/** Whether the service runs by a schedule, and does not now. */
export function isBetweenRuns({ ScheduleStatus: status }: Service): boolean {
  return Boolean(status) && !status?.Runs?.some(({ State }) => State === 'running');
}

export function describeNextRun({ ScheduleStatus }: Service): string {
  return ScheduleStatus?.NextRun ? `next run at ${shortTime(ScheduleStatus.NextRun)}` : 'no run is planned';
}

/** A time of the API without fractions of a second. */
export function shortTime(time: string | undefined): string {
  return (time ?? '').replace(/\.\d+Z$/, 'Z');
}

function replicatedProgress(
  tasks: readonly Task[],
  activeNodes: ReadonlySet<string>,
  slots: SlotPositions,
  replicas: number,
  rollback: boolean,
): ServiceProgress {
  const current = currentTasks(tasks, (task) => String(task.Slot ?? 0));
  const lines: ProgressLine[] = [];
  let running = 0;
  for (const task of [...current.values()].sort((a, b) => (a.Slot ?? 0) - (b.Slot ?? 0))) {
    if (isUnreachable(task, activeNodes)) continue;
    const slot = task.Slot ?? 0;
    if (!slots.has(slot)) slots.set(slot, slots.size + 1);
    const position = slots.get(slot)!;
    if (isUp(task)) running++;
    if (replicas <= bars_max && position <= replicas)
      lines.push(...taskLine(`${position}/${replicas}`, task, rollback));
  }
  return { lines: [overallLine(running, replicas, rollback), ...lines], converged: running === replicas };
}

function globalProgress(tasks: readonly Task[], activeNodes: ReadonlySet<string>, rollback: boolean): ServiceProgress {
  const placed = onServingNodes(tasks, activeNodes).filter((task) => task.NodeID);
  const current = currentTasks(placed, (task) => task.NodeID ?? '');
  // The number of eligible nodes is only known from the tasks, which are created together.
  if (current.size === 0)
    return { lines: [{ id: 'overall progress', text: 'waiting for new tasks' }], converged: false };
  const running = [...current.values()].filter(isUp).length;
  const lines =
    current.size > bars_max ? [] : [...current].flatMap(([node, task]) => taskLine(shortID(node), task, rollback));
  return { lines: [overallLine(running, current.size, rollback), ...lines], converged: running === current.size };
}

/** The tasks of a global service without those of nodes that are down, or were told to stop theirs and get no other, as after a drain. */
export function onServingNodes(tasks: readonly Task[], activeNodes: ReadonlySet<string>): Task[] {
  const newest = newestTasks(tasks, true);
  const isUnplaced = newest.some(({ NodeID, DesiredState = '' }) => !NodeID && !isStopRequested(DesiredState)); // it may be the successor
  const wasStopped = ({ DesiredState = '', Status }: Task) =>
    isStopRequested(DesiredState) && Status?.State === 'shutdown' && !Status.Err;
  const vacated = new Set(isUnplaced ? [] : newest.filter(wasStopped).map(({ NodeID }) => NodeID));
  return tasks.filter((task) => !isUnreachable(task, activeNodes) && !vacated.has(task.NodeID));
}

/** The tasks of the job's current iteration. */
export function tasksOfIteration(service: Service, tasks: readonly Task[]): Task[] {
  const iteration = service.JobStatus?.JobIteration?.Index ?? 0;
  return tasks.filter((task) => (task.JobIteration?.Index ?? 0) === iteration);
}

function replicatedJobProgress(tasks: readonly Task[], mode: ReplicatedJob): ServiceProgress {
  const total = mode.TotalCompletions ?? 1;
  const maxConcurrent = mode.MaxConcurrent ?? total;
  const runs = latestRuns(tasks, false);
  const complete = runs.filter(([, task]) => task.Status?.State === 'complete').length;
  const active = runs.filter(([, task]) => !isFinal(task.Status?.State ?? '')).length;
  const padded = (count: number) => String(count).padStart(String(maxConcurrent).length);
  return {
    lines: [
      jobLine(complete, total),
      {
        id: 'active tasks',
        text: `${padded(active)} out of ${padded(Math.min(total - complete, maxConcurrent))} tasks`,
      },
      ...(total > bars_max ? [] : runs.map(([slot, task]) => runLine(`${Number(slot) + 1}/${total}`, task))),
    ],
    converged: complete >= total,
  };
}

function globalJobProgress(tasks: readonly Task[]): ServiceProgress {
  const runs = latestRuns(tasks, true);
  if (runs.length === 0) return { lines: [{ id: 'job progress', text: 'waiting for tasks' }], converged: false };
  const complete = runs.filter(([, task]) => task.Status?.State === 'complete').length;
  const bars = runs.length > bars_max ? [] : runs.map(([node, task]) => runLine(node, task));
  return { lines: [jobLine(complete, runs.length), ...bars], converged: complete === runs.length };
}

function jobLine(complete: number, total: number): ProgressLine {
  const text = `${String(complete).padStart(String(total).length)} out of ${total} complete`;
  return { id: 'job progress', text };
}

/** Of each slot or node, in order, the task that has completed, or else the latest. */
function latestRuns(tasks: readonly Task[], isGlobal: boolean): [string, Task][] {
  const complete = tasks.filter(({ Status }) => Status?.State === 'complete');
  const byKey = new Map(
    [...newestTasks(tasks, isGlobal), ...complete].map((task) => [slotKeyOf(task, isGlobal), task]),
  );
  return [...byKey].sort(([left, a], [right, b]) => (a.Slot ?? 0) - (b.Slot ?? 0) || (left < right ? -1 : 1));
}

function runLine(id: string, task: Task): ProgressLine {
  if (task.Status?.Err) return { id, text: task.Status.Err };
  const state = task.Status?.State ?? '';
  return { id, text: state.padEnd(longestState), bar: { at: runStates.indexOf(state) + 1, of: runStates.length } };
}

/** The current task of each slot or node: the one that should run, and of two such tasks the newer, which is in an earlier state. */
function currentTasks(tasks: readonly Task[], keyOf: (task: Task) => string): Map<string, Task> {
  const byKey = new Map<string, Task>();
  for (const task of tasks) {
    const other = byKey.get(keyOf(task));
    if (other === undefined || isBefore(task, other)) byKey.set(keyOf(task), task);
  }
  return byKey;
}

function isBefore(task: Task, other: Task): boolean {
  const desired = stateOrder(task.DesiredState ?? '') - stateOrder(other.DesiredState ?? '');
  if (desired !== 0) return desired < 0;
  return stateOrder(task.Status?.State ?? '') < stateOrder(other.Status?.State ?? '');
}

function isUnreachable(task: Task, activeNodes: ReadonlySet<string>): boolean {
  return Boolean(task.NodeID) && !activeNodes.has(task.NodeID ?? '');
}

function isUp(task: Task): boolean {
  return !isFinal(task.DesiredState ?? '') && task.Status?.State === 'running';
}

function taskLine(id: string, task: Task, rollback: boolean): ProgressLine[] {
  if (task.Status?.Err) return [{ id, text: task.Status.Err }];
  const state = task.Status?.State ?? '';
  if (isFinal(task.DesiredState ?? '') || isFinal(state)) return [];
  const step = progressStates.indexOf(state) + 1;
  const at = rollback ? progressStates.length - step : step;
  return [{ id, text: state.padEnd(longestState), bar: { at, of: progressStates.length } }];
}

function overallLine(running: number, desired: number, rollback: boolean): ProgressLine {
  return {
    id: 'overall progress',
    text: `${rollback ? 'rolling back update: ' : ''}${running} out of ${desired} tasks`,
  };
}

/** How long a service must have run as it should to count as stable. */
export function monitorPeriod_ms({ Spec }: Service): number {
  return (Spec?.UpdateConfig?.Monitor || monitor_ms_default * 1e6) / 1e6;
}
