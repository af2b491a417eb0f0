// Which peers a node probes, and where. Pure functions.

import { isIP } from 'node:net';
import { hostPart } from '../../model/network/ip.js';
import { isPerNode } from '../../model/network/per-node-networks.js';
import type { NetworkPeer, Route, RouteEndpoint } from '../../model/types.js';
import { peerProbePort, tunnelAddress } from '../kernel/identifiers.js';
import type { NetworkTopology } from '../routes/network-table.js';

export interface ProbeTarget {
  host: string;
  port: number;
  /** The source address; by default the kernel chooses it. */
  from?: string;
}

/** Where a peer's kernel is asked for a sign of life. */
export interface PeerPath {
  /** The peer's address, as owners know it. */
  address: string;
  /** In the tunnel, the peer answers the probe whatever its firewall says. */
  isTunnelled: boolean;
  /** A closed port on the path that the traffic takes. */
  probe: ProbeTarget;
  /** The peer's cluster port, which firewalls must leave open; undefined if the managers do not name it. */
  witness: ProbeTarget | undefined;
}

export interface SendingNode {
  nodeID: string;
  /** Whether its published ports lead through the tunnel. */
  hasTunnel: boolean;
}

/**
 * The peers that this node sends to, by node id: those with a task of a published port or of a service on one of its networks.
 * A service's only task cannot be avoided, but status must tell if it is out of reach.
 */
export function watchedPeers(
  routes: readonly Route[],
  topology: NetworkTopology,
  local: SendingNode,
): Map<string, PeerPath> {
  const { peers } = topology;
  const self = peers.get(local.nodeID);
  const paths = new Map<string, PeerPath>();
  const watchTunnel = (id: string) => {
    const peer = peers.get(id);
    if (self === undefined || peer === undefined || peer === self || paths.get(id)?.isTunnelled) return;
    const probe = { host: tunnelAddress(peer), port: peerProbePort.tunnel, from: tunnelAddress(self) };
    paths.set(id, { address: peer.Address, isTunnelled: true, probe, witness: witnessOf(peer) });
  };
  for (const route of routes) {
    const endpoints = route.Endpoints.filter((one) => isUsable(one, local));
    for (const { NodeID, Host, ContainerAddress } of endpoints) {
      if (local.hasTunnel && ContainerAddress !== '') watchTunnel(NodeID);
      if (NodeID === local.nodeID || paths.has(NodeID) || !isOtherMachine(Host)) continue;
      const probe = { host: Host, port: peerProbePort.plain };
      paths.set(NodeID, {
        address: Host,
        isTunnelled: false,
        probe,
        witness: witnessOf(peers.get(NodeID)),
      });
    }
  }
  const networkIDs = networksWithContainers(topology, local.nodeID);
  for (const { NetworkID, Endpoints } of topology.services.values()) {
    const serving = networkIDs.has(NetworkID) ? Endpoints.filter(({ Serving }) => Serving) : [];
    for (const { NodeID } of serving) watchTunnel(NodeID);
  }
  return paths;
}

/** A task that its node has bound to loopback is reached only from there, or through the tunnel. */
export function isUsable({ NodeID, LocalOnly, ContainerAddress }: RouteEndpoint, local: SendingNode): boolean {
  return !LocalOnly || NodeID === local.nodeID || (local.hasTunnel && ContainerAddress !== '');
}

const isOtherMachine = (host: string) => isIP(host) !== 0 && !host.startsWith('127.') && host !== '::1';

/** The overlay networks on which the node has a container. */
function networksWithContainers({ networks, services }: NetworkTopology, nodeID: string): Set<string> {
  const ids = new Set<string>();
  for (const { NetworkID, Endpoints } of services.values()) {
    if (ids.has(NetworkID) || !Endpoints.some(({ NodeID }) => NodeID === nodeID)) continue;
    const network = networks.get(NetworkID);
    if (network !== undefined && !isPerNode(network)) ids.add(NetworkID);
  }
  return ids;
}

function witnessOf(peer: NetworkPeer | undefined): ProbeTarget | undefined {
  const address = peer?.ClusterAddress ?? '';
  const [host, port] = [hostPart(address), Number(/:(\d+)$/.exec(address)?.[1])];
  return isIP(host) !== 0 && port > 0 && port < 65_536 ? { host, port } : undefined;
}
