import {
  type AddressBlock,
  type AddressFamily,
  addressCount,
  blockContaining,
  blockWithPrefix,
  contains,
  familyOf,
  formatBlock,
  formatIP,
  lastAddress,
  overlap,
  parseBlocks,
  parseCIDR,
  parseIP,
  prefixLength,
} from '../../model/network/ip.js';
import { proxyBlockOf } from '../../model/network/proxy-subnet.js';
import { hasIPv6, subnetsOf } from '../../model/network/subnets.js';
import { knownTunnelBlocks, tunnelBlock6 } from '../../model/network/tunnel-subnet.js';
import type { Cluster, IPAMConfig, IPAMOptions, NetworkSpec } from '../../model/types.js';
import type { View } from '../../store/view.js';
import { collectHostSubnets, type UsedHostAddresses } from './host-subnets.js';

/** The prefix of an IPv6 subnet out of the pool: that of every link (RFC 4291, 2.5.4). */
const ipv6Prefix = 64;

/** The pool of a cluster that was initialised without one. */
const defaultPool = '10.0.0.0/8';
/** Where subnets come from when hosts use all of the default pool. Engines take none of the first for networks of their own. */
const sparePools = parseBlocks(['172.16.0.0/16', '192.168.0.0/16']);

/**
 * The IPAM configuration of a new network: as requested, and for the rest the next subnets of the cluster's pools that no network, tunnel or
 * host uses. With IPv6, it has as many subnets of each family as were requested of either. Returns the family that ran out when no
 * subnet is left. Pure; that no other network took the same subnet meanwhile is checked as the entry is applied.
 */
export function allocateSubnets(spec: NetworkSpec, view: View): IPAMOptions | AddressFamily {
  const requested = (spec.IPAMOptions?.Configs ?? []).filter(({ Subnet }) => Subnet !== '');
  const taken = [...view.list('Network')].flatMap((network) => subnetsOf(network).map(({ block: subnet }) => subnet));
  taken.push(...requested.map(subnetOf), ...knownTunnelBlocks(view.cluster()), tunnelBlock6);
  const proxyBlock = proxyBlockOf(view.cluster());
  if (proxyBlock) taken.push(proxyBlock);
  const configs = new Map<AddressFamily, IPAMConfig[]>();
  for (const family of familiesOf(spec)) {
    configs.set(
      family,
      requested.filter((config) => familyOf(subnetOf(config).first) === family),
    );
  }
  const count = Math.max(1, ...[...configs.values()].map((list) => list.length));
  const pools = new AddressPools(view.cluster(), taken, () => collectHostSubnets(view.list('Node')));
  for (const [family, list] of configs) {
    while (list.length < count) {
      const free = pools.allocate(family);
      if (free === undefined) return family;
      list.push({ Subnet: formatBlock(free), Range: '', Gateway: '', AuxiliaryAddresses: {} });
    }
  }
  return {
    Driver: { Name: 'default', Options: spec.IPAMOptions?.Driver?.Options ?? {} },
    Configs: [...configs.values()].flat().map(complete),
  };
}

function familiesOf(spec: NetworkSpec): AddressFamily[] {
  return hasIPv6({ Spec: spec }) ? [4, 6] : [4];
}

function subnetOf({ Subnet }: IPAMConfig): AddressBlock {
  return parseCIDR(Subnet)!.block;
}

/** With its gateway, and written as everything else writes it. */
function complete(config: IPAMConfig): IPAMConfig {
  const requested = parseIP(config.Gateway);
  return {
    ...config,
    Subnet: formatBlock(subnetOf(config)),
    Gateway: requested === undefined ? lowestFreeAddress(config) : formatIP(requested),
  };
}

/** The lowest address that is not reserved. */
function lowestFreeAddress(config: IPAMConfig): string {
  const kept = new Set(Object.values(config.AuxiliaryAddresses).map(parseIP));
  let address = subnetOf(config).first + 1n;
  while (kept.has(address)) address++;
  return formatIP(address);
}

/** A site's or a VPC's network has up to so many addresses. Its hosts know their own subnet of it, and reach the others by their default route. */
const sitePrefix = 16;
const sitePool = parseCIDR(defaultPool)!.block;

/** What a host's subnet is probably a part of; nothing where that is not known. */
function siteOf(subnet: AddressBlock): AddressBlock[] {
  if (!contains(sitePool, subnet.first) || prefixLength(subnet) <= sitePrefix) return [];
  const { bits } = blockWithPrefix(subnet.first, sitePrefix);
  return [blockContaining(subnet.first, bits)];
}

/** The cluster's address pools, and which parts of them are in use. */
class AddressPools {
  private readonly last = new Map<AddressFamily, bigint>();
  private hosts: UsedHostAddresses | undefined;

  constructor(
    private readonly cluster: Cluster | undefined,
    private readonly taken: AddressBlock[],
    private readonly readHostSubnets: () => UsedHostAddresses,
  ) {
    for (const subnet of cluster?.LastAllocated?.Subnets ?? []) {
      const first = parseCIDR(subnet)?.block.first;
      if (first !== undefined) this.last.set(familyOf(first), first);
    }
  }

  /**
   * The next free subnet after the one that was allocated last, starting over at the end of the pools. Subnets are not reused early, since nodes may
   * still have the bridge of a removed network. Subnets of hosts are never used. Those that may belong to a host's neighbours are used only when there
   * is no other, and parts of a large block that a host routes as a whole (10.0.0.0/8 by a VPN) come last.
   */
  allocate(family: AddressFamily): AddressBlock | undefined {
    this.hosts ??= this.readHostSubnets();
    const { subnets, summaryRoutes } = this.hosts;
    const pools = this.poolsOf(family);
    const isDefault = family === 4 && this.cluster?.DefaultAddrPool.join() === defaultPool;
    const used = [...this.taken, ...subnets];
    const routed = [...used, ...summaryRoutes];
    const free =
      this.next(family, pools, [...routed, ...subnets.flatMap(siteOf)]) ??
      this.next(family, pools, routed) ??
      (isDefault ? this.next(family, sparePools, routed) : undefined) ??
      this.next(family, pools, used);
    if (free === undefined) return undefined;
    this.taken.push(free);
    this.last.set(family, free.first);
    return free;
  }

  /** Those of the family; of IPv6, when there is none among them, one of the cluster's own. */
  private poolsOf(family: AddressFamily): AddressBlock[] {
    const pools = parseBlocks(this.cluster?.DefaultAddrPool ?? []).filter(({ first }) => familyOf(first) === family);
    return family === 6 && pools.length === 0 ? [uniqueLocalPool(this.cluster?.ID ?? '')] : pools;
  }

  private next(
    family: AddressFamily,
    pools: readonly AddressBlock[],
    taken: readonly AddressBlock[],
  ): AddressBlock | undefined {
    const prefix = family === 6 ? ipv6Prefix : this.cluster?.SubnetSize || 24;
    const last = this.last.get(family);
    const at = last === undefined ? -1 : pools.findIndex((pool) => contains(pool, last));
    if (at >= 0) {
      const after = firstFree(pools[at]!, prefix, taken, last! + 1n);
      if (after !== undefined) return after;
    }
    for (const pool of [...pools.slice(at + 1), ...pools.slice(0, at + 1)]) {
      const free = firstFree(pool, prefix, taken, pool.first);
      if (free !== undefined) return free;
    }
    return undefined;
  }
}

/**
 * The cluster's own part of the unique local addresses (RFC 4193). Its forty bits follow from the cluster's id, which is chance already and
 * the same for every manager.
 */
export function uniqueLocalPool(clusterID: string): AddressBlock {
  let own = 0n;
  for (const letter of clusterID) own = (own * 37n + BigInt(letter.charCodeAt(0))) % 2n ** 40n;
  return blockWithPrefix((0xfdn << 120n) | (own << 80n), 48);
}

/**
 * The lowest subnet of the pool, from an address on, that overlaps none of the taken ones; looks at each of those once a step, and leaps over it.
 */
function firstFree(
  pool: AddressBlock,
  prefix: number,
  taken: readonly AddressBlock[],
  from: bigint,
): AddressBlock | undefined {
  const { bits } = blockWithPrefix(pool.first, prefix);
  const step = addressCount(bits);
  let first = ((from + step - 1n) / step) * step;
  while (first + step - 1n <= lastAddress(pool)) {
    const candidate = { first, bits };
    const hit = taken.find((block) => overlap(block, candidate));
    if (hit === undefined) return candidate;
    first = ((lastAddress(hit) + step) / step) * step;
  }
  return undefined;
}
