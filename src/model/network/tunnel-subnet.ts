import { ShoalError } from '../errors.js';
import { labelRow } from '../labels/label-row.js';
import type { Cluster, IPAMConfig } from '../types.js';
import { fail, quotedValue } from '../validate/check.js';
import { type AddressBlock, formatBlock, overlap, parseBlocks, parseCIDR, prefixLength } from './ip.js';

// The subnet of the nodes' addresses on the tunnels between them, and of the addresses for direct routing between two nodes.

/** fd53:686f:616c::/48, a unique local prefix (RFC 4193) whose forty bits spell "Shoal". Not parsed: the first IPv6 address would cost commands 5 ms. */
export const tunnelBlock6: AddressBlock = { first: 0xfd53_686f_616cn << 80n, bits: 48 };

/** Tailscale, WARP and some clouds use addresses of it, so a cluster leaves it as soon as another candidate is free. */
export const lastResortSubnet = '100.96.0.0/14';

/** 32 less 16 bits for the number of a node and 2 for four kinds of addresses: plain, encrypted, and two for pairs of nodes. */
const prefix = 14;

/**
 * Defaults: the first one that is not in use is chosen. 240.0.0.0/4 is reserved (RFC 1112), but works on Linux; sites, VPNs and Docker do not use
 * it, except 240/8 and 250/8 (Istio, Ubuntu's fan). Some firewalls drop all of it: hence the others.
 */
export const tunnelSubnetCandidates: readonly string[] = [
  '246.196.0.0/14',
  '10.212.0.0/14',
  '172.24.0.0/14',
  '100.120.0.0/14',
  '243.52.0.0/14',
  lastResortSubnet,
];

export const tunnelSubnetLabel = labelRow('shoal.tunnel.subnet', checkTunnelSubnet, {
  on: 'cluster',
  flag: 'tunnel-subnet',
  unset: 'auto',
  help: 'IPv4 subnet (/14) for tunnels between nodes ("auto" to let the cluster choose)',
  example: '10.212.0.0/14',
  guide: '../reference/networking.md#tunnel-subnet',
});

/** The subnet that nodes send from. A manager serves nodes even before a migration has stored it. */
export function currentTunnelSubnet(cluster: Pick<Cluster, 'TunnelSubnet'> | undefined): string {
  return cluster?.TunnelSubnet || lastResortSubnet;
}

/** All subnets that nodes have addresses in, the current one first. */
export function knownTunnelSubnets(cluster: Pick<Cluster, 'TunnelSubnet' | 'TunnelMigration'> | undefined): string[] {
  const { Next = '', Previous = [] } = cluster?.TunnelMigration ?? {};
  return [currentTunnelSubnet(cluster), ...(Next === '' ? [] : [Next]), ...Previous];
}

export function knownTunnelBlocks(cluster: Parameters<typeof knownTunnelSubnets>[0]): AddressBlock[] {
  return parseBlocks(knownTunnelSubnets(cluster));
}

/** The operator's choice; undefined where the cluster chooses. */
export function requestedTunnelSubnet(labels: Readonly<Record<string, string>>): string | undefined {
  return labels[tunnelSubnetLabel.name] || undefined;
}

const unusable = ['0.0.0.0/8', '127.0.0.0/8', '169.254.0.0/16', '224.0.0.0/4', '255.255.255.255/32'];

function checkTunnelSubnet(text: string): void {
  const problem = text === '' ? undefined : whyNoTunnelSubnet(text);
  if (problem !== undefined) throw new ShoalError('invalid-argument', problem);
}

function whyNoTunnelSubnet(text: string): string | undefined {
  const subnet = text.includes(':') ? undefined : parseCIDR(text);
  if (subnet === undefined)
    return `${quotedValue(text)} is not an IPv4 subnet in CIDR form, such as ${tunnelSubnetCandidates[0]}`;
  const { block } = subnet;
  const length = prefixLength(block);
  if (length !== prefix) {
    const size = length > prefix ? 'too small' : 'larger than needed';
    return `${text} is ${size}: the tunnels between nodes need a /${prefix}, such as ${tunnelSubnetCandidates[0]}`;
  }
  if (formatBlock(block) !== text) return `${text} has bits set beyond its prefix: it should be ${formatBlock(block)}`;
  const other = parseBlocks(unusable).find((one) => overlap(one, block));
  return other && `${text} is in ${formatBlock(other)}, a reserved range that hosts cannot use`;
}

/** Throws `invalid-argument` on subnets of a network that overlap those of the tunnels. */
export function checkTunnelOverlap(where: string, configs: readonly IPAMConfig[], cluster: Cluster | undefined): void {
  for (const [at, { Subnet }] of configs.entries()) {
    const block = parseCIDR(Subnet)?.block;
    const tunnels = block && knownTunnelBlocks(cluster).find((one) => overlap(one, block));
    if (tunnels !== undefined) failTunnelOverlap(`${where}[${at}].Subnet`, block!, tunnels);
  }
}

export function failTunnelOverlap(where: string, subnet: AddressBlock, tunnels: AddressBlock): never {
  fail(where, `${formatBlock(subnet)} overlaps ${formatBlock(tunnels)}, the subnet of the tunnels between nodes`);
}
