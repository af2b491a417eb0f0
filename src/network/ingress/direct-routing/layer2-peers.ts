import { type AddressBlock, contains, overlap, parseBlocks, parseIP } from '../../../model/network/ip.js';
import { sendsEncrypted } from '../../../model/network/node-encryption.js';
import { subnetsOf } from '../../../model/network/subnets.js';
import type { NetworkPeer } from '../../../model/types.js';
import {
  directReplyTable,
  formatDirectRoute,
  peerPairAddress,
  peerPairAddresses,
  tunnelAddress,
  tunnelAddresses,
} from '../../kernel/identifiers.js';
import type { ObservedState } from '../../kernel/observed-state.js';
import type { NetworkTopology } from '../../routes/network-table.js';

/** A link (layer 2) that this node shares with others: there is no gateway between them. */
export interface SharedLink {
  self: NetworkPeer;
  device: string;
  /** The other nodes on it, by id. */
  peers: ReadonlyMap<string, NetworkPeer>;
  /** Their MAC addresses, by id. A peer without one gets no response to its probes, and uses the tunnel. */
  macs?: ReadonlyMap<string, string>;
}

/** Peers on the same link, which published ports may reach outside the tunnel. */
export interface DirectPeers {
  link: SharedLink;
  /** Ids of the peers that currently answer probes outside the tunnel (direct-routing.ts). */
  reachable: ReadonlySet<string>;
}

/**
 * The link of the device that carries the tunnel; undefined if no other node is on it. Peers whose pair addresses are already in use here are
 * left out, and are reached through the tunnel.
 */
export function findSharedLink(
  topology: Pick<NetworkTopology, 'peers' | 'networks'>,
  nodeID: string,
  observed: LinkSeen,
  before?: SharedLink,
): SharedLink | undefined {
  const self = topology.peers.get(nodeID);
  const link = self && observed.linkOf(self.Address);
  if (link === undefined) return undefined;
  const taken = takenOf(topology, self!, observed);
  const isFree = (address: string) => !taken.some((block) => contains(block, parseIP(address)!));
  const others = [...topology.peers.values()].filter((peer) => {
    if (peer.ID === nodeID || !link.reaches(peer.Address)) return false;
    const pair = [...peerPairAddresses(self!, peer), ...peerPairAddresses(self!, peer, 'probe')];
    return pair.length > 0 && pair.every(isFree);
  });
  if (others.length === 0) return undefined;
  const macs = new Map<string, string>();
  for (const { ID, Address } of others) {
    const mac = link.macOf?.(Address) ?? before?.macs?.get(ID); // the kernel forgets neighbours, as when the link goes down
    if (mac !== undefined) macs.set(ID, mac);
  }
  return { self: self!, macs, device: link.device, peers: new Map(others.map((peer) => [peer.ID, peer])) };
}

type LinkSeen = Pick<ObservedState, 'linkOf' | 'subnets'>;

/** Parts of the tunnel subnets already in use, by this machine's devices, networks of the cluster or addresses of nodes; usually none. */
function takenOf(
  { peers, networks }: Pick<NetworkTopology, 'peers' | 'networks'>,
  self: NetworkPeer,
  { subnets }: LinkSeen,
): AddressBlock[] {
  const tunnels = parseBlocks(self.TunnelSubnets);
  return [
    ...subnets,
    ...[...networks.values()].flatMap((network) => subnetsOf(network).map(({ block: subnet }) => subnet)),
    ...parseBlocks([...peers.values()].map(({ Address }) => `${Address}/32`)),
  ].filter((block) => tunnels.some((tunnel) => overlap(block, tunnel)));
}

/**
 * This node, and the peers whose tunnel addresses are not in use on this machine for something else. The others get no routes, so that the
 * existing use keeps working; published ports use those nodes' own addresses.
 */
export function withoutAddressConflicts(
  peers: ReadonlyMap<string, NetworkPeer>,
  nodeID: string,
  { subnets }: Pick<ObservedState, 'subnets'>,
): ReadonlyMap<string, NetworkPeer> {
  const known = new Set([...peers.values()].flatMap((peer) => peer.TunnelSubnets));
  const tunnels = parseBlocks(known);
  const taken = subnets.filter((block) => tunnels.some((tunnel) => overlap(block, tunnel)));
  if (taken.length === 0) return peers;
  const isFree = (address: string) => !taken.some((block) => contains(block, parseIP(address)!));
  return new Map([...peers].filter(([id, peer]) => id === nodeID || tunnelAddresses(peer).every(isFree)));
}

/** The route to a peer outside the tunnel; it exists while the peer answers probes. */
export function directRouteTo(peer: NetworkPeer, { self, device }: SharedLink): string {
  return formatDirectRoute({ dst: peerPairAddress(self, peer), gateway: peer.Address, dev: device });
}

/**
 * Routes to the peers on the link. Packets for a pair address go outside the tunnel while the peer answers probes, else by the fallback route through
 * it, established connections included. Replies take the path of their requests.
 */
export function directRoutes({ link, reachable }: DirectPeers) {
  const { self, device, peers } = link;
  const routes = new Set<string>();
  const tables = new Set<number>();
  const detours = new Map<string, string>();
  for (const peer of peers.values()) {
    const { ID, Number: number, Address: gateway } = peer;
    const to = (dst: string, table = {}) => routes.add(formatDirectRoute({ dst, gateway, dev: device, ...table }));
    const back = directReplyTable(number);
    for (const pair of peerPairAddresses(self, peer)) {
      if (reachable.has(ID)) to(pair);
      detours.set(pair, tunnelAddress(peer));
    }
    for (const probeAddress of peerPairAddresses(self, peer, 'probe')) to(probeAddress);
    to('default', { table: String(back) });
    tables.add(back);
  }
  return sendsEncrypted(self) ? { ...noDirectRoutes, detours } : { routes, tables, detours };
}

export const noDirectRoutes = {
  routes: new Set<string>(),
  tables: new Set<number>(),
  detours: new Map<string, string>(),
};
