import type { Runtime } from '../model/runtime.js';
import type { DispatcherClient, GenericResource, NodeRole, Routes, TLSInfo } from '../model/types.js';
import type { DataPlane } from '../network/data-plane.js';
import type { Encryption } from '../network/encryption/encryption.js';
import type { HttpEntrance } from '../network/http-entrance.js';
import type { KernelNetworks } from '../network/kernel/kernel-networks.js';
import type { PeerWatch } from '../network/reachability/peer-watch.js';
import type { NodeSockets } from './container/docker-socket.js';
import type { NodeDisks } from './disk-watch.js';
import type { Engine } from './engine/engine.js';
import type { ImageReporter } from './images/image-reporter.js';
import type { NodeImages } from './images/node-images.js';
import type { HostNetwork } from './networks/host-network.js';
import type { SessionOptions } from './session/session.js';
import type { AgentOptions } from './tasks/agent.js';

/** What managers tell the node about itself and the cluster. */
export interface WorkerEvents {
  onRole: (role: NodeRole) => void;
  /** The trusted roots, and the public key of the root that must have issued the node's certificate, as of a Raft index. */
  onTrust: (rootsPEM: string, issuerKey: string, validAtIndex: number) => void;
  /** All managers, and the nodes whose manager certificates are accepted as of a Raft index. */
  onManagers: (
    managers: { NodeID: string; Addr: string }[],
    trusted: { nodeIDs: string[]; validAtIndex: number },
  ) => void;
  onConnected: () => void;
  /** A session has ended, or could not be opened. */
  onDisconnected?: () => void;
  onRejected: (reason: string) => void;
}

export interface NodeWorkerOptions
  extends Runtime,
    Pick<SessionOptions, 'raftSilence_ms'>,
    Pick<AgentOptions, 'host' | 'features' | 'portProbe'> {
  /**
   * `address`: where other nodes reach its tasks. `clusterAddress`: host:port of its cluster port. `dataPathAddress`: '' means `address`.
   * The local ones are the machine's own behind these, which differ behind NAT.
   */
  node: {
    id: string;
    hostname: string;
    address: string;
    clusterAddress: string;
    dataPathAddress: string;
    localAddress?: string;
    localDataPathAddress?: string;
  };
  /** Added to the engine's labels. */
  labels: Readonly<Record<string, string>>;
  rulesCheck?: PendingRulesCheck | undefined;
  /** Override the engine's resources of the same kind. */
  genericResources: readonly GenericResource[];
  /** host:port of previously known managers; at least one. */
  managers: readonly { NodeID: string; Addr: string }[];
  connect: (manager: string) => DispatcherClient;
  engine: Engine;
  /** Owned by the worker. Undefined: images come from registries only. */
  images?: NodeImages | undefined;
  /** Undefined: every image lookup asks this node. */
  imageReporter?: ImageReporter | undefined;
  /** Owned by the worker: closed when it stops. */
  dataPlane: DataPlane;
  /** Owned by the worker. Undefined: the node serves no HTTP routes. */
  httpEntrance?: HttpEntrance | undefined;
  /** Undefined: this process may not configure the kernel's networking, so overlay networks are unavailable. */
  kernel: KernelNetworks | undefined;
  /** Owned by the worker. Undefined: only managers take tasks out of rotation. */
  peers?: PeerWatch;
  /** IPsec for encrypted networks, or why the kernel does not support it. */
  encryption: Pick<Encryption, 'epoch' | 'onEpoch'> | { unsupportedReason: string };
  /** Reports the subnets that the host uses; owned by the worker. */
  hostNetwork?: HostNetwork;
  /** See NodeReachability. */
  acceptsTunnelTraffic: boolean;
  /** Why it has no tunnel to other nodes, and so cannot encrypt its traffic. */
  noTunnelReason?: string | undefined;
  balancesInKernel?: boolean;
  /** See NodeReachability. */
  publishAddress?: string;
  publicPorts?: string;
  /** What containers get that mount Docker's socket. Undefined: what they name. */
  sockets?: NodeSockets | undefined;
  /** How many files the daemon may open. Undefined: containers get the engine's limit. */
  descriptorLimit?: number | undefined;
  /** Undefined: they are not watched. */
  disks?: NodeDisks | undefined;
  /** See AgentOptions. */
  tmpfsDirectory: string | undefined;
  /** TLS info of the node's current certificate and roots. */
  tlsInfo: () => TLSInfo;
  /** Calls back when `tlsInfo` changes. Returns the unsubscribe function. */
  onTLSChange: (call: () => void) => () => void;
  events: WorkerEvents;
}

/** The check of a node that has firewall rules of its own, and learns only from a manager what they have matched so far. */
export interface PendingRulesCheck {
  /** Engine labels that the node reports instead of its own, until it has passed. */
  labels(): Readonly<Record<string, string>>;
  /** Whether the node may apply the routes. Calls `onPassed` for the first that it may. */
  admits(routes: Pick<Routes, 'Peers'>, onPassed: () => void): boolean;
}
