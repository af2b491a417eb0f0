import { nodeDisplayName } from '../../model/node/node-names.js';
import { currentIterationOf, isOfIteration } from '../../model/service/job-iterations.js';
import { isNeverRestarted, isSkippedJob } from '../../model/service/release-jobs.js';
import { isGlobal, isJob, totalCompletions } from '../../model/service/service-mode.js';
import { hasFinished, hasTaskFailed, mayComplete, monitorPeriod_ms } from '../../model/status/rollout.js';
import { isRestarting } from '../../model/task/local-restarts.js';
import { isTaskReady, lacksNeededPort } from '../../model/task/readiness.js';
import { isSpared, nodeReturn_ms } from '../../model/task/spared-tasks.js';
import { isFinal, isStopRequested } from '../../model/task/task-states.js';
import type { Service, Task } from '../../model/types.js';
import type { View } from '../../store/view.js';
import { runTime_ms, startup_ms } from '../reconcile/restarts/crash-loop.js';
import { isOlder } from '../reconcile/slots/task-state.js';
import { isInTheFuture, parseTime } from '../reconcile/time.js';
import { CurrentTasks } from '../reconcile/updates/current-tasks.js';
import type { JudgedService } from './judgement.js';

/** Older failures say nothing about how a service runs now. */
export const recentFailure_ms = 15 * 60_000;

/** The tasks of one replica, or of one node of a global service: the one that is wanted first, then the newest. */
export type SlotHistory = readonly [present: Task, ...earlier: Task[]];

export function isNodeUp(view: View, nodeID: string): boolean {
  const node = view.get('Node', nodeID);
  return node !== undefined && node.Status?.State !== 'down';
}

/** The state of a task on a lost node is unknown, so it does not count as running. */
export const runsOnLiveNode = (view: View, task: Task): boolean =>
  task.Status?.State === 'running' && !isRestarting(task) && isNodeUp(view, task.NodeID);

export const isTaskWanted = ({ DesiredState }: Task): boolean => !isStopRequested(DesiredState);

/** RFC 3339: when its state last changed. */
export const stateTimeOf = ({ Status, CreatedAt }: Task): string =>
  (!isRestarting({ Status }) && Status?.AppliedAt) || Status?.Timestamp || CreatedAt;

/** The tasks of a service, or of a job's present iteration, by their slots, and what each slot amounts to. */
export class ServiceSlots implements JudgedService {
  readonly view: View;
  readonly service: Service;
  readonly now_ms: number;
  readonly tasks: readonly Task[];
  readonly all: readonly SlotHistory[];
  /** When the first answer given so far changes by time alone. */
  validUntil_ms = Number.POSITIVE_INFINITY;
  readonly #current: CurrentTasks;

  constructor({ view, service, now_ms }: JudgedService) {
    this.view = view;
    this.service = service;
    this.now_ms = now_ms;
    this.#current = new CurrentTasks(view);
    const iteration = currentIterationOf(service);
    this.tasks = (isSkippedJob(service) ? [] : [...view.tasksOfService(service.ID)]).filter(
      (task) => isOfIteration(task, iteration) && task.DesiredState !== 'remove',
    );
    const slots = Map.groupBy(this.tasks, (task) => this.keyOf(task)) as Map<string, [Task, ...Task[]]>;
    const inOrder = (a: Task, b: Task) => Number(isTaskWanted(b)) - Number(isTaskWanted(a)) || (isOlder(a, b) ? 1 : -1);
    this.all = Array.from(slots.values(), (slot) => slot.sort(inOrder)).sort(
      ([a], [b]) => a.Slot - b.Slot || (this.keyOf(a) < this.keyOf(b) ? -1 : 1),
    );
  }

  keyOf(task: Task): string {
    return isGlobal(this.service.Spec?.Mode) ? task.NodeID || task.TargetNodeID : String(task.Slot);
  }

  /** As the command line names it: `web.2`, or `web.node-1` of a global service. */
  nameOf(task: Task): string {
    const key = this.keyOf(task);
    return `${this.service.Spec?.Name}.${isGlobal(this.service.Spec?.Mode) ? this.nodeName(key) : key}`;
  }

  nodeName(nodeID: string): string {
    const node = this.view.get('Node', nodeID);
    return node === undefined ? nodeID : nodeDisplayName(node);
  }

  hasPresentSpec(task: Task): boolean {
    return this.#current.has(this.service, task);
  }

  /** The tasks that serve, and are to. */
  ready(): Task[] {
    return this.tasks.filter((task) => isTaskWanted(task) && isTaskReady(task) && runsOnLiveNode(this.view, task));
  }

  /** Those that count: a node that no longer has a task of a global service is not to have one. */
  wanted(): readonly SlotHistory[] {
    if (!this.service.Spec?.Mode?.Global) return this.all;
    return this.all.filter((slot) => isTaskWanted(slot[0]) || this.isComplete(slot) || this.isAbandoned(slot));
  }

  desiredCount(): number {
    const mode = this.service.Spec?.Mode;
    if (isGlobal(mode) || isSkippedJob(this.service)) return this.wanted().length;
    return mode?.ReplicatedJob ? totalCompletions(mode.ReplicatedJob) : (mode?.Replicated?.Replicas ?? 1);
  }

  /** Whether it has run to its end. */
  isComplete(slot: SlotHistory): boolean {
    const candidates = isJob(this.service.Spec?.Mode) ? slot : slot.slice(0, 1);
    return candidates.some((task) => hasFinished(this.service, task));
  }

  /**
   * Whether a task of it runs, and is to. Where others before it failed again and again, it counts once it has run for as long as updates watch
   * new tasks: otherwise a service that cannot run looks complete for a moment after each start.
   */
  isRunning(slot: SlotHistory): boolean {
    const task = slot.find((one) => isTaskWanted(one) && runsOnLiveNode(this.view, one));
    if (task === undefined) return false;
    return (
      this.recentFailures(slot, task).length < 2 || !this.isWithin(stateTimeOf(task), monitorPeriod_ms(this.service))
    );
  }

  /** Whether the task has failed, or is one of several that have exited with 0 right after their start, or without listening. A longer restart delay says that this is intended. */
  hasFailed(task: Task, slot: SlotHistory): boolean {
    const hasQuit = (one: Task) =>
      one.Status?.State === 'complete' && (runTime_ms(one) < startup_ms || lacksNeededPort(one));
    if (task.Status?.State === 'complete' && mayComplete(this.service)) return !hasFinished(this.service, task);
    if (!hasQuit(task)) return hasTaskFailed(task);
    return (
      (task.Spec?.RestartPolicy?.Delay ?? 0) / 1e6 < startup_ms && slot.some((one) => one !== task && hasQuit(one))
    );
  }

  /** When tasks with the spec of `task` have failed in the slot, also those that the history no longer has. */
  recentFailures(slot: SlotHistory, task = slot[0]): string[] {
    const known = slot
      .filter((one) => this.hasFailed(one, slot) && one.SpecVersion === task.SpecVersion)
      .map(stateTimeOf);
    const forgotten = task.Failures.map(({ At }) => At).filter((time) => !known.includes(time));
    return [...known, ...forgotten].filter((time) => this.isWithin(time, recentFailure_ms));
  }

  /** Whether it may have had tasks that the cluster no longer remembers. */
  isHistoryFull(slot: SlotHistory): boolean {
    const limit = this.view.cluster()?.Spec?.Orchestration?.TaskHistoryRetentionLimit ?? -1;
    return limit >= 0 && slot.length >= limit;
  }

  /**
   * Whether its task has ended badly, and gets no successor. The leader stops a task and creates its successor in one step, so a slot whose
   * newest task was stopped gets no other.
   */
  isAbandoned([task]: SlotHistory): boolean {
    const { Mode, TaskTemplate } = this.service.Spec ?? {};
    const { State = '', Err } = task.Status ?? {};
    if (task.DesiredState !== 'shutdown' || task.IsSuspended) return false;
    if (isSpared(task) && this.isWithin(task.UpdatedAt, nodeReturn_ms)) return false;
    if (State === 'complete')
      return mayComplete(this.service)
        ? !hasFinished(this.service, task)
        : Boolean(TaskTemplate?.RestartPolicy?.MaxAttempts);
    const isLost = !isNodeUp(this.view, task.NodeID);
    const isNever = isNeverRestarted(this.service);
    if (isGlobal(Mode)) {
      // It also gets no successor while its node takes no tasks.
      const isLimited = isNever || TaskTemplate?.RestartPolicy?.MaxAttempts;
      if (!isLimited || (Mode?.Global && (isLost || !(hasTaskFailed(task) || Err)))) return false;
    }
    return hasTaskFailed(task) || (isNever && (isFinal(State) || isLost));
  }

  /** Whether less than `period_ms` have passed since `time`. */
  isWithin(time: string, period_ms: number): boolean {
    const time_ms = parseTime(time) ?? 0;
    if (time_ms + period_ms <= this.now_ms || isInTheFuture(time_ms, this.now_ms)) return false;
    this.validUntil_ms = Math.min(this.validUntil_ms, time_ms + period_ms);
    return true;
  }
}
