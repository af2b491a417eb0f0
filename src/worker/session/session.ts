import type { TaskReport } from '../../model/types.js';
// The session with a manager. In: status reports and descriptions of the node. Out: assignments, routes, the node's role, trusted roots.
// manager-selector.ts chooses the manager, connection-attempt.ts is one gRPC stream to it, heartbeats.ts keeps that alive.

import { Backoff } from '../../model/async/backoff.js';
import { waitAtMost } from '../../model/async/pause.js';
import { ShoalError } from '../../model/errors.js';
import type { Runtime } from '../../model/runtime.js';
import type {
  Assignments,
  AttachNetworkRequestInit,
  DispatcherClient,
  FromNodeInit,
  HelloInit,
  Managers,
  NodeReportInit,
  NodeRole,
  Routes,
  Task,
  TaskStatus,
  ToNode,
  TrustRoots,
} from '../../model/types.js';
import { ConnectionAttempt, registrationTimeout_ms } from './connection-attempt.js';
import { type ManagerCandidate, ManagerSelector } from './manager-selector.js';

/** Messages of the session, in the order in which the manager sent them. */
export interface SessionHandlers {
  onAssignments(assignments: Assignments): void;
  onRoutes(routes: Routes): void;
  /** Every message, also those that have a handler of their own. */
  onMessage?(message: ToNode): void;
  /** All managers of the cluster. The node stores them for its next start. */
  onManagers(managers: Managers): void;
  onTrust(roots: TrustRoots): void;
  /** The node's desired role. */
  onRole(role: NodeRole): void;
  /** The cluster refuses the node. `isRemoval`: it was removed from the cluster. */
  onRefused(reason: string, about: { isRemoval: boolean }): void;
  onState(state: SessionState): void;
}
export interface SessionState {
  connected: boolean;
  /** Node id of the session's manager; '' while disconnected. */
  manager: string;
  /** Why the node is disconnected. */
  reason: string;
}

export interface SessionOptions extends Runtime {
  /** Id of this node. */
  self: string;
  /** Previously known managers, host:port. At least one must be running. */
  managers: readonly { nodeID: string; address: string }[];
  connect(address: string): DispatcherClient;
  /** Describes the node; called for each new session. */
  hello(): Promise<HelloInit>;
  /** While this node is a manager: what Raft says of another one, see RaftLiveness. */
  raftSilence_ms?: ((managerID: string) => number | undefined) | undefined;
  handlers: SessionHandlers;
}

/** Each has at most 16 KiB, so that a message stays below the size that managers accept from workers. */
const reportsPerMessage_max = 200;
/** Half a megabyte; a task with more has a message of its own. */
const portsPerMessage_max = 10_000;
const backoffRange_ms = { least: 50, most: 1_000 };
/**
 * Connecting takes a few round trips and two signatures. On overloaded machines the minimum is too short: it doubles after each round in
 * which all managers failed. While some respond, and only refuse during a long election, a dead one must not hold the node up until the new leader
 * takes it for lost.
 */
const responseTimeoutRange_ms = { least: 1_000, most: registrationTimeout_ms, mostWhileSomeRespond: 2_000 };
/**
 * Sessions that end sooner count as failed: two daemons with the same identity (a cloned machine) terminate each other's sessions. Longer
 * than any backoff, so that waiting does not count as being connected.
 */
const stableAfter_ms = 3_000;
/** Interval between attempts to return to the preferred manager: short at first, because it may be restarting. */
const preferredRetryRange_ms = { least: 1_000, most: 30_000 };
/** A handshake and a commit are six round trips: a second with 80 ms each way. */
const leaveTimeout_ms = 2_000;

/**
 * The node's session with a manager. There is one at a time; when it is lost, another manager is tried at once. Tasks and routes keep
 * working without a session.
 */
export class ManagerSession {
  private readonly selector: ManagerSelector;
  /** The open session, or the one being opened. */
  private current: ConnectionAttempt | undefined;
  /** A session with the preferred manager that is being opened while `current` is still open. */
  private preferredAttempt: ConnectionAttempt | undefined;
  private cancelRetry = () => {};
  private cancelSwitch = () => {};
  private readonly backoff: Backoff;
  private readonly responseTimeout = new Backoff(responseTimeoutRange_ms.least, responseTimeoutRange_ms.most);
  private readonly preferredBackoff: Backoff;
  private opened_ms: number | undefined;
  /** Managers whose failure was already logged as a warning during this outage. */
  private readonly loggedManagers = new Set<string>();
  private stopped = false;
  private isLeaving = false;

  constructor(private readonly options: SessionOptions) {
    const { random } = options;
    this.selector = new ManagerSelector(options.self, options.managers, random);
    this.backoff = new Backoff(backoffRange_ms.least, backoffRange_ms.most, random);
    this.preferredBackoff = new Backoff(preferredRetryRange_ms.least, preferredRetryRange_ms.most, random);
    this.connect();
  }

  /**
   * Sends status reports. They are dropped while disconnected: the next session starts with a full set of assignments, and the agent
   * reports the differences.
   */
  report(reports: { taskID: string; status: TaskStatus }[]): void {
    let Reports: TaskReport[] = [];
    let ports = 0;
    const send = () => {
      if (Reports.length > 0) this.current?.send({ TaskReports: { Reports } });
      [Reports, ports] = [[], 0];
    };
    for (const { taskID, status } of reports) {
      const own = status.Addresses.length + (status.PortStatus?.Ports.length ?? 0);
      if (Reports.length === reportsPerMessage_max || ports + own > portsPerMessage_max) send();
      Reports.push({ TaskID: taskID, Status: { ...status, Reasons: [] }, Reasons: status.Reasons });
      ports += own;
    }
    send();
  }

  /** Acknowledges that the data plane applied `revision`. The tasks are no longer load-balanced but still have open connections. */
  routesApplied(revision: number, tasksWithOpenConnections: readonly string[]): void {
    this.current?.send({ RoutesApplied: { Revision: revision, ConnectedTaskIDs: [...tasksWithOpenConnections] } });
  }

  /** Requests an address for an unmanaged container. Throws the manager's error, or `unavailable` while disconnected. */
  async attachNetwork(request: AttachNetworkRequestInit): Promise<Task> {
    if (this.current === undefined) throw new ShoalError('unavailable', 'this node has no session with a manager');
    const { Task } = await this.current.attachNetwork(request);
    if (Task === null) throw new ShoalError('internal', 'AttachNetwork: the manager returned no task');
    return Task;
  }

  /** Sends a changed description or state of the node. */
  reportNode(report: NodeReportInit): void {
    this.current?.reportNode(report);
    this.preferredAttempt?.reportNode(report);
  }

  /** Dropped while disconnected. */
  send(message: FromNodeInit): void {
    this.current?.send(message);
  }

  /** A manager announced itself, because it has no session with this node. Does nothing while there is one with another manager. */
  managerAnnounced(nodeID: string, address: string): void {
    if (this.isOpen) return;
    this.selector.add(nodeID, address);
    this.retryNow();
  }

  /** The managers are at these addresses, and no longer where they were. */
  managersMoved(addresses: readonly string[]): void {
    this.selector.setManagers(addresses.map((address) => ({ nodeID: '', address, preferred: false })));
    this.retryNow();
  }

  get isOpen(): boolean {
    return this.opened_ms !== undefined;
  }

  /** Reconnects without waiting for the backoff. For when the reason of a refusal may be gone. */
  retryNow(): void {
    this.backoff.reset();
    if (this.current !== undefined || this.stopped) return;
    this.cancelRetry();
    this.connect();
  }

  /**
   * To be called before this process stops: a manager that serves its own node is missed only together with it, so the session moves to another manager,
   * which then sees it end. Resolves when it has moved, or cannot.
   */
  async leaveOwnManager(): Promise<void> {
    this.isLeaving = true;
    const other = this.current && this.selector.replacementForSelf(this.current.address);
    if (other === undefined) return;
    await waitAtMost(this.options.clock, leaveTimeout_ms, (end) => {
      this.cancelSwitch();
      this.switchTo(other, end);
    });
  }

  /** Call before `stop` unless the routes outlast the daemon: managers then hold no task back for this node. */
  routesRemoved(): void {
    this.current?.send({ RoutesRemoved: {} });
  }

  /** Closes the session, so that the manager notices immediately. */
  stop(): void {
    this.stopped = true;
    this.cancelRetry();
    this.cancelSwitch();
    this.current?.close();
    this.preferredAttempt?.close();
    this.current = undefined;
    this.preferredAttempt = undefined;
  }

  private connect(): void {
    const manager = this.selector.next();
    const attempt: ConnectionAttempt = this.open(manager, {
      onWelcome: () => this.onOpened(manager),
      onEnd: (reason) => {
        if (this.current === attempt) this.onLost(manager, reason);
      },
    });
    this.current = attempt;
  }

  private open(
    { nodeID, address }: ManagerCandidate,
    events: { onWelcome(): void; onEnd(reason: ShoalError): void },
  ): ConnectionAttempt {
    const { connect, hello, clock, raftSilence_ms } = this.options;
    const { most, mostWhileSomeRespond } = responseTimeoutRange_ms;
    const timeout_ms_max = this.selector.isAnyResponsive() ? mostWhileSomeRespond : most;
    return new ConnectionAttempt({
      address,
      connect,
      hello,
      clock,
      raftSilence_ms: () => raftSilence_ms?.(nodeID),
      responseTimeout_ms: Math.min(this.responseTimeout.delay_ms, timeout_ms_max),
      ...events,
      onMessage: (message) => this.onMessage(message),
    });
  }

  private onOpened({ nodeID, address }: ManagerCandidate): void {
    this.opened_ms = this.options.clock.monotonic();
    this.responseTimeout.reset();
    this.selector.succeeded(address);
    this.options.log.info('session opened', { manager: nodeID || address });
    this.options.handlers.onState({ connected: true, manager: nodeID, reason: '' });
  }

  private onLost({ address }: ManagerCandidate, error: ShoalError): void {
    const { log, handlers, clock } = this.options;
    this.cancelSwitch();
    const { preferredAttempt } = this;
    this.preferredAttempt = undefined;
    if (error.code === 'out-of-sequence' && preferredAttempt !== undefined) {
      this.current = preferredAttempt; // the registration that ended this session has succeeded; its answer is on the way
      return;
    }
    this.current = undefined;
    preferredAttempt?.close();
    this.selector.failed(address, { answered: error.code !== 'unavailable' });
    const wasStable = this.opened_ms !== undefined && clock.monotonic() - this.opened_ms >= stableAfter_ms;
    this.opened_ms = undefined;
    const reason = error.message;
    if (wasStable) this.loggedManagers.clear();
    log[this.loggedManagers.has(address) ? 'debug' : 'warn']('no session with a manager', { manager: address, reason });
    this.loggedManagers.add(address);
    handlers.onState({ connected: false, manager: '', reason });
    const isRemoval = error.code === 'node-removed';
    if (isRemoval || error.code === 'forbidden') handlers.onRefused(reason, { isRemoval });
    if (this.stopped) return;
    // Another manager is tried immediately. Backoff starts once all have failed, or another daemon with this identity took over.
    const triedAll = this.selector.haveAllFailed();
    if (wasStable) this.backoff.reset();
    const mustWait = triedAll || (!wasStable && error.code === 'out-of-sequence');
    const delay_ms = mustWait ? this.backoff.next_ms() : 0;
    if (triedAll) this.responseTimeout.next_ms();
    this.cancelRetry = clock.after(delay_ms, () => this.connect());
  }

  private onMessage(message: ToNode): void {
    const { Assignments, Routes, NodeRole, Managers, TrustRoots } = message;
    const { handlers } = this.options;
    if (Assignments) handlers.onAssignments(Assignments);
    if (Routes) handlers.onRoutes(Routes);
    handlers.onMessage?.(message);
    if (TrustRoots) handlers.onTrust(TrustRoots);
    if (NodeRole) handlers.onRole(NodeRole.Role);
    if (Managers) this.managersChanged(Managers);
  }

  // ------------------------------------------------------------ moving to the preferred manager

  private managersChanged(managers: Managers): void {
    this.selector.setManagers(
      managers.Managers.map((one) => ({ nodeID: one.NodeID, address: one.Addr, preferred: one.Preferred })),
    );
    this.options.handlers.onManagers(managers);
    this.considerPreferred();
  }

  /** Switches to the preferred manager: at once if it has not failed, else after a delay. */
  private considerPreferred(): void {
    this.cancelSwitch();
    const preferred = this.current && this.selector.preferredOver(this.current.address);
    if (
      preferred === undefined ||
      this.preferredAttempt?.address === preferred.address ||
      this.isLeaving ||
      this.stopped
    )
      return;
    const delay_ms = preferred.failed ? this.preferredBackoff.next_ms() : 0;
    this.cancelSwitch = this.options.clock.after(delay_ms, () => this.switchTo(preferred));
  }

  /** Keeps the current session open until the new one is. */
  private switchTo(manager: ManagerCandidate, settled = () => {}): void {
    if (this.current === undefined || this.current.address === manager.address) return;
    this.preferredAttempt?.close();
    const attempt: ConnectionAttempt = this.open(manager, {
      onWelcome: () => {
        if (this.current !== attempt) this.current?.close();
        this.current = attempt;
        this.preferredAttempt = undefined;
        this.preferredBackoff.reset();
        this.onOpened(manager);
        settled();
      },
      onEnd: (reason) => {
        settled();
        if (this.current === attempt) this.onLost(manager, reason);
        if (this.preferredAttempt !== attempt) return;
        this.preferredAttempt = undefined;
        this.selector.failed(manager.address, { answered: reason.code !== 'unavailable' });
        this.considerPreferred();
      },
    });
    this.preferredAttempt = attempt;
  }
}
