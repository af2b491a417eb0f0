import { formerTasks } from '../../../model/node/restart-window.js';
import { mustDrain, streamsOf } from '../../../model/task/draining.js';
import type { Task } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import type { ManagerAddress } from '../publishing/managers.js';
import type { HeartbeatPeriod } from '../sessions/heartbeat-period.js';
import type { Session } from '../sessions/session.js';
import { DrainGate, type DrainProgress, type DrainReport } from './drain-gate.js';
import { Idleness } from './idleness.js';
import { ManagerPeers, type ManagerPeersOptions } from './manager-peers.js';

export interface DrainCoordinatorOptions extends Omit<ManagerPeersOptions, 'onProgress' | 'onLost'> {
  store: View;
  heartbeatPeriod: HeartbeatPeriod;
  lost_ms(): number;
  /** The progress of nodes without a session that may come back with the routes that they had. */
  absentNodes(): Iterable<DrainProgress>;
  /** Some of the tasks that are held back may stop now. */
  onProgress(): void;
}

const reportsBeforeLost = 3.5; // with every second sweep of the FailureDetector
/** Idle managers report only because their clocks drift from the leader's. */
const idleInterval_ms = 60_000;

/** Tracks how far the nodes of all managers have applied the routes, and which tasks have to wait for that before they stop. */
export class DrainCoordinator {
  readonly gate: DrainGate;
  readonly peers: ManagerPeers;
  private published_ms = Number.NEGATIVE_INFINITY;
  private readonly idleness: Idleness;
  /** The index of the store at the last `publishProgress`. */
  private index = 0;
  /** The highest session epoch of all nodes; undefined when it has to be looked for. */
  private newestSession: number | undefined;
  /** Invariant: has every open session that is not settled. */
  private readonly unsettled = new Set<Session>();
  /** The tasks in the store that some manager may be holding back. */
  private readonly draining = new Set<string>();

  constructor(private readonly options: DrainCoordinatorOptions) {
    this.gate = new DrainGate(options.store, () => Math.max(options.lost_ms(), options.heartbeatPeriod.moveWindow_ms));
    this.idleness = new Idleness(options.clock);
    for (const task of options.store.list('Task')) this.taskChanged(task.ID, undefined, task);
    this.peers = new ManagerPeers({
      ...options,
      onProgress: (nodeID, progress) => {
        this.gate.setProgress(nodeID, progress);
        options.onProgress();
      },
      onLost: (nodeID, since_ms) => this.gate.markLost(nodeID, since_ms),
    });
  }

  /** Whether time alone gives `publishProgress` nothing to do at the moment. */
  get isResting(): boolean {
    const isDue = this.options.clock.monotonic() - this.published_ms >= idleInterval_ms;
    return !isDue && this.areAllIdle;
  }

  /** Whether all managers have said that they are idle, and this one still is. */
  get areAllIdle(): boolean {
    return this.peers.areAllIdle && !this.gate.hasWaitingTasks && this.idleness.check();
  }

  /** Ends this manager's idleness. The others learn of it with the next `publishProgress`. */
  wake(): void {
    this.idleness.recordActivity();
  }

  /** The next `publishProgress` tells the other managers in any case. */
  reportSoon(): void {
    this.wake();
    this.published_ms = Number.NEGATIVE_INFINITY;
  }

  /** To be called after every change of leader or membership. */
  setManagers(managers: readonly ManagerAddress[]): void {
    const { self, clock } = this.options;
    this.reportSoon(); // a new leader has to say for how long the former one has been silent
    const nodeIDs = managers.map((one) => one.nodeID);
    this.gate.setManagers([self, ...nodeIDs], clock.monotonic()); // sessions of this manager count even if it is not a member yet
    this.peers.setManagers(managers);
  }

  /**
   * The sessions of this manager or the store have made progress. If a task may wait for it (`taskMayWait`), the other managers are told at
   * once; otherwise only often enough that silence means a failure, and hardly at all while all managers are idle. Most entries stop no task, and
   * each message costs every manager.
   */
  publishProgress(index: number, taskMayWait: boolean): void {
    const { clock, lost_ms, onProgress } = this.options;
    const progress = this.recordOwnProgress(index);
    const now_ms = clock.monotonic();
    const isOverloaded = this.options.heartbeatPeriod.needed_ms > 0; // the others forget that unless it is repeated
    if (taskMayWait || isOverloaded || index !== this.index || this.gate.hasWaitingTasks)
      this.idleness.recordActivity();
    this.index = index;
    const isIdle = this.idleness.check();
    const interval_ms = this.peers.areAllIdle ? idleInterval_ms : lost_ms() / reportsBeforeLost;
    const isAwaited = taskMayWait && this.draining.size > 0;
    if (isAwaited || isIdle !== this.peers.isIdle || now_ms - this.published_ms >= interval_ms) {
      this.published_ms = now_ms;
      this.peers.broadcast(progress, isIdle);
    }
    onProgress();
  }

  /** To be called for every change of a task. Whether managers may hold it back from now on. */
  taskChanged(id: string, before: Task | undefined, after: Task | undefined): boolean {
    this.gate.recordTaskChange(id, before, after);
    const drained = this.draining.size > 0 && this.draining.delete(id);
    if (after === undefined || !this.gate.appliesTo(after)) return false;
    this.draining.add(id);
    return !drained;
  }

  /** To be called when a session was sent routes, or has reported on them. */
  routesChanged(session: Session): void {
    this.unsettled.add(session);
  }

  /** To be called when the session epoch of a node has changed; that of a missing node is 0. */
  epochChanged(before: number, after: number): void {
    if (this.newestSession === undefined) return;
    this.newestSession = after < before ? undefined : Math.max(this.newestSession, after);
  }

  /** Updates the gate with the progress of this manager's own sessions. Nothing is sent. */
  recordOwnProgress(index: number): DrainReport {
    const { self, store, absentNodes } = this.options;
    for (const session of this.unsettled) if (session.isSettled) this.unsettled.delete(session);
    this.newestSession ??= newestSession(store);
    const report = { ...drainProgressOf(this.unsettled, index, absentNodes()), newestSession: this.newestSession };
    this.gate.setProgress(self, report);
    return report;
  }
}

function newestSession(store: View): number {
  let newest = 0;
  for (const { Status } of store.list('Node')) newest = Math.max(newest, Status?.SessionEpoch ?? 0);
  return newest;
}

/** The progress of these sessions up to `index` of the store, and of `others`. Without any nothing is left to wait for. */
export function drainProgressOf(
  sessions: Iterable<Session>,
  index: number,
  others: Iterable<DrainProgress> = [],
): DrainProgress {
  let revision = index;
  const busy = new Set<string>();
  for (const session of sessions) {
    revision = Math.min(revision, session.routesAppliedUpTo(index));
    for (const id of session.tasksWithConnections) busy.add(id);
  }
  for (const other of others) {
    revision = Math.min(revision, other.revision);
    for (const id of other.tasksWithConnections) busy.add(id);
  }
  return { revision, tasksWithConnections: busy };
}

/**
 * The tasks behind the ids to which a node reports connections. `formerTasks` may be any that were draining when the node first said so. Those that
 * leave rotation later are known to it by id.
 */
export function connectedTasks(store: View, session: Session, reported: readonly string[]): string[] {
  const entries = new Set(reported);
  const entryOf = (id: string, reportedAs = id) => (entries.has(streamsOf(reportedAs)) ? streamsOf(id) : id);
  const known = reported.filter((id) => store.get('Task', id) !== undefined).map((id) => entryOf(id));
  if (!reported.includes(formerTasks)) return known;
  session.possibleFormerTasks ??= [...store.list('Task')].filter((task) => mustDrain(task)).map(({ ID }) => ID);
  return [...known, ...session.possibleFormerTasks.map((id) => entryOf(id, formerTasks))];
}
