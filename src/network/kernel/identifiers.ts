import { isEncrypted } from '../../model/network/encrypted-networks.js';
import { blockWithPrefix, formatBlock, formatIP, parseCIDR, parseIP } from '../../model/network/ip.js';
import { portsNetwork } from '../../model/network/per-node-networks.js';
import { segmentsOf } from '../../model/network/subnets.js';
import { tunnelBlock6 } from '../../model/network/tunnel-subnet.js';
import type { Network, NetworkPeer } from '../../model/types.js';

// Names, marks and addresses of Shoal's objects in the kernel: devices, tables, routes. Objects with these names are kept in sync, and removed
// in the end; no others are touched. Running nodes have them, so a changed name would leave objects behind on upgrade.

/** A VXLAN device of a node, shared by many networks. */
export interface Tunnel {
  device: string;
  /** VXLAN network identifier. Docker uses 4097 and up for its own overlay networks, which may exist on the same node. */
  vni: number;
  /** Offset of this device's addresses in each tunnel subnet. */
  offset: number;
}
export const plainTunnel: Tunnel = { device: 'shv0', vni: 4096, offset: 0 };
/** The tunnel of encrypted networks. Its own UDP port tells the kernel's IPsec what to encrypt, and what to drop. */
export const encryptedTunnel: Tunnel = { device: 'shv1', vni: 4094, offset: 0x10000 };
/** The device for unencrypted networks and published ports. */
export const tunnelDevice = plainTunnel.device;

/** The interface that encrypts `plainTunnel` (wireguard/). */
export const wireGuardDevice = 'shw0';
/** Just below `internalHostSubnet`. Only packets inside WireGuard have these addresses. */
export const wireGuardPrefix = '246.194.';
export const wireGuardAddress = ({ Number: number }: Pick<NetworkPeer, 'Number'>) =>
  `${wireGuardPrefix}${number >> 8}.${number & 255}`;

/** The tunnel that a network uses. */
export function tunnelOfNetwork(network: Pick<Network, 'Spec'>): Tunnel {
  return isEncrypted(network) ? encryptedTunnel : plainTunnel;
}

/** The nft tables (families ip and ip6). */
export const tableName = 'shoal';
/** A temporary table without hooks: its listing shows how nft formats the desired rules (verify.ts). */
export const comparisonTableName = 'shoal_compared';
/** The table that counts requests (traffic/request-rules.ts). */
export const requestTableName = 'shoal_requests';
/** The table with timeouts of connection tracking (half-closed-connections.ts). */
export const timeoutTableName = 'shoal_timeouts';
export const ownTableNames = [tableName, comparisonTableName, requestTableName, timeoutTableName];
/**
 * Mark of packets that our rules accept, and of connections that they redirect. If the client connected to another node, the lower 16 bits are
 * the number of that node, through which replies must go back.
 */
export const acceptMark = 0x53000000;
export const markMask = 0xff000000;
export const nodeNumberMask = 0x0000ffff;
/** Marks a connection to a virtual IP, which stays within one network. */
export const virtualIPFlag = 0x00400000;
/** Marks a connection whose task sees this node's address instead of the client's. */
export const snatFlag = 0x00800000;
/** Marks a connection that came through another node, and from there outside the tunnel. */
export const directFlag = 0x00200000;
/** Marks a path probe that has passed all firewall rules of this node. */
export const probeFlag = 0x00100000;
/** Marks a connection whose requests are counted, and that has had its first HTTP answer. */
export const answeredFlag = 0x00080000;
/** Marks a connection with a request that has had no final HTTP response yet. */
export const requestedFlag = 0x00040000;
/** Marks a connection whose request is being timed. */
export const timedFlag = 0x00020000;
/** Marks a connection with an HTTP/1 request whose task is still to send the status. */
export const statusDueFlag = 0x00010000;
/** Identifies our routes on devices that are not ours (`proto`). */
export const directRouteProtocol = 0x53;
/** Metric of the fallback route through the tunnel; the direct route has 0, and is preferred. */
export const fallbackMetric = 5300;

/** Routing table for replies through a node. Its number is the mark of the packets that use it. */
export function replyTable(nodeNumber: number): number {
  return acceptMark + nodeNumber;
}

/** The same for replies outside the tunnel. */
export function directReplyTable(nodeNumber: number): number {
  return acceptMark + directFlag + nodeNumber;
}

/** A route outside the tunnel, in the syntax of `ip route`. */
export function formatDirectRoute({
  dst,
  gateway,
  dev,
  table,
}: {
  dst: string;
  gateway?: string;
  dev?: string;
  table?: string;
}): string {
  return `${dst} via ${gateway} dev ${dev}${table === undefined ? '' : ` table ${table}`}`;
}

/** The bridge of a network's segment, the first one unless another is named, on every node that carries it. */
export function bridgeName(networkNumber: number, segment = 0): string {
  return segment === 0 ? `shl${networkNumber}` : `shl${networkNumber}_${segment}`;
}

/** The bridges of all of its segments. */
export function bridgeNames(network: Network): string[] {
  return segmentsOf(network).map((_, segment) => bridgeName(network.Number, segment));
}

/** Whether a device has a name of an overlay bridge. */
export function isOverlayBridge(device: string): boolean {
  return /^shl\d+(?:_\d+)?$/.test(device);
}

/** Whether a bridge has a name that the engine gives to its own networks' bridges by default. */
export function isEngineBridge(device: string): boolean {
  return /^(?:docker0|docker_gwbridge|br-[\da-f]{12})$/.test(device) || device === portsNetwork.device;
}

/** The fields of a node that determine its tunnel addresses. */
export type TunnelNode = Pick<NetworkPeer, 'Number' | 'TunnelSubnets'>;

const bases = new Map<string, bigint>();

/** The first address of a subnet. Cached: there are few subnets, and many addresses in them. */
function baseOf(subnet: string): bigint {
  return bases.getOrInsertComputed(subnet, () => parseCIDR(subnet)!.block.first);
}

/** The tunnel address to which other nodes send. It contains the node's number, which has 16 bits. */
export function tunnelAddress(node: TunnelNode, tunnel = plainTunnel): string {
  return tunnelAddressIn(node.TunnelSubnets[0]!, node, tunnel);
}

/** All of a node's tunnel addresses, beginning with `tunnelAddress`. */
export function tunnelAddresses(node: TunnelNode, tunnel = plainTunnel): string[] {
  return node.TunnelSubnets.map((subnet) => tunnelAddressIn(subnet, node, tunnel));
}

function tunnelAddressIn(subnet: string, { Number: number }: TunnelNode, { offset }: Tunnel): string {
  return formatIP(baseOf(subnet) + BigInt(offset + number));
}

/** Whether two addresses are of nodes in the same tunnel subnet. */
export function isSameTunnelSubnet(one: string, other: string): boolean {
  const [a, b] = [parseIP(one), parseIP(other)];
  return a !== undefined && b !== undefined && a >> tunnelHost_bits === b >> tunnelHost_bits;
}
/** Host bits of an address in a /14. */
const tunnelHost_bits = 18n;

/** A node's IPv6 address on a tunnel. */
export function tunnelAddress6(nodeNumber: number, { offset } = plainTunnel): string {
  return formatIP(tunnelBlock6.first + BigInt(offset + nodeNumber));
}

/** Offsets of the pair addresses in a tunnel subnet: for traffic, and for path probes. */
const pairOffset = { traffic: 0x20000, probe: 0x30000 };
/** The node's subnets for pair addresses (traffic). */
export function peerPairSubnets(node: TunnelNode): string[] {
  return node.TunnelSubnets.map((subnet) =>
    formatBlock(blockWithPrefix(baseOf(subnet) + BigInt(pairOffset.traffic), 16)),
  );
}
/** The virtual IPs of the host names of HTTP routes; just below the default tunnel subnet. */
export const internalHostSubnet = '246.195.0.0/16';
/** Tasks have ports from this one up (ingress/task-port-ranges.ts), so a firewall that accepts the probe accepts them, too. */
export const probePort = 32_768;
/**
 * Closed ports at which a peer's kernel is asked for a sign of life (reachability/). In the tunnel it is the discard port (RFC 863). Outside it is the
 * first above those that engines bind for other nodes, which firewalls are told to leave open with them.
 */
export const peerProbePort = { tunnel: 9, plain: 61_000 };

/**
 * The address by which two nodes reach each other outside the tunnel; '' if they share no tunnel subnet. It identifies the peer at both ends: for
 * the sender it is the destination, and it tells the receiver which node sent the packet. It contains both node numbers combined by XOR (16 bits).
 */
export function peerPairAddress(one: TunnelNode, other: TunnelNode, use: keyof typeof pairOffset = 'traffic'): string {
  return peerPairAddresses(one, other, use)[0] ?? '';
}

/** The pair addresses in each tunnel subnet that both nodes have; `one` sends to the first. */
export function peerPairAddresses(
  one: TunnelNode,
  other: TunnelNode,
  use: keyof typeof pairOffset = 'traffic',
): string[] {
  const known = one.TunnelSubnets;
  return other.TunnelSubnets.filter((subnet) => known.includes(subnet)).map((subnet) =>
    formatIP(baseOf(subnet) + BigInt(pairOffset[use] + (one.Number ^ other.Number))),
  );
}

/** A node's hardware address on the tunnel; locally administered (bit 1 of the first byte). */
export function tunnelMAC(nodeNumber: number): string {
  const hex = (byte: number) => byte.toString(16).padStart(2, '0');
  return `02:53:00:00:${hex(nodeNumber >> 8)}:${hex(nodeNumber & 255)}`;
}
