import type { Duplex } from 'node:stream';
import type { SwarmUpdate } from '../manager/ca/update-swarm.js';
import type { OutsideAccess } from '../manager/controllers/controller.js';
import type { EventHistory } from '../manager/event-store/event-history.js';
import type { NodeImageNames } from '../manager/images/image-offers.js';
import type { NodeConnections } from '../manager/runtime/node-connections.js';
import type { ClusterUploads } from '../manager/uploads/cluster-uploads.js';
import type { NetworkCheckResult } from '../model/network/network-check.js';
import type { DiskReserve } from '../model/node/disks.js';
import type { LocalStatus } from '../model/status/local-status.js';
import type { Actor, Diagnosis, LocalNodeState, Node, NodeAvailability, NodeRole, TrashEntry } from '../model/types.js';
import type { Commit, Proposer, View } from '../store/view.js';
import type { EngineAccess } from '../worker/engine/engine-requests.js';
import type { UnmanagedContainers } from '../worker/networks/unmanaged-containers.js';

/** What the API needs of the daemon it runs in: implemented once in src/daemon, and over an in-memory store in unit tests. */
export interface Backend {
  readonly version: string; // of Shoal
  /** Tells builds of one version apart. */
  readonly build: string;
  /** For work outside a cluster. Undefined with a simulated engine. */
  readonly machine?:
    | { hostname: string; engine: EngineAccess; diskReserve: DiskReserve; diagnose?: Diagnose }
    | undefined;
  local(): LocalNode;
  /** How far this node has come since its daemon started. */
  readiness(): Promise<NodeReadiness>;
  /** Undefined outside a cluster. */
  localStatus?(): LocalStatus | undefined;
  /** '' outside a cluster. */
  readonly clusterID: string;
  /** `docker swarm init`: makes this node the first manager of a new cluster. Resolves with its node id. */
  init(request: InitRequest): Promise<string>;
  /** `docker swarm join`: the token determines the role. Resolves once the node is a member. */
  join(request: JoinRequest): Promise<void>;
  /** Makes this node the only manager of the cluster in a backup. Resolves with its node id. */
  restore(request: RestoreRequest): Promise<string>;
  /** `isStateKept`: no other manager has the cluster's state, so it is in `machineTrash`. */
  leave(force: boolean): Promise<{ isStateKept: boolean }>;
  /** Undefined without a disk. */
  readonly machineTrash?: MachineTrash | undefined;
  /** Undefined if the daemon makes no backups by itself. */
  readonly lastBackup?: LastBackup | undefined;
  /** `docker swarm unlock`: a manager whose keys are locked rejoins the cluster. Throws `invalid-argument` on a wrong key. */
  unlock(key: string): Promise<void>;
  /** Set while this node is a manager; else the API answers 503 "This node is not a swarm manager…". */
  manager(): ManagerBackend | undefined;
  /** Calls back when this node becomes a manager or stops being one. */
  onManagerChange(call: () => void): void;
  /**
   * Compares this node's kernel with the managers' state as the node has it, which is of `revision`: what differs, a line each. Throws
   * `not-a-manager` outside a cluster, `not-supported` on a node that has nothing in the kernel.
   */
  verifyNetworks(): Promise<NetworkCheckResult>;
  /** Connects this node's unmanaged containers to overlay networks; undefined outside a cluster. */
  containerNetworks(): ContainerNetworks | undefined;
  /** A fresh byte stream to this node's own Docker Engine API. */
  connectEngine(): Promise<Duplex>;
  /** The same, read in large pieces: for streaming responses. */
  connectEngineBuffered(): Promise<Duplex>;
}

/** The states of the clusters that this machine has left as their last manager. Only for admins. */
export interface MachineTrash {
  list(): Promise<TrashEntry[]>;
  /** Makes the node that manager again. Resolves with warnings. */
  restore(id: string): Promise<string[]>;
  purge(id: string): Promise<void>;
}

/** `shoal doctor`. `node`: the name or ID of the only node to check, or ''. */
export type Diagnose = (node: string) => Promise<Diagnosis>;

/** See UnmanagedContainers, which this is in a daemon. */
export type ContainerNetworks = Pick<
  UnmanagedContainers,
  'find' | 'ensureNetwork' | 'resolverConfig' | 'startWithAddresses' | 'connect' | 'disconnect'
>;

export interface LocalNode {
  /** Its cluster's managers are not where the node knew them, or do not answer. */
  hasLostManagers?: boolean;
  /** Of a node that is a manager by its role, while that part of it does not run. */
  managerPhase?: 'starting' | 'stopping' | undefined;
  state: LocalNodeState;
  nodeID: string;
  nodeAddress: string;
  error: string;
  /** Managers this node knows: what `info` shows as RemoteManagers. */
  remoteManagers: readonly { NodeID: string; Addr: string }[];
}

export interface NodeReadiness {
  /** What the node still waits for; '' once it is as it was before its daemon was restarted. */
  pendingReason: string;
  /** The tasks that this node has, and those whose containers the daemon knows. */
  tasks: { assigned: number; adopted: number };
}

/** Body of POST /swarm/init, checked but for the addresses, which are as the user wrote them ('' for what was left out). */
export interface InitRequest {
  listenAddress: string;
  advertiseAddress: string;
  dataPathAddress: string;
  dataPathPort: number;
  defaultAddressPool: readonly string[];
  subnetSize: number;
  forceNewCluster: boolean;
  availability: NodeAvailability;
  spec: import('../model/types.js').SwarmSpec;
}
export interface LastBackup {
  /** RFC 3339; '' before the first. */
  time: string;
  /** Why the last attempt failed; '' if it did not. */
  failure: string;
  interval_ms: number;
}

export interface RestoreRequest {
  listenAddress: string;
  advertiseAddress: string;
  dataPathAddress: string;
  backup: AsyncIterable<Uint8Array>;
  passphrase: string;
}
export interface JoinRequest {
  listenAddress: string;
  advertiseAddress: string;
  dataPathAddress: string;
  remoteAddresses: readonly string[]; // tried in turn
  token: string;
  availability: NodeAvailability;
}

export interface ManagerBackend extends Proposer {
  /** The store once everything acknowledged before the call is in it. Throws ShoalError `no-leader` at once when there is none. */
  read(): Promise<View>;
  /** The store as this manager has it, which may be behind the leader's. */
  readonly view: View;
  /** Why this manager can store nothing. `view` and `watch` stand still meanwhile; `read` does not. */
  readonly diskProblem?: string | undefined;
  /** Nodes that count as ready, but have not said which tasks run since their daemon, their engine or this manager started. */
  unconfirmedNodeIDs?(): string[];
  /** See RaftNode. Undefined without a disk. */
  openReserve?(): Promise<void>;
  /** Every commit from now on, in order; the result stops it. */
  watch(call: (commit: Commit) => void): () => void;
  /** Of all stacks, so a caller's restricted backend does not have it. */
  readonly events?: EventHistory | undefined;
  /** Raft's view of the managers, by node id. */
  managers(): ReadonlyMap<string, { leader: boolean; reachable: boolean; address: string }>;
  readonly nodes: Pick<NodeConnections, 'connectEngineOf' | 'endpointOf' | 'watchUsage'>;
  /** Undefined: nodes are not asked about images, and services are not pinned to them. */
  readonly images?: NodeImageNames | undefined;
  /** Of all stacks: handlers check the caller's. Undefined without a disk. */
  readonly uploads?: ClusterUploads | undefined;
  /** How this manager reaches servers outside the cluster. */
  readonly outside?: OutsideAccess | undefined;
  /** Throws when giving the node this role must be refused (the last manager, quorum). Called before a node's spec is written. */
  checkRoleChange(node: Node, role: NodeRole): void;
  /** Removes a node for good: its membership, its certificate's rights, its object. Refused as Docker refuses unless `force`. */
  removeNode(node: Node, force: boolean, actor?: Actor): Promise<void>;
  /** Changes the cluster's settings and replaces tokens and keys, all or nothing. Throws `out-of-sequence` when `version` is not the last. */
  updateSwarm(change: SwarmUpdate): Promise<void>;
}
