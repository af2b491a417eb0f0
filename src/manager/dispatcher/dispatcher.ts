import * as features from '../../features/dispatcher.js';
import { startDeadline } from '../../model/async/stall-tolerant-clock.js';
import { ShoalError } from '../../model/errors.js';
import { heartbeat_ms_default } from '../../model/node/heartbeats.js';
import { isJustBackFromSilence } from '../../model/node/mass-silence.js';
import type {
  Cluster,
  DispatcherHandlers,
  FromNode,
  ManagerPeersHandlers,
  Node,
  Service,
  Task,
} from '../../model/types.js';
import { grpcStatusOf, unaryHandler } from '../../security/grpc-calls.js';
import type { Commit } from '../../store/view.js';
import { ImageIndex } from '../images/image-index.js';
import type { DispatcherFeature, DispatcherFeatureClass } from './dispatcher-feature.js';
import type { DispatcherOptions } from './dispatcher-options.js';
import { AbsentNodes, isAbsent } from './draining/absent-nodes.js';
import { connectedTasks, DrainCoordinator } from './draining/drain-coordinator.js';
import { NetworkAttachments } from './network-attachments.js';
import { AssignmentPublisher, type NodeSession } from './publishing/assignment-publisher.js';
import { AssignmentLedger, isBeingStopped } from './publishing/assignments.js';
import type { Leadership, ManagerAddress } from './publishing/managers.js';
import { NotificationBatcher, weightOfTables } from './publishing/notification-batcher.js';
import { RoutePublisher, routeMessages } from './publishing/route-publisher.js';
import { TrustPublisher } from './publishing/trust-publisher.js';
import { isMarkedSilent } from './reports/node-state.js';
import { StatusReports } from './reports/status-reports.js';
import { VolumeReports } from './reports/volume-reports.js';
import { FailureDetector } from './sessions/failure-detector.js';
import { HeartbeatPeriod } from './sessions/heartbeat-period.js';
import { HeartbeatRequests } from './sessions/heartbeat-requests.js';
import { RaftLiveness } from './sessions/raft-liveness.js';
import type { Session } from './sessions/session.js';
import { SessionRegistration } from './sessions/session-registration.js';

/**
 * How long sessions continue without a leader. An election takes less (a manager notices the loss of its leader after 1 to 2 s, and one
 * round of votes may be split), and its nodes need not look for another manager. It must stay well below the time after which the leader
 * marks the nodes of an unreachable manager as down (twice `lost_ms`).
 */
const leaderlessGrace_ms = 2_000;

/**
 * Serves the nodes that have a session with this manager: sends them their tasks, routes, managers and trusted roots, and commits what they
 * report.
 *
 * - sessions/: registration of nodes, checks of what they send, detection of lost nodes
 * - publishing/: what is sent to nodes
 * - reports/: reports on nodes, tasks and volumes on their way into the store
 * - draining/: holds a task back from stopping until no node sends it traffic
 *
 * It reads this manager's copy of the store, so every manager serves. A manager without a leader accepts no sessions, and ends the existing
 * ones when no leader is elected in time.
 */
export class Dispatcher {
  /** Invariant: one session for each node, the one with the highest epoch. */
  private readonly nodeSessions = new Map<string, NodeSession>();
  private readonly networkAttachments: NetworkAttachments;
  private readonly registration: SessionRegistration;
  private readonly absentNodes: AbsentNodes;
  private readonly drains: DrainCoordinator;
  private readonly failureDetector: FailureDetector;
  private readonly heartbeats: HeartbeatRequests;
  private readonly heartbeatPeriod: HeartbeatPeriod;
  readonly raftLiveness: RaftLiveness;
  readonly imageIndex: ImageIndex;
  private readonly statusReports: StatusReports;
  private readonly volumeReports: VolumeReports;
  private readonly features: readonly DispatcherFeature[];
  private readonly assignments: AssignmentPublisher;
  private readonly routes: RoutePublisher;
  private readonly trust: TrustPublisher;
  /** Whether sessions are accepted: there is a leader, or was until a moment ago. */
  private hadLeader = false;
  private hasEndedSessions = false;
  /** Keeps the sessions when a leader is found; undefined unless they are about to end. */
  private cancelLeaderlessEnd: (() => void) | undefined;
  private readonly notifications: NotificationBatcher;
  private taskMayWait = false;
  private isBehind = false;
  private stopped = false;
  private readonly unwatch: () => void;

  constructor(private readonly options: DispatcherOptions) {
    const { store } = options;
    const heartbeat_ms = (session?: Session) => this.heartbeatOf_ms(session);
    this.heartbeatPeriod = new HeartbeatPeriod({
      ...options,
      onChange: () => {
        this.drains.reportSoon();
        this.scheduleFlush(false);
      },
    });
    this.notifications = new NotificationBatcher(
      options.clock,
      () => this.flush(),
      () => this.assignments.hasBacklog,
    );
    this.statusReports = new StatusReports(options);
    this.volumeReports = new VolumeReports(options);
    const sessionOf = (nodeID: string) => this.nodeSessions.get(nodeID)?.session;
    const context = { ...options, sessionOf };
    this.imageIndex = new ImageIndex(context);
    this.features = [
      ...Object.values<DispatcherFeatureClass>(features).map((Feature) => new Feature(context)),
      this.imageIndex,
    ];
    this.routes = new RoutePublisher(store);
    this.trust = new TrustPublisher({ ...options, sessions: () => this.sessions() });
    const currentEpoch = (nodeID: string) => this.nodeSessions.get(nodeID)?.session.epoch;
    this.absentNodes = new AbsentNodes({ ...options, currentEpoch });
    this.drains = new DrainCoordinator({
      ...options,
      heartbeatPeriod: this.heartbeatPeriod,
      absentNodes: () => this.absentNodes.progress(),
      connect: options.connectPeer,
      silenceAsLeader_ms: () => {
        const { leads, silence_ms } = options.leadership();
        return leads ? silence_ms : undefined;
      },
      onLeaderReport: (silence_ms, isIdle) => this.raftLiveness.recordReport(silence_ms, isIdle),
      lost_ms: () => this.failureDetector.lost_ms,
      onProgress: () => {
        this.heartbeats.resume();
        this.assignments.publishDrained();
      },
    });
    this.raftLiveness = new RaftLiveness(options.clock, () => this.canRelyOnRaft);
    this.heartbeats = new HeartbeatRequests({ clock: options.clock, heartbeat_ms, sessions: () => this.sessions() });
    this.assignments = new AssignmentPublisher(store, this.nodeSessions, this.drains.gate);
    this.failureDetector = new FailureDetector({
      ...options,
      heartbeat_ms,
      sessions: () => this.sessions(),
      sessionOf,
      moveWindow_ms: () => this.heartbeatPeriod.moveWindow_ms,
      onSilent: (session) => this.endSession(session, new ShoalError('unavailable', 'no heartbeat')),
      onLost: (node) => this.statusReports.markNodeDown(node),
      areAllIdle: () => this.drains.areAllIdle,
      onManagerLate: () => this.drains.wake(),
      onSweep: (lost_ms) => {
        this.drains.peers.expire(lost_ms);
        if (!this.drains.isResting) this.scheduleFlush(false); // and the stop grace of a waiting task may be over
      },
    });
    this.networkAttachments = new NetworkAttachments({ ...options, checkServing: () => this.checkServing() });
    this.registration = new SessionRegistration({
      ...options,
      heartbeat_ms,
      raftSilence_ms: (nodeID) => this.raftLiveness.silence_ms(nodeID),
      checkServing: () => this.checkServing(),
      onOpen: (session) => this.openSession(session),
      onMessage: (session, message) => this.handleMessage(session, message),
      onClose: (session) => this.endSession(session, undefined, true),
      onAbandoned: (session) => this.failureDetector.sessionEnded(session, true),
    });
    this.unwatch = store.watch((commit) => this.handleCommit(commit));
    this.leadershipChanged();
  }

  handlers(): { Dispatcher: DispatcherHandlers; ManagerPeers: ManagerPeersHandlers } {
    return {
      Dispatcher: {
        Session: (call) => this.registration.accept(call),
        AttachNetwork: unaryHandler((request, call) =>
          this.networkAttachments.attach(this.options.identityOf(call).nodeID, request),
        ),
      },
      ManagerPeers: this.drains.peers.handlers(),
    };
  }

  /** Must be called after every change of leader or membership. */
  leadershipChanged(): void {
    if (this.stopped) return;
    const {
      hasLeader,
      isDiskFull,
      isBehind = false,
      leads,
      managers,
      lostLeaderSilence_ms = 0,
    } = this.options.leadership();
    this.isBehind = isBehind;
    if (isDiskFull) {
      this.cancelLeaderlessEnd?.();
      // Without a session a node restarts its own tasks, but kills those under a lease, whose renewal needs no write.
      const leases = leads && !isBehind ? [...this.options.store.list('Lease')] : [];
      const holders = new Set(leases.map(({ NodeID }) => NodeID));
      this.endLeaderlessSessions('the disk of this manager is full', ({ nodeID }) => holders.has(nodeID));
    } else if (hasLeader) {
      this.cancelLeaderlessEnd?.();
      this.cancelLeaderlessEnd = undefined;
      if (this.hasEndedSessions) {
        this.failureDetector.resume();
        for (const stayed of this.nodeSessions.values()) this.sendFullState(stayed);
      }
      this.hasEndedSessions = false;
      this.hadLeader = true;
    } else if (this.hadLeader && this.cancelLeaderlessEnd === undefined) {
      this.raftLiveness.recordLeaderLost(lostLeaderSilence_ms);
      this.cancelLeaderlessEnd = startDeadline(this.options.clock, leaderlessGrace_ms, () => this.endLeaderlessGrace());
    }
    this.drains.setManagers(managers);
    this.trust.publishManagers();
    this.scheduleFlush(false);
  }

  /** The index of the store up to which all nodes have applied the routes. */
  get appliedRoutesIndex(): number {
    return this.drains.gate.revision;
  }

  /** Under overload elections take longer, and so do sessions without leases. */
  private endLeaderlessGrace(): void {
    const extra_ms = leaderlessGrace_ms * (this.heartbeat_ms / this.heartbeatPeriod.configured_ms - 1);
    if (extra_ms === 0) {
      this.endLeaderlessSessions();
      return;
    }
    for (const session of [...this.sessions()])
      if (session.holdsLeases) this.endSession(session, new ShoalError('no-leader', 'this manager knows of no leader'));
    this.cancelLeaderlessEnd = startDeadline(this.options.clock, extra_ms, () => this.endLeaderlessSessions());
  }

  /** No leader was elected in time. Other managers may have one. */
  private endLeaderlessSessions(why = 'this manager knows of no leader', stays = (_session: Session) => false): void {
    this.cancelLeaderlessEnd = undefined;
    this.hadLeader = false;
    this.hasEndedSessions = true;
    for (const session of [...this.sessions()]) {
      if (stays(session)) session.send({ ManagerOutage: { Reason: why } });
      else this.endSession(session, new ShoalError('no-leader', why));
    }
    this.statusReports.clear();
  }

  /** See ManagerBackend. None without a leader, which is the greater problem. */
  unconfirmedNodeIDs(): string[] {
    const { self, store, leadership } = this.options;
    if (!leadership().hasLeader) return [];
    const currentEpoch = (nodeID: string) => this.nodeSessions.get(nodeID)?.session.epoch;
    return [...store.list('Node')]
      .filter((node) => isAbsent(node, { self, currentEpoch }) || node.Status?.HasUncheckedTasks)
      .filter(({ ID, Status }) => Status?.State === 'ready' && this.failureDetector.runsTasks(ID))
      .map(({ ID }) => ID);
  }

  /** Ends every session. The nodes connect to other managers. */
  stop(): void {
    if (this.stopped) return;
    this.stopped = true;
    this.cancelLeaderlessEnd?.();
    this.notifications.stop();
    this.unwatch();
    this.failureDetector.stop();
    this.heartbeats.stop();
    this.heartbeatPeriod.stop();
    for (const session of [...this.sessions()])
      this.endSession(session, new ShoalError('unavailable', 'this manager is stopping'));
    this.statusReports.stop();
    this.drains.peers.close();
  }

  private get heartbeat_ms(): number {
    return this.heartbeatPeriod.current_ms;
  }

  private heartbeatOf_ms(session: Session | undefined): number {
    return session?.holdsLeases ? this.heartbeatPeriod.configured_ms : this.heartbeat_ms;
  }

  /** Whether a manager that is lost would be noticed in time without the heartbeats of its node. Idle followers answer the leader once a second. */
  private get canRelyOnRaft(): boolean {
    const hasLeader = this.hadLeader && this.cancelLeaderlessEnd === undefined && !this.stopped;
    return hasLeader && this.heartbeat_ms >= heartbeat_ms_default && this.drains.areAllIdle;
  }

  private checkServing(): void {
    if (this.stopped) throw new ShoalError('unavailable', 'this manager is stopping');
    const { hasLeader, isDiskFull } = this.options.leadership();
    if (isDiskFull) throw new ShoalError('no-leader', 'the disk of this manager is full');
    if (!hasLeader) throw new ShoalError('no-leader', 'this manager knows of no leader');
  }

  // ------------------------------------------------------------ sessions

  private *sessions(): Iterable<Session> {
    for (const { session } of this.nodeSessions.values()) yield session;
  }

  private openSession(session: Session): void {
    const { store, clock, log } = this.options;
    const { nodeID, epoch } = session;
    this.checkServing();
    const older = this.nodeSessions.get(nodeID)?.session;
    if (older !== undefined) this.endSession(older, supersededSession(nodeID));
    const ledger = new AssignmentLedger(nodeID, (task) => this.drains.gate.mustKeepRunning(task, clock.monotonic()));
    this.nodeSessions.set(nodeID, { session, ledger });
    log.info('session opened', { node: nodeID, epoch });
    session.send({
      Welcome: {
        NodeID: nodeID,
        ClusterID: store.cluster()?.ID ?? '',
        HeartbeatPeriod: Math.round(this.heartbeat_ms * 1e6),
      },
    });
    this.trust.publishAllTo(session);
    session.send({ NodeRole: { Role: store.get('Node', nodeID)?.Spec?.Role ?? 'worker' } });
    this.sendFullState({ session, ledger });
    for (const feature of this.features) feature.sessionOpened?.(session);
    this.scheduleFlush();
  }

  private sendFullState({ session, ledger }: NodeSession): void {
    const { store, clock } = this.options;
    const parts = this.features.map((feature) => feature.routesFor?.(session, { isFull: true }));
    if (isJustBackFromSilence(store.cluster(), store.get('Node', session.nodeID), clock.now()))
      parts.push({ AwaitsAdoptions: true });
    session.send({ Routes: Object.assign({ Full: true, Revision: store.index }, this.routes.all(), ...parts) });
    session.recordSentRoutes(store.index);
    this.drains.routesChanged(session);
    this.drains.recordOwnProgress(store.index); // until the node has applied these routes it may send traffic to tasks that are stopping
    session.send({ Assignments: ledger.full(store) }); // after the routes, which describe the networks that the tasks use
  }

  /** Ends a session, unless the node has closed it. An error is sent to the node. */
  private endSession(session: Session, error?: ShoalError, isClosedByNode = false): void {
    session.end(error && grpcStatusOf(error));
    if (this.nodeSessions.get(session.nodeID)?.session !== session) return; // a newer one has replaced it
    this.nodeSessions.delete(session.nodeID);
    this.volumeReports.forget(session.nodeID);
    this.options.log.info('session ended', {
      node: session.nodeID,
      epoch: session.epoch,
      ...(error && { reason: error.message }),
    });
    this.failureDetector.sessionEnded(session, isClosedByNode);
    this.absentNodes.sessionEnded(session, isClosedByNode);
    this.scheduleFlush();
  }

  // ------------------------------------------------------------ messages of nodes

  private handleMessage(session: Session, message: FromNode): void {
    const { Heartbeat, TaskReports, RoutesApplied, RoutesRemoved, NodeReport, VolumeReport } = message;
    if (this.nodeSessions.get(session.nodeID)?.session !== session) return; // a message of a session that has ended
    session.recordActivity();
    if (Heartbeat && !Heartbeat.Requested) session.acknowledge(this.heartbeatOf_ms(session));
    if (message.LeaseRequest) session.recordLeaseRequest(this.heartbeatPeriod.configured_ms);
    // In an outage a report would wait until its end, when the node may have restarted the task.
    if (TaskReports && !this.hasEndedSessions)
      for (const report of TaskReports.Reports) this.statusReports.addTaskReport(session.nodeID, report);
    if (RoutesApplied) {
      const busy = connectedTasks(this.options.store, session, RoutesApplied.ConnectedTaskIDs);
      session.recordAppliedRoutes(RoutesApplied.Revision, busy);
      this.drains.routesChanged(session);
      this.scheduleFlush();
    }
    if (RoutesRemoved) session.removesRoutes = true;
    if (NodeReport) this.statusReports.addNodeReport(session, NodeReport);
    if (VolumeReport) this.volumeReports.add(session.nodeID, VolumeReport);
    for (const feature of this.features) feature.receive?.(session, message);
  }

  // ------------------------------------------------------------ changes of the store

  private handleCommit(commit: Commit): void {
    this.heartbeatPeriod.recordCommit();
    this.routes.recordCommit(commit);
    this.volumeReports.recordCommit(commit);
    let ends = false;
    for (const { kind, id, before, after } of commit.changes) {
      if (kind === 'Task') {
        this.assignments.recordTaskChange(before as Task | undefined, after as Task | undefined);
        const beginsToDrain = this.drains.taskChanged(id, before as Task | undefined, after as Task | undefined);
        ends ||= beginsToDrain || isBeingStopped(before as Task | undefined, after as Task | undefined);
      } else if (kind === 'Service') {
        this.assignments.recordServiceChange(before as Service | undefined, after as Service | undefined);
      } else if (kind === 'Cluster') {
        this.trust.publishRoots();
        this.assignments.recordClusterChange(before as Cluster | undefined, after as Cluster | undefined);
      } else if (kind === 'Node') this.handleNodeChange(id, before as Node | undefined, after as Node | undefined);
    }
    for (const feature of this.features) feature.recordCommit?.(commit);
    this.scheduleFlush(ends);
  }

  private handleNodeChange(id: string, before: Node | undefined, after: Node | undefined): void {
    const [formerEpoch, epoch] = [before?.Status?.SessionEpoch ?? 0, after?.Status?.SessionEpoch ?? 0];
    this.absentNodes.nodeChanged(id);
    if (epoch !== formerEpoch) {
      this.drains.epochChanged(formerEpoch, epoch);
      this.taskMayWait = true; // until all managers have reported since the newest session was opened
    }
    if ((after?.Spec?.Role === 'manager') !== (before?.Spec?.Role === 'manager')) this.trust.publishManagers();
    if (isMarkedSilent(after?.Status) && !isMarkedSilent(before?.Status)) this.drains.peers.suspect(id);
    const session = this.nodeSessions.get(id)?.session;
    if (session === undefined) return;
    if (after === undefined) {
      this.endSession(session, new ShoalError('node-removed', `node ${id} was removed from the cluster`));
      return;
    }
    // With this or another manager. The reason tells a node that is moving that the answer to its registration is on the way.
    if (epoch > session.epoch) this.endSession(session, supersededSession(id));
    else if (epoch === session.epoch && isMarkedSilent(after.Status)) {
      this.endSession(session, new ShoalError('unavailable', `node ${id} was marked down; re-registering`));
    } else if (after.Spec?.Role !== before?.Spec?.Role) {
      session.send({ NodeRole: { Role: after.Spec?.Role ?? 'worker' } });
    }
  }

  /** Publishes changes soon. `taskMayWait`: this or another manager may hold back a task that can stop now. */
  private scheduleFlush(awaited = true): void {
    this.taskMayWait ||= awaited;
    this.notifications.schedule();
  }

  /**
   * Sends all changes to the nodes, routes first: a node must stop sending traffic to a task before the task stops. Returns its weight in
   * messages.
   */
  private flush(): number {
    const { store } = this.options;
    const changes = this.routes.takeChanges();
    const changed = this.features.filter((feature) => feature.takeRoutesChanged?.());
    let sent = changes === undefined ? 0 : weightOfTables(this.routes.size);
    if (changes !== undefined || changed.length > 0) {
      const messageWith = routeMessages(store.index, changes);
      for (const session of this.sessions()) {
        const message = messageWith(changed.map((feature) => feature.routesFor?.(session)));
        if (message === undefined) continue;
        session.send(message);
        session.recordSentRoutes(store.index);
        this.drains.routesChanged(session);
        sent++;
      }
    }
    sent += this.assignments.publish();
    // An index that stands still would hold back every task that is to stop; a silent manager soon no longer counts.
    if (!this.isBehind) this.drains.publishProgress(store.index, this.taskMayWait);
    this.taskMayWait = false;
    return sent;
  }
}

/** For a session that a newer one of the node has replaced. */
function supersededSession(nodeID: string): ShoalError {
  return new ShoalError('out-of-sequence', `node ${nodeID} has opened another session`);
}

export type { Leadership, ManagerAddress };
