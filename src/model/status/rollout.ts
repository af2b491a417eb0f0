import type { ApiType } from '../encoding/api-type.js';
import { hasReason } from '../reasons/reasons.js';
import { defaultMonitor_ms } from '../service/release.js';
import { restartConditionOf } from '../service/release-jobs.js';
import { isJob, serviceMode } from '../service/service-mode.js';
import { byAge, newestTasks, nodesLeftOfRun, slotKeyOf } from '../task/slot-tasks.js';
import { isFinal, isStopRequested, stateOrder } from '../task/task-states.js';
import type * as model from '../types.js';
import type { TaskState, UpdateState } from '../types.js';
import { shortTime } from '../wording.js';
import type { Problem } from './report.js';

// As the managers have them, or as the API shows them.
type Service = model.Service | ApiType<model.Service>;
type Task = model.Task | ApiType<model.Task>;

/** More lines of progress are not helpful. */
const shownTasks_max = 20;
/** A service whose tasks failed this often in one slot does not just wait for another one. */
export const failures_max = 5;

/** How far a service has come towards its present spec (`GET /shoal/rollouts`): what commands wait for. */
export interface Rollout {
  ID: string;
  Name: string;
  Mode: ReturnType<typeof serviceMode>;
  /** Running tasks of the current spec; for a job, completed tasks. */
  Ready: number;
  /** Desired tasks. For a global service or job, 0 until its tasks are created, all together. */
  Desired: number;
  /** Tasks of an earlier spec that still serve. */
  Outdated?: number;
  /** For a replicated job: tasks in progress, and their limit. */
  Active?: { Count: number; Limit: number };
  /** The present task of each slot or node, unless there are many. */
  Tasks: readonly { Slot: string; State: TaskState | ''; Err: string; IsEnding: boolean }[];
  /** Whether it has tasks of the present spec, or needs none. */
  IsPlanned: boolean;
  IsReached: boolean;
  /** How long the service must stay converged to count as stable. */
  MonitorMilliseconds: number;
  Update?: { State?: UpdateState | undefined; Message?: string | undefined } | undefined;
  /** What a task is waiting for: any `node`, its own node in a global job (`own-node`), or something in progress (`other`). */
  Waiting?: { For: 'node' | 'own-node' | 'other'; Message: string } | undefined;
  /** The last failure of each slot that has had one. The cluster may no longer have the task. */
  Failures: readonly { Slot: string; At: string; TaskID?: string | undefined; Err?: string | undefined }[];
  /** Why the service will never converge, and the task whose log has details. */
  FinalFailure?: { Message: string; Task?: { ID: string; Slot: string } } | undefined;
  /** Why its tasks or its update do not work, as in the cluster's status. */
  Problems?: readonly Problem[];
  /** Normal while tasks start, but worth showing if it is still so when a command ends. */
  Warning?: string | undefined;
  /** Status to show instead of the task counts. `AwaitsUser`: the rollout does not continue automatically. */
  Note?: { Subject?: string; Message: string; AwaitsUser?: boolean };
  /** The runs of a scheduled service, oldest first. */
  Runs?: readonly ApiType<model.ScheduledRun>[] | undefined;
  /** Present for a project's service, and for all services of a stack: a command that leaves the service unfinished has then failed. */
  Release?: ReleaseProgress | undefined;
}

export interface ReleaseProgress {
  /** Absent if no release decides the outcome. */
  Phase?: model.ReleasePhase | undefined;
  /** Its number in the stack's history. */
  Deployment?: number | undefined;
  /** All tasks have run for the monitoring period. */
  IsStable: boolean;
  /** The leader still acts on a failure of the service. */
  IsWatched: boolean;
  /** Why the release looks bad. */
  Cause?: string | undefined;
  /** The same, with what has come of it. */
  Message?: string | undefined;
  /** If the service is at fault: the task whose log has details. */
  IsAtFault?: boolean;
  FailedTask?: { ID: string; Slot: string } | undefined;
  /** Sentences for a command that fails: which versions run, and what is left to the owner. */
  Outcome: readonly string[];
}

/** `tasks` are those of the service's present spec and iteration; one that waits for a certain node has its id. */
export function measureRollout(service: Service, tasks: readonly Task[], isNodeUp: (id: string) => boolean): Rollout {
  const { ID = '', Spec, UpdateStatus } = service;
  const Mode = serviceMode(Spec?.Mode);
  const isGlobal = Mode.startsWith('global');
  const isReachable = ({ NodeID }: Task) => !NodeID || isNodeUp(NodeID);
  const counted = Mode === 'global' ? withoutVacatedNodes(tasks).filter(isReachable) : tasks;
  const present = isJob(Spec?.Mode)
    ? latestRuns(tasks, isGlobal)
    : currentTasks(counted, isGlobal).filter((task) => isReachable(task) && (task.NodeID || !isGlobal));
  const Ready = present.filter(isJob(Spec?.Mode) ? isComplete : isServing).length;
  const { Replicated, ReplicatedJob } = Spec?.Mode ?? {};
  const Desired = isGlobal ? present.length : (ReplicatedJob?.TotalCompletions ?? Replicated?.Replicas ?? 1);
  const IsPlanned = tasks.length > 0 || (Desired === 0 && !isGlobal);
  const isCounted = (Desired > 0 || !isGlobal) && (ReplicatedJob ? Ready >= Desired : Ready === Desired);
  const active = present.filter(({ Status }) => !isFinal(Status?.State ?? ''));
  const failed = tasks.filter(hasTaskFailed).sort(byAge);
  return {
    ID,
    Name: Spec?.Name ?? '',
    Mode,
    Ready,
    Desired,
    ...(ReplicatedJob && { Active: { Count: active.length, Limit: ReplicatedJob.MaxConcurrent ?? Desired } }),
    Tasks: (Desired > shownTasks_max ? [] : present).map((task) => {
      const { State = '', Err = '' } = task.Status ?? {};
      return {
        Slot: slotKeyOf(task, isGlobal),
        State,
        Err,
        IsEnding: isFinal(task.DesiredState ?? '') || isFinal(State),
      };
    }),
    IsPlanned,
    IsReached: isCounted || hasRunToItsEnd(service, newestTasks(counted, isGlobal), isReachable),
    MonitorMilliseconds: monitorPeriod_ms(service),
    Update: UpdateStatus ? { State: UpdateStatus.State, Message: UpdateStatus.Message } : undefined,
    Waiting: findWaiting(service, tasks),
    Failures: [...new Map(failed.map((task) => [slotKeyOf(task, isGlobal), task]))].map(([Slot, task]) => ({
      Slot,
      At: task.Status?.AppliedAt || task.Status?.Timestamp || '',
      TaskID: task.ID,
      Err: task.Status?.Err,
    })),
  };
}

export function describeNextRun(time: string | undefined): string {
  return time ? `next run at ${shortTime(time)}` : 'no run is scheduled';
}

/** How long a service must have run as it should to count as stable. */
export function monitorPeriod_ms(service: Service): number {
  return (service.Spec?.UpdateConfig?.Monitor ?? 0) / 1e6 || defaultMonitor_ms(service as model.Service);
}

/** Whether a task of the service that completes gets no successor. */
export const mayComplete = (service: Service): boolean =>
  isJob(service.Spec?.Mode) || restartConditionOf(service as model.Service) !== 'any';

/** Whether the task has done its work. A project's server has not: a route leads to it, or it has exited before it listened where its predecessors did. */
export function hasFinished(service: Service, task: Task): boolean {
  const { Http, Readiness, Status } = task as model.Task;
  const isServer = Boolean(Http || (Readiness?.IsRequired && !Status?.ReadyAt));
  const isDown = isServer && Boolean((service as model.Service).Release) && !isJob(service.Spec?.Mode);
  return isComplete(task) && mayComplete(service) && !isDown;
}

export const hasTaskFailed = ({ Status }: Task): boolean => Status?.State === 'failed' || Status?.State === 'rejected';
const isComplete = ({ Status }: Task) => Status?.State === 'complete';
const isServing = ({ DesiredState, Status }: Task) =>
  !isFinal(DesiredState) && Status?.State === 'running' && !hasReason(Status, 'restarting');
const bySlot = (a: Task, b: Task) => (a.Slot ?? 0) - (b.Slot ?? 0) || ((a.NodeID ?? '') < (b.NodeID ?? '') ? -1 : 1);

/** Whether a service that is not always restarted has run to its end: each of its tasks has completed, or still runs. */
function hasRunToItsEnd(service: Service, newest: readonly Task[], isReachable: (task: Task) => boolean): boolean {
  if (isJob(service.Spec?.Mode) || !mayComplete(service)) return false;
  const isFine = (task: Task) => hasFinished(service, task) || (task.Status?.State === 'running' && isReachable(task));
  return newest.length >= (service.Spec?.Mode?.Replicated?.Replicas ?? 1) && newest.every(isFine);
}

/** The tasks of a global service without those of nodes that were told to stop theirs and get no other, as after a drain. */
function withoutVacatedNodes(tasks: readonly Task[]): Task[] {
  const newest = newestTasks(tasks, true);
  const isUnplaced = newest.some(({ NodeID, DesiredState }) => !NodeID && !isStopRequested(DesiredState)); // it may be the successor
  const wasStopped = ({ DesiredState, Status }: Task) =>
    isStopRequested(DesiredState) && Status?.State === 'shutdown' && !Status.Err;
  const vacated = new Set(isUnplaced ? [] : newest.filter(wasStopped).map(({ NodeID }) => NodeID));
  return tasks.filter(({ NodeID }) => !vacated.has(NodeID));
}

/** Of each slot or node, in order, the task that has completed, or else the latest. */
function latestRuns(tasks: readonly Task[], isGlobal: boolean): Task[] {
  const inOrder = [...newestTasks(tasks, isGlobal), ...tasks.filter(isComplete)];
  return [...new Map(inOrder.map((task) => [slotKeyOf(task, isGlobal), task])).values()].sort(bySlot);
}

/** The current task of each slot or node: the one that should run, and of two such tasks the newer, which is in an earlier state. */
function currentTasks(tasks: readonly Task[], isGlobal: boolean): Task[] {
  const isBefore = (task: Task, other: Task) =>
    (stateOrder(task.DesiredState ?? '') - stateOrder(other.DesiredState ?? '') ||
      stateOrder(task.Status?.State ?? '') - stateOrder(other.Status?.State ?? '')) < 0;
  const byKey = new Map<string, Task>();
  for (const task of tasks) {
    const other = byKey.get(slotKeyOf(task, isGlobal));
    if (other === undefined || isBefore(task, other)) byKey.set(slotKeyOf(task, isGlobal), task);
  }
  return [...byKey.values()].sort(bySlot);
}

function findWaiting({ Spec }: Service, tasks: readonly Task[]): Rollout['Waiting'] {
  const { Status: pending } = tasks.find(({ Status }) => Status?.State === 'pending' && Status.Err) ?? {};
  if (pending) {
    const isOnItsWay = hasReason(
      pending,
      'dependency',
      'dependency-missing',
      'earlier-job',
      'namespaces',
      'volume-node',
    );
    return { For: isOnItsWay ? 'other' : 'node', Message: pending.Err ?? '' };
  }
  const nodes = Spec?.Mode?.GlobalJob ? nodesLeftOfRun(tasks) : [];
  if (nodes.length === 0) return undefined;
  const Message =
    nodes.length > 1
      ? `waits for nodes ${nodes.join(', ')}, which are down or not accepting tasks`
      : `waits for node ${nodes[0]}, which is down or not accepting tasks`;
  return { For: 'own-node', Message };
}

export const unknownReason =
  'a task keeps failing, and the cluster keeps no failed tasks: to see why, shoal swarm update --task-history-limit 5';
