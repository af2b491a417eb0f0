import { contains, parseIP } from '../../model/network/ip.js';
import { hasIPv6, segmentsOf } from '../../model/network/subnets.js';
import type { Network, NetworkPeer } from '../../model/types.js';
import { type DirectPeers, directRoutes, noDirectRoutes } from '../ingress/direct-routing/layer2-peers.js';
import { replyRules } from '../ingress/reply-routing.js';
import {
  bridgeName,
  bridgeNames,
  encryptedTunnel,
  plainTunnel,
  replyTable,
  type Tunnel,
  tunnelAddress,
  tunnelAddress6,
  tunnelAddresses,
  tunnelMAC,
  tunnelOfNetwork,
} from '../kernel/identifiers.js';
import { type NetworkTopology, otherPeers } from '../routes/network-table.js';

// Tunnels, bridges and routes of overlay networks. A network is a bridge on every node that has a task on it; a container elsewhere is a route
// through the node's tunnel (VXLAN) to the node that has it. ip-commands.ts turns the difference from the observed state into commands,
// apply-tunnel.ts runs them, and network-rules.ts has the nftables rules: isolation of networks, virtual IPs, and external access.

/** Networks whose bridges all exist on this node, in order of their number. */
export function findLocalNetworks({ networks }: NetworkTopology, bridges: readonly string[]): Network[] {
  return [...networks.values()]
    .filter((network) => bridgeNames(network).every((bridge) => bridges.includes(bridge)))
    .sort((a, b) => a.Number - b.Number);
}

/** Node encryption needs one before any service does, so that its faults show early. */
export function needsTunnel({ peers, networks }: NetworkTopology, nodeID: string, hasPublishedPorts: boolean): boolean {
  const self = peers.get(nodeID);
  return self !== undefined && (networks.size > 0 || hasPublishedPorts || Boolean(self.NodeEncryption));
}

/** A node's addresses on a tunnel. */
export interface TunnelAddresses {
  address: string;
  address6: string;
  /** In other tunnel subnets, while the cluster moves from one to another. */
  otherAddresses?: readonly string[];
}

/** The desired state of one tunnel and what belongs to it. All lists are in a fixed order. */
export interface DesiredTunnel {
  /** The tunnel device. */
  via: Tunnel;
  /**
   * `address6` is '' unless a network that uses the tunnel has IPv6. `omitsChecksum`: of UDP, which covers the addresses of the nodes. A NAT cannot
   * correct it inside ESP, which protects the packet anyway (RFC 3948, 3.1.2).
   */
  tunnel:
    | (TunnelAddresses & { mac: string; local: string; port: number; mtu: number; omitsChecksum?: boolean })
    | undefined;
  /** `underlay`: where its packets go, as `bridge fdb` takes it; '' drops them. */
  peers: (TunnelAddresses & { mac: string; underlay: string })[];
  /** Tunnel addresses of nodes that are in use on this machine for something else: they get no routes. */
  conflictingAddresses?: ReadonlySet<string>;
  /** Addresses reached through the tunnel, one route each, with the tunnel address of the node that has them. */
  remoteAddresses: ReadonlyMap<string, string>;
  /** Virtual IPs: routed to the tunnel device, so that bridges answer ARP for them; rules send their packets elsewhere. */
  virtualIPs: ReadonlySet<string>;
  /** `<address> dev <bridge>` for which bridges answer IPv6 neighbour solicitations: unlike with ARP, the kernel needs an entry for each. */
  neighbourProxies: ReadonlySet<string>;
  bridges: string[];
  /** Those of them that have IPv6. */
  bridges6: string[];
  /** Routes for replies: tunnel address by routing table, for the nodes through which clients may reach a task here. */
  replyRoutes: ReadonlyMap<number, string>;
  /** The rules that send marked packets to those tables, as reply-routing.ts formats them. */
  replyRules: ReadonlySet<string>;
  /** Routes outside the tunnel, and fallback routes through it for when there is no direct one. */
  directRoutes: ReadonlySet<string>;
  fallbackRoutes: ReadonlyMap<string, string>;
}

/**
 * The desired state of this node's plain tunnel: addresses and virtual IPs of its unencrypted networks, and the bridges of all its networks.
 * `supportsIPv6`: whether the kernel does. `direct`: peers that published ports reach outside the tunnel.
 */
export function desiredTunnel(
  topology: NetworkTopology,
  nodeID: string,
  localNetworks: readonly Network[],
  mtu: number,
  hasPublishedPorts: boolean,
  supportsIPv6: boolean,
  direct?: DirectPeers,
): DesiredTunnel {
  const self = topology.peers.get(nodeID);
  const isNeeded = self !== undefined && needsTunnel(topology, nodeID, hasPublishedPorts);
  const peers = otherPeers(topology, nodeID).sort((a, b) => a.Number - b.Number);
  const returns = new Map(
    isNeeded && hasPublishedPorts ? peers.map((peer) => [replyTable(peer.Number), tunnelAddress(peer)]) : [],
  );
  const directPaths = isNeeded && hasPublishedPorts && direct !== undefined ? directRoutes(direct) : noDirectRoutes;
  const via = plainTunnel;
  const isDual = supportsIPv6 && usesIPv6(topology, via);
  const bridges6 = supportsIPv6 ? bridgesOfIPv6(localNetworks) : [];
  return {
    via,
    tunnel: isNeeded ? tunnelOf(topology, self, via, self.DataPathPort, mtu, isDual) : undefined,
    peers: isNeeded ? peers.map((peer) => neighbour(peer, via, isDual)) : [],
    ...(isNeeded ? overlayRoutes(via, topology, nodeID, localNetworks, isDual) : noOverlayRoutes),
    neighbourProxies: isNeeded ? neighbourProxiesOn(bridges6, topology, nodeID) : new Set(),
    bridges: localNetworks.flatMap(bridgeNames).sort(),
    bridges6: bridges6.map(({ name }) => name).sort(),
    replyRoutes: returns,
    replyRules: replyRules([...returns.keys(), ...directPaths.tables]),
    directRoutes: directPaths.routes,
    fallbackRoutes: directPaths.detours,
  };
}

/** The same for the tunnel of encrypted networks, which leads only to `peers`; without a `port` there is no tunnel. */
export function desiredEncryptedTunnel(
  topology: NetworkTopology,
  nodeID: string,
  localNetworks: readonly Network[],
  mtu: number,
  { peers, port, supportsIPv6 }: { peers: readonly NetworkPeer[]; port: number | undefined; supportsIPv6: boolean },
): DesiredTunnel {
  const self = topology.peers.get(nodeID);
  const isNeeded = self !== undefined && port !== undefined;
  const via = encryptedTunnel;
  const isDual = supportsIPv6 && usesIPv6(topology, via);
  return {
    via,
    tunnel: isNeeded ? tunnelOf(topology, self, via, port, mtu, isDual) : undefined,
    peers: isNeeded ? peers.map((peer) => neighbour(peer, via, isDual)) : [],
    ...(isNeeded ? overlayRoutes(via, topology, nodeID, localNetworks, isDual) : noOverlayRoutes),
    neighbourProxies: new Set(),
    bridges: [],
    bridges6: [],
    replyRoutes: new Map(),
    replyRules: new Set(),
    directRoutes: new Set(),
    fallbackRoutes: new Map(),
  };
}

const noOverlayRoutes: Pick<DesiredTunnel, 'remoteAddresses' | 'virtualIPs'> = {
  remoteAddresses: new Map(),
  virtualIPs: new Set(),
};

/** Whether a network that goes through the tunnel has IPv6. */
function usesIPv6({ networks }: NetworkTopology, via: Tunnel): boolean {
  return [...networks.values()].some((network) => hasIPv6(network) && tunnelOfNetwork(network) === via);
}

/** Routes to addresses and virtual IPs of the networks that are on this node and use this tunnel. */
function overlayRoutes(
  via: Tunnel,
  topology: NetworkTopology,
  nodeID: string,
  localNetworks: readonly Network[],
  isDual: boolean,
): Pick<DesiredTunnel, 'remoteAddresses' | 'virtualIPs'> {
  const remote = new Map<string, string>();
  const virtual = new Set<string>();
  const localNetworkIDs = new Set(localNetworks.map(({ ID }) => ID));
  for (const { NetworkID, VirtualIP, VirtualIP6, Endpoints } of topology.services.values()) {
    const network = topology.networks.get(NetworkID);
    // Addresses of a network that has no bridge here may be those of the host's own neighbours.
    if (network === undefined || !localNetworkIDs.has(NetworkID) || tunnelOfNetwork(network) !== via) continue;
    if (VirtualIP !== '') virtual.add(VirtualIP);
    if (VirtualIP6 !== '' && isDual) virtual.add(VirtualIP6);
    for (const { NodeID, Address, Address6 } of Endpoints) {
      const peer = topology.peers.get(NodeID);
      if (NodeID === nodeID || peer === undefined) continue;
      remote.set(Address, tunnelAddress(peer, via));
      if (Address6 !== '' && isDual) remote.set(Address6, tunnelAddress6(peer.Number, via));
    }
  }
  return { remoteAddresses: remote, virtualIPs: virtual };
}

function bridgesOfIPv6(localNetworks: readonly Network[]) {
  return localNetworks.flatMap((network) =>
    segmentsOf(network).flatMap(({ ipv6 }, segment) =>
      ipv6 === undefined
        ? []
        : [{ networkID: network.ID, name: bridgeName(network.Number, segment), subnet: ipv6.block }],
    ),
  );
}

/** The IPv6 addresses that these bridges answer for: those on other nodes, and virtual IPs. */
function neighbourProxiesOn(
  bridges: ReturnType<typeof bridgesOfIPv6>,
  topology: NetworkTopology,
  nodeID: string,
): Set<string> {
  const proxies = new Set<string>();
  if (bridges.length === 0) return proxies;
  for (const { NetworkID, VirtualIP6, Endpoints } of topology.services.values()) {
    const own = bridges.filter(({ networkID }) => networkID === NetworkID);
    if (own.length === 0) continue;
    const elsewhere = Endpoints.filter(({ NodeID }) => NodeID !== nodeID && topology.peers.has(NodeID));
    for (const address of [VirtualIP6, ...elsewhere.map(({ Address6 }) => Address6)]) {
      const number = parseIP(address);
      const bridge = own.find(({ subnet }) => number !== undefined && contains(subnet, number));
      if (bridge !== undefined) proxies.add(`${address} dev ${bridge.name}`);
    }
  }
  return proxies;
}

function tunnelOf(
  { localAddress }: NetworkTopology,
  peer: NetworkPeer,
  via: Tunnel,
  port: number,
  mtu: number,
  isDual: boolean,
): NonNullable<DesiredTunnel['tunnel']> {
  return {
    ...addressesOf(peer, via, isDual),
    local: localAddress ?? peer.Address,
    port,
    mtu,
    ...(via === encryptedTunnel && { omitsChecksum: true }),
  };
}

function neighbour(peer: NetworkPeer, via: Tunnel, isDual: boolean): DesiredTunnel['peers'][number] {
  return { ...addressesOf(peer, via, isDual), underlay: peer.Address };
}

function addressesOf(peer: NetworkPeer, via: Tunnel, isDual: boolean) {
  const [address = '', ...others] = tunnelAddresses(peer, via);
  return {
    address,
    ...(others.length > 0 && { otherAddresses: others }),
    address6: isDual ? tunnelAddress6(peer.Number, via) : '',
    mac: tunnelMAC(peer.Number),
  };
}
