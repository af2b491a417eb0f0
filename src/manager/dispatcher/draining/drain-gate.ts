import { drainLimits, hasAddress, mustDrain, streamsOf } from '../../../model/task/draining.js';
import { isTaskReady } from '../../../model/task/readiness.js';
import { drainTime_ms_max, stopGracePeriod_ms } from '../../../model/task/stop-grace-period.js';
import type { Task } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import { discoveryTime_ms, hasTaskInRotation } from '../../reconcile/networking/discovering-proxies.js';
import { isBeingMoved } from '../../reconcile/placement/rebalancing.js';
import { isPreempted } from '../../reconcile/slots/task-state.js';

/** Nodes get this long to report a task's requests, however short its stop grace period is. */
const report_ms = 2_000;

/** How far the nodes of one manager have applied the routes. */
export interface DrainProgress {
  /** All of its sessions have applied the routes of the store up to this index. */
  revision: number;
  /** Tasks that get no new connections, but to which one of its nodes still has open ones. See `streamsOf`. */
  tasksWithConnections: ReadonlySet<string>;
}

export interface DrainReport extends DrainProgress {
  /** The highest session epoch that the manager knew of. Reports with the same one agree on which manager has which node. */
  newestSession: number;
}

/**
 * Decides when a task may be told to stop: when no node sends it new connections and none has open ones, or when its time limit is
 * over. A manager without reports blocks this for `lost_ms`; then it no longer counts, since its nodes have lost their sessions by then.
 *
 * Proxies that discover tasks acknowledge nothing, so for them the task is kept until they have had time to ask again.
 */
export class DrainGate {
  /** Invariant: every tracked manager is either in `progress` or in `silentSince`. */
  private readonly progress = new Map<string, DrainReport>();
  /** Managers that have not reported their progress, and since when. */
  private readonly silentSince = new Map<string, number>();
  /** Since when each task has been held back, and the `discoveryTime_ms` of its service then. */
  private readonly waiting = new Map<string, { since: number; discovery_ms: number }>();
  /** Running tasks that have lost their last address. Nodes may still have routes or connections to them. */
  readonly #formerlyReachable = new Set<string>();

  constructor(
    private readonly store: View,
    private readonly lost_ms: () => number,
  ) {}

  /** Sets the managers to track, by node id, including this one. */
  setManagers(nodeIDs: readonly string[], now_ms: number): void {
    const counting = new Set(nodeIDs);
    for (const id of this.progress.keys()) if (!counting.has(id)) this.progress.delete(id);
    for (const id of this.silentSince.keys()) if (!counting.has(id)) this.silentSince.delete(id);
    for (const id of counting) if (!this.isTracked(id)) this.silentSince.set(id, now_ms);
  }

  /** Reports of other managers are ignored. */
  setProgress(nodeID: string, progress: DrainReport): void {
    if (!this.isTracked(nodeID)) return;
    this.progress.set(nodeID, progress);
    this.silentSince.delete(nodeID);
  }

  /** The connection to the manager is lost. It counts again once it reports its progress. */
  markLost(nodeID: string, now_ms: number): void {
    if (this.progress.delete(nodeID)) this.silentSince.set(nodeID, now_ms);
  }

  recordTaskChange(id: string, before: Task | undefined, after: Task | undefined): void {
    if (after?.Status?.State !== 'running' || hasAddress(after)) this.#formerlyReachable.delete(id);
    else if (before !== undefined && hasAddress(before)) this.#formerlyReachable.add(id);
  }

  appliesTo(task: Task): boolean {
    return mustDrain(task, this.#formerlyReachable.has(task.ID));
  }

  /** Whether a task that is to stop must still be sent to its node as running. Such tasks are remembered, see `waitingTasks`. */
  mustKeepRunning(task: Task, now_ms: number): boolean {
    const wait = this.appliesTo(task) ? (this.waiting.get(task.ID) ?? this.beginWait(task, now_ms)) : undefined;
    if (wait !== undefined) {
      const waited_ms = now_ms - wait.since;
      const awaitsProxies = waited_ms < wait.discovery_ms && hasTaskInRotation(this.store, task);
      if (awaitsProxies || (waited_ms < this.#timeLimit_ms(task) && !this.isDrained(task, now_ms))) {
        this.waiting.set(task.ID, wait);
        return true;
      }
    }
    this.waiting.delete(task.ID);
    return false;
  }

  /** Tasks that are held back. They have to be checked again after every progress. */
  waitingTasks(): string[] {
    return [...this.waiting.keys()];
  }

  get hasWaitingTasks(): boolean {
    return this.waiting.size > 0;
  }

  /** The index of the store up to which the nodes of all managers that report have applied the routes. */
  get revision(): number {
    return Math.min(...Array.from(this.progress.values(), ({ revision }) => revision));
  }

  isWaiting(taskID: string): boolean {
    return this.waiting.has(taskID);
  }

  /** The task was removed, or its node has its session with another manager. */
  removeTask(taskID: string): void {
    this.waiting.delete(taskID);
  }

  private beginWait({ ServiceID }: Task, now_ms: number) {
    return { since: now_ms, discovery_ms: discoveryTime_ms(this.store, this.store.get('Service', ServiceID)) };
  }

  #timeLimit_ms(task: Task): number {
    if (isBeingMoved(task) && task.DesiredState === 'shutdown') return drainTime_ms_max; // nobody waits for it
    if (this.#isReported(task.ID)) return limitsOf(this.store, task).requests_ms;
    const index = task.Version?.Index ?? 0;
    if (this.revision >= index && this.#isReported(streamsOf(task.ID))) return limitsOf(this.store, task).streams_ms;
    return Math.max(stopGracePeriod_ms(task.Spec), report_ms);
  }

  #isReported(entry: string): boolean {
    return [...this.progress.values()].some(({ tasksWithConnections }) => tasksWithConnections.has(entry));
  }

  private isTracked(nodeID: string): boolean {
    return this.progress.has(nodeID) || this.silentSince.has(nodeID);
  }

  private isDrained(task: Task, now_ms: number): boolean {
    for (const since of this.silentSince.values()) if (now_ms - since < this.lost_ms()) return false;
    if (this.revision < (task.Version?.Index ?? 0)) return false;
    if (this.#isReported(task.ID) || this.#isReported(streamsOf(task.ID))) return false;
    return this.coversAllNodes();
  }

  /** A node that moves to another manager is in no report between the first of its former manager without it, and the first of its new one with it. */
  private coversAllNodes(): boolean {
    const epochs = new Set([...this.progress.values()].map(({ newestSession }) => newestSession));
    return epochs.size <= 1;
  }
}

/** Another task waits for the resources of a preempted task, and for a lease, as held clients do for the last task. The successor of a task without an address waits only briefly. */
function limitsOf(view: View, task: Task) {
  if (isPreempted(task) || task.Spec?.LeaseMilliseconds !== undefined || !hasAddress(task)) return drainLimits.held;
  for (const other of view.tasksOfService(task.ServiceID))
    if (other.DesiredState === 'running' && isTaskReady(other)) return drainLimits.served;
  return drainLimits.held;
}
