import {
  type AddressBlock,
  blockContaining,
  contains,
  familyOf,
  lastAddress,
  overlap,
  parseBlocks,
  parseCIDR,
} from '../../model/network/ip.js';
import type { HostRoute } from './host-routes.js';

/** How many subnets a host reports for each family; more are aggregated. At least 256, the number of /8 prefixes. */
export const subnets_max = 256;
/** How many are collected before they are aggregated: a router may have a million. */
const collected_max = 4_096;

/** Private address blocks (RFC 1918, RFC 4193). */
const privateBlocks = parseBlocks(['10.0.0.0/8', '172.16.0.0/12', '192.168.0.0/16', 'fd00::/8']);
/** Shared address space (RFC 6598). VPNs such as Tailscale give each host a single address out of any part of it. */
const sharedBlock = parseCIDR('100.64.0.0/10')!.block;

/** Collects which subnets a host uses, however many routes it has. */
export class HostSubnets {
  private subnets: AddressBlock[] = [];
  private readonly summaries = new Map<string, AddressBlock>();

  add({ subnet, kind }: Pick<HostRoute, 'subnet' | 'kind'>): void {
    if (kind === 'route' && isSummary(subnet)) {
      this.summaries.set(`${subnet.first}/${subnet.bits}`, subnet);
      return;
    }
    this.subnets.push(subnet);
    if (this.subnets.length >= collected_max) this.subnets = aggregate(this.subnets, collected_max / 4);
  }

  /** Sorted and without overlaps, at most `subnets_max` of each family. */
  list(): AddressBlock[] {
    const merged = aggregate(this.subnets, subnets_max);
    const isSingle = merged.some(({ first, bits }) => bits === 128 && contains(sharedBlock, first));
    return isSingle ? aggregate([...merged, sharedBlock], subnets_max) : merged;
  }

  /** Routes to a whole private block, as VPNs and sites with several subnets have them. */
  listSummaries(): AddressBlock[] {
    return aggregate([...this.summaries.values()], subnets_max);
  }
}

/** Whether it covers a whole private block: such a route summarizes a site's network, and is not a subnet with hosts. */
function isSummary(subnet: AddressBlock): boolean {
  return privateBlocks.some((block) => contains(subnet, block.first) && contains(subnet, lastAddress(block)));
}

/**
 * Whether a bridge with the subnet would hide addresses or routes of the host, or be hidden by them. A route to a whole private block is no
 * conflict: the bridge's subnet is more specific.
 */
export function conflictsWith(subnet: AddressBlock, route: Pick<HostRoute, 'subnet' | 'kind'>): boolean {
  return overlap(subnet, route.subnet) && !(route.kind === 'route' && isSummary(route.subnet));
}

/** Sorted and merged where one contains another. If a family has more than `max`, neighbouring ones are joined into larger blocks. */
export function aggregate(blocks: readonly AddressBlock[], max: number): AddressBlock[] {
  return ([4, 6] as const).flatMap((family) => {
    let merged = merge(blocks.filter(({ first }) => familyOf(first) === family));
    for (let bits = 127; merged.length > max; bits--) merged = merge(joinNeighbours(merged, bits));
    return merged;
  });
}

/** Drops blocks that another one contains. */
function merge(blocks: readonly AddressBlock[]): AddressBlock[] {
  const sorted = [...blocks].sort((a, b) => (a.first === b.first ? a.bits - b.bits : a.first < b.first ? -1 : 1));
  const merged: AddressBlock[] = [];
  for (const block of sorted) {
    const last = merged.at(-1);
    if (last === undefined || !overlap(last, block)) merged.push(block);
  }
  return merged;
}

/** Joins sorted blocks that share their first `bits` bits. */
function joinNeighbours(blocks: readonly AddressBlock[], bits: number): AddressBlock[] {
  const joined: AddressBlock[] = [];
  for (const block of blocks) {
    const common = blockContaining(block.first, bits);
    const last = joined.at(-1);
    if (last !== undefined && contains(common, last.first)) joined[joined.length - 1] = common;
    else joined.push(block);
  }
  return joined;
}
