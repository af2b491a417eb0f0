import type { Duplex } from 'node:stream';
import type { NodeEndpoint } from '../../model/encoding/rpc.js';
import { ShoalError } from '../../model/errors.js';
import { type Runtime, runtimeOf } from '../../model/runtime.js';
import type { Node } from '../../model/types.js';
import { callOnce } from '../../security/grpc-calls.js';
import type { AnnouncingDialer } from '../../security/identity.js';
import type { View } from '../../store/view.js';
import type { ManagerAddress } from '../dispatcher/publishing/managers.js';
import { openEngineTunnel } from '../engine-tunnel/client.js';
import { openNodeUsage } from '../usage/node-usage-client.js';
import { UsageMonitor, type UsageWatcher } from '../usage/usage-monitor.js';

export interface NodeConnectionsOptions extends Runtime {
  nodeID: string;
  dialer: AnnouncingDialer;
  /** Where to connect for a node's cluster port, if not at its advertised address: a manager behind NAT may not reach its own. */
  dialAddress?: (address: string) => string;
  /** A byte stream to this node's own engine. */
  connectEngine: () => Promise<Duplex>;
}

const tunnelTimeout_ms = 5_000;
const announceTimeout_ms = 5_000;

/** Where the node's cluster port is. Throws `unavailable` if that is not known. */
function clusterAddressOf(node: Node): string {
  const address = node.Status?.ClusterAddr || node.ManagerStatus?.Addr || '';
  if (address === '') throw new ShoalError('unavailable', `node ${node.ID} has no known address`);
  return address;
}

/** The connections that a manager opens to nodes, outside their sessions. */
export class NodeConnections {
  #usage: UsageMonitor | undefined;

  constructor(
    private readonly options: NodeConnectionsOptions,
    private readonly view: View,
  ) {}

  readonly dialAddress = (address: string) => this.options.dialAddress?.(address) ?? address;
  readonly connectUsage = (node: Node) => openNodeUsage(this.endpointOf(node));

  /** A byte stream to the Docker Engine API of any node of the cluster. Throws `unavailable` when it cannot be reached. */
  async connectEngineOf(node: Node): Promise<Duplex> {
    const { nodeID, dialer, connectEngine } = this.options;
    if (node.ID === nodeID) return connectEngine();
    return openEngineTunnel(dialer, { nodeID: node.ID, address: clusterAddressOf(node) }, tunnelTimeout_ms);
  }

  /** For calls to the node's cluster port. Throws `unavailable` if its address is unknown. */
  endpointOf(node: Node): NodeEndpoint {
    const credentials = this.options.dialer.credentials({ nodeID: node.ID });
    return { address: this.dialAddress(clusterAddressOf(node)), credentials };
  }

  /** How busy nodes and tasks are, every few seconds; the result stops it. */
  watchUsage(watcher: UsageWatcher): () => void {
    this.#usage ??= new UsageMonitor({
      view: this.view,
      connect: this.connectUsage,
      ...runtimeOf(this.options, 'load'),
    });
    return this.#usage.watch(watcher);
  }

  /** Tells a node without a session where a manager is. */
  async announce(node: { nodeID: string; address: string }, manager: ManagerAddress): Promise<void> {
    const credentials = this.options.dialer.announcementCredentials(node.nodeID, this.options.clock);
    const peer = { NodeID: manager.nodeID, Addr: manager.address, Preferred: false };
    await callOnce('ManagerDiscovery', 'Announce', node.address, peer, { credentials, timeout_ms: announceTimeout_ms });
  }
}
