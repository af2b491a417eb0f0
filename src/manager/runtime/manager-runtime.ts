import { type MigratingOptions, MigratingStore } from '../../migrations/migrating-store.js';
import { type RPCServices, type ServiceName, serviceDefinition } from '../../model/encoding/rpc.js';
import { messageOf } from '../../model/errors.js';
import { runtimeOf } from '../../model/runtime.js';
import type {
  Actor,
  IssuedCertificate,
  ManagerPeersClient,
  Node,
  NodeRole,
  StateCopyClient,
  TransactionInit,
} from '../../model/types.js';
import type { RaftNode, StateMachine } from '../../raft/node.js';
import type { ClientIdentity } from '../../security/certificates/external-ca.js';
import type { PeerAuthorizer, ServiceHost } from '../../security/identity.js';
import { Store } from '../../store/store.js';
import type { Change, Commit, View } from '../../store/view.js';
import { issueOwnCertificate } from '../ca/own-certificate.js';
import { certificateAuthorityHandlers } from '../ca/rpc-handlers.js';
import { type SwarmUpdate, updateSwarm } from '../ca/update-swarm.js';
import type { OutsideAccess } from '../controllers/controller.js';
import { createControllers } from '../controllers/leader-controllers.js';
import { ControllerRunner } from '../controllers/runner.js';
import { Dispatcher, type ManagerAddress } from '../dispatcher/dispatcher.js';
import { EventHistory } from '../event-store/event-history.js';
import { ImageDirectory } from '../images/image-directory.js';
import { ImageOffers } from '../images/image-offers.js';
import { LostLeader } from '../images/lost-leader.js';
import { ManagerAnnouncer } from '../membership/announce-managers.js';
import { authorizeByState } from '../membership/authorization.js';
import { demoteLostManagers } from '../membership/demote-lost-managers.js';
import { removeNode } from '../membership/removal.js';
import { checkRoleChange } from '../membership/role-change-checks.js';
import { membershipHandlers } from '../membership/rpc-handlers.js';
import { waitForRaftStatus } from '../membership/wait-for-raft-status.js';
import { RaftStore } from '../replicated-store/raft-store.js';
import type { ReplicatedStore } from '../replicated-store/replicated-store.js';
import { StateCopy, stateCopyHandlers } from '../replicated-store/state-copy.js';
import { ClusterUploads } from '../uploads/cluster-uploads.js';
import type { UploadStore } from '../uploads/upload-store.js';
import { LoadMonitor } from '../usage/load-monitor.js';
import type { NodeLoadSource } from '../usage/node-usage-client.js';
import { ClusterClock } from './cluster-clock.js';
import { applyClusterSettings } from './cluster-settings.js';
import { dispatcherLeadership, type ManagerState, managerStates } from './manager-states.js';
import { NodeConnections, type NodeConnectionsOptions } from './node-connections.js';
import { countTasks } from './task-metrics.js';

/** A state machine with the feature level of its state: src/model/feature-level.ts. */
export type LeveledStateMachine = StateMachine & { readonly featureLevel: number };

export interface OpenedRaft {
  node: RaftNode;
  /** Whether all other members are connected, each with a build that supports the feature level. */
  supportsLevel(level: number): boolean;
  /** Stops it and takes its service off the cluster port. */
  close(): Promise<void>;
}

/** The node's cluster port, as far as a manager uses it. */
export interface ClusterPort extends ServiceHost {
  /** Returns a function that restores the previous authorizer. */
  setAuthorizer(guard: PeerAuthorizer): () => void;
  /** Closes connections of nodes that the authorizer now rejects. */
  closeUnauthorized(): void;
}

export interface ManagerOptions extends NodeConnectionsOptions, MigratingOptions {
  /** This manager's membership of the Raft group, replicating the state machine. */
  openRaft: (stateMachine: LeveledStateMachine) => Promise<OpenedRaft>;
  /** The managers' services are mounted on it. */
  listener: ClusterPort;
  /** What this manager authenticates with at an external CA. */
  clientCertificate: () => ClientIdentity;
  connectPeer: (manager: ManagerAddress) => ManagerPeersClient;
  /** Without it, reads fail while a full disk keeps this manager behind the others. */
  connectStateCopy?: (manager: ManagerAddress) => StateCopyClient;
  /** It becomes the only manager of a cluster that lost its others: no manager is added before `demoteLostManagers`. */
  isForcedNewCluster: boolean;
  /** The key that managers are locked with ('': none), as of this version of the cluster object. */
  onUnlockKey: (unlockKey: string, asOf: number) => void;
  /** Undefined in simulations. */
  uploadStore?: UploadStore;
  /** For simulations; by default the node's cluster port is asked. */
  connectLoad?: (node: Node) => NodeLoadSource;
  /** See ControllerInputs. */
  newestLevel?: number | undefined;
  /** What the controllers of features reach outside the cluster. */
  outside?: OutsideAccess | undefined;
}

const revocationNotice_ms = 1_000;

/** Whether a node was removed or demoted. */
function revokesAccess({ kind, before, after }: Change): boolean {
  if (kind !== 'Node') return false;
  const isManager = (node: Change['after']) => (node as Node | undefined)?.Spec?.Role === 'manager';
  return after === undefined || (isManager(before) && !isManager(after));
}

/** Everything that runs on managers only. */
export class ManagerRuntime {
  readonly raft: RaftNode;
  readonly nodes: NodeConnections;
  readonly images: ImageOffers;
  readonly uploads: ClusterUploads | undefined;
  readonly #options: ManagerOptions;
  readonly #store: Store;
  readonly #replicated: ReplicatedStore;
  readonly #closeRaft: () => Promise<void>;
  readonly #supportsLevel: (level: number) => boolean;
  /** Whether managers may be added to the Raft group, and removed. */
  #canChangeMembers: boolean;
  #cancelRecheck = () => {};
  #dispatcher: Dispatcher | undefined;
  readonly #cleanups: (() => void | Promise<void>)[] = [];
  #stateCopy: StateCopy | undefined;

  private constructor(
    options: ManagerOptions,
    store: Store,
    readonly events: EventHistory,
    { node, close, supportsLevel }: OpenedRaft,
  ) {
    this.#options = options;
    this.#canChangeMembers = !options.isForcedNewCluster;
    this.#store = store;
    this.raft = node;
    this.#closeRaft = close;
    this.#supportsLevel = supportsLevel;
    this.#replicated = new MigratingStore(new RaftStore(node, store, options.metrics), store, options);
    this.nodes = new NodeConnections(options, store);
    const reportedSilence_ms = (nodeID: string) => this.#dispatcher?.raftLiveness.reportedSilence_ms.get(nodeID);
    const lostLeader = new LostLeader(() => node.status(), reportedSilence_ms, options.clock);
    this.#cleanups.push(node.onStatus(() => lostLeader.statusChanged()));
    this.images = new ImageOffers({
      isGone: (nodeID) => lostLeader.isGone(nodeID),
      view: store,
      dialer: options.dialer,
      dialAddress: this.nodes.dialAddress,
      ...runtimeOf(options, 'images'),
    });
    this.#cleanups.push(() => this.images.close());
    this.uploads = options.uploadStore && new ClusterUploads(options.uploadStore, this, options);
  }

  /** Restores the state from disk and joins the Raft group. Throws `internal`, naming the file, when it is damaged. */
  static async start(options: ManagerOptions): Promise<ManagerRuntime> {
    const events = new EventHistory(() => options.clock.now());
    const store = new Store(options.log.child({ part: 'store' }), options.metrics, events);
    const manager = new ManagerRuntime(options, store, events, await options.openRaft(store));
    manager.#startServices();
    return manager;
  }

  #startServices(): void {
    const { listener, dialer, connectPeer } = this.#options;
    const { raft } = this;
    const store = this.#replicated;
    const { identityOf } = listener;

    this.#serve(
      'CertificateAuthority',
      certificateAuthorityHandlers({
        store,
        identityOf,
        clientCertificate: this.#options.clientCertificate,
        isRaftMember: (nodeID) => raft.status().members.some((member) => member.nodeID === nodeID),
        ...runtimeOf(this.#options, 'ca'),
      }),
    );
    const ofMembership = runtimeOf(this.#options, 'membership');
    this.#serve('Membership', membershipHandlers({ raft, store, dialer, identityOf, ...ofMembership }));

    this.#serve('StateCopy', stateCopyHandlers(raft, this.#store));

    const { clock } = this.#options;
    const images = new ImageDirectory({
      offers: this.images,
      skippableNodes: (image) => this.#dispatcher?.imageIndex.skippableNodes(image) ?? [],
      view: this.#store,
      dialer,
      clock,
      raft,
      store,
      identityOf,
    });
    this.#serve('ImageDirectory', images.handlers());

    const { uploads } = this;
    if (uploads) {
      this.#serve('Uploads', uploads.handlers(identityOf));
      this.#cleanups.push(
        () => uploads.stop(),
        this.#store.watch((commit) => uploads.recordCommit(commit)),
      );
    }

    const clusterClock = new ClusterClock(this.#options.clock);
    const clusterRuntime = { ...this.#options, clock: clusterClock };
    const dispatcher = new Dispatcher({
      self: this.#options.nodeID,
      store: this.#store,
      proposer: store,
      leadership: () => dispatcherLeadership(raft.status()),
      identityOf,
      connectPeer,
      onTime: (time_ms, nodeID) => {
        // What a former leader has sent into a cut arrives when that heals, and would set the time back.
        const { leader, members } = raft.status();
        if (members.every((one) => one.id !== leader || one.nodeID === nodeID))
          clusterClock.synchronise(time_ms, this.#store.index);
      },
      ...runtimeOf(clusterRuntime, 'dispatcher'),
    });
    this.#dispatcher = dispatcher;
    const { Dispatcher: sessions, ManagerPeers: peers } = dispatcher.handlers();
    this.#serve('Dispatcher', sessions);
    this.#serve('ManagerPeers', peers);
    this.#cleanups.push(() => dispatcher.stop());
    this.#cleanups.push(raft.onStatus(() => dispatcher.leadershipChanged()));

    const { metrics } = this.#options;
    if (metrics !== undefined) this.#cleanups.push(countTasks(this.#store, raft, metrics));

    const { connectLoad: connect = this.nodes.connectUsage } = this.#options;
    const load = new LoadMonitor({ view: this.#store, connect, ...runtimeOf(this.#options, 'load') });
    this.#cleanups.push(() => load.stop());

    const runner = new ControllerRunner({
      createControllers: () =>
        createControllers({
          raftStatus: () => (this.#canChangeMembers ? raft.status() : undefined),
          newestLevel: this.#options.newestLevel,
          ...this.#options.outside,
          load,
          appliedRoutesIndex: () => dispatcher.appliedRoutesIndex,
          images: this.images,
          spareNodes: this.images,
          monotonic_ms: () => clock.monotonic(),
        }),
      store: this.#store,
      proposer: store,
      raft,
      supportsLevel: this.#supportsLevel,
      ...runtimeOf(clusterRuntime, 'controllers'),
      onCaughtUp: () => clusterClock.continueFrom(this.#store),
    });
    this.#cleanups.push(() => runner.stop());
    runner.start();

    const announcer = new ManagerAnnouncer({
      store: this.#store,
      raftStatus: () => raft.status(),
      announce: (node, manager) => this.nodes.announce(node, manager),
      clock: this.#options.clock,
    });
    this.#cleanups.push(() => announcer.stop());

    this.#cleanups.push(applyClusterSettings({ store: this.#store, raft, onUnlockKey: this.#options.onUnlockKey }));
    this.#cleanups.push(listener.setAuthorizer(authorizeByState(this.#store, raft)));
    this.#cleanups.push(() => this.#cancelRecheck());
    this.#cleanups.push(raft.onStatus(() => this.#recheckLater()));
    this.#cleanups.push(
      this.#store.watch(({ changes }) => {
        if (changes.some(revokesAccess)) this.#recheckLater();
      }),
    );
  }

  /** Removed and demoted nodes are first notified on their open connections. Connections that they leave open are then closed. */
  #recheckLater(): void {
    this.#cancelRecheck();
    this.#cancelRecheck = this.#options.clock.after(revocationNotice_ms, () =>
      this.#options.listener.closeUnauthorized(),
    );
  }

  #serve<N extends ServiceName>(name: N, handlers: RPCServices[N]['handlers']): void {
    const { listener } = this.#options;
    const definition = serviceDefinition(name);
    listener.addService(definition, handlers);
    this.#cleanups.push(() => listener.removeService(definition));
  }

  /** For the session of this manager's own node: see RaftLiveness. */
  raftSilence_ms(managerID: string): number | undefined {
    return this.#dispatcher?.raftLiveness.silence_ms(managerID);
  }

  /** Transfers leadership if this manager leads; it continues to serve. Best effort. */
  async transferLeadership(): Promise<void> {
    if (this.raft.status().role !== 'leader') return;
    await this.raft.transferLeadership().catch((error) => {
      this.#options.log.warn('leadership transfer failed', { reason: messageOf(error) });
    });
  }

  /** Stops serving. */
  async stop(): Promise<void> {
    for (const end of this.#cleanups.splice(0).reverse()) await end();
    await this.#closeRaft();
  }

  propose(transaction: TransactionInit): Promise<{ index: number }> {
    return this.#replicated.propose(transaction);
  }

  async read(): Promise<View> {
    try {
      const view = await this.#replicated.read();
      this.#stateCopy = undefined;
      return view;
    } catch (error) {
      const { connectStateCopy } = this.#options;
      if (connectStateCopy === undefined || !this.raft.status().isBehind) throw error;
      this.#stateCopy ??= new StateCopy(this.raft, connectStateCopy);
      return this.#stateCopy.read();
    }
  }

  get diskProblem(): string | undefined {
    return this.raft.status().diskProblem;
  }

  unconfirmedNodeIDs(): string[] {
    return this.#dispatcher?.unconfirmedNodeIDs() ?? [];
  }

  openReserve(): Promise<void> {
    return this.raft.openReserve();
  }

  /** This manager's store, which may be behind the leader's. */
  get view(): View {
    return this.#store;
  }

  get outside(): OutsideAccess | undefined {
    return this.#options.outside;
  }

  watch(call: (commit: Commit) => void): () => void {
    return this.#store.watch(call);
  }

  /** See `issueOwnCertificate`. */
  issueOwnCertificate(requestPEM: string): Promise<IssuedCertificate> {
    const { nodeID, clientCertificate, clock } = this.#options;
    const isRaftMember = this.raft.status().members.some((member) => member.nodeID === nodeID);
    return issueOwnCertificate({ nodeID, view: this.#store, isRaftMember, clientCertificate, clock }, requestPEM);
  }

  managers(): ReadonlyMap<string, ManagerState> {
    return managerStates(this.raft.status(), this.#store, this.#dispatcher?.raftLiveness.reportedSilence_ms);
  }

  /** Resolves once the group has a leader and this manager's store is as recent as that. Throws `unavailable` after `timeout_ms`. */
  async waitUntilReady(timeout_ms: number): Promise<void> {
    await waitForRaftStatus(this.raft, this.#options.clock, (status) => status.leader !== 0, {
      timeout_ms,
      message: 'the managers have not elected a leader yet',
    });
    await this.raft.readBarrier();
  }

  checkRoleChange(node: Node, role: NodeRole): void {
    checkRoleChange(this.#store, this.managers(), node, role);
  }

  removeNode(node: Node, force: boolean, actor?: Actor): Promise<void> {
    return removeNode(this.#replicated, this.#options.clock, node.ID, force, actor);
  }

  /** For a forced new cluster; managers can be added only afterwards. Throws `unavailable` once this manager stops. */
  async demoteLostManagers(): Promise<void> {
    const { nodeID, clock, log } = this.#options;
    const ending = new AbortController();
    this.#cleanups.push(() => ending.abort());
    const { id, members } = this.raft.status();
    await demoteLostManagers({
      nodeID,
      address: members.find((member) => member.id === id)!.address,
      store: this.#replicated,
      clock,
      log: log.child({ part: 'membership' }),
      signal: ending.signal,
    });
    this.#canChangeMembers = true;
  }

  updateSwarm(change: SwarmUpdate): Promise<void> {
    const { clock, clientCertificate } = this.#options;
    return updateSwarm(this.#replicated, clock, clientCertificate(), change);
  }
}
