import { type AddressFamily, contains, familyOf, lastAddress, parseCIDR, parseIP } from '../../../model/network/ip.js';
import { isAssignable, type Subnet, segmentsOf, toCIDR } from '../../../model/network/subnets.js';
import { networkAttachmentsOf } from '../../../model/service/service-networks.js';
import { isFinal } from '../../../model/task/task-states.js';
import type { Network, Task } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import { parseTime } from '../time.js';

/**
 * How long a released address is not reused. Containers remember on which node an address was: for 7 to 21 s (measured) they would
 * send to the old one. After two minutes no kernel's neighbour table has an unused entry left.
 */
export const reuseDelay_ms = 120_000;

/** Services get addresses from the top of a subnet and tasks from the bottom, so that they seldom reuse each other's. */
type Direction = 'upwards' | 'downwards';

/** The addresses of one subnet while a plan is made. */
interface Pool {
  block: Subnet;
  allocated: Set<bigint>;
  /** Addresses that services ask for by themselves: nothing else gets them. */
  requested: Set<bigint>;
  /** Released addresses that are not to be reused yet, with the time of their release. */
  quarantined: Map<bigint, number>;
  /** Where the search continues in each direction, so that it tries every address once. */
  next: Record<Direction, bigint>;
}

/** Addresses in CIDR notation, or the family of which the network has none left. */
export type Allocation = readonly string[] | AddressFamily;

/**
 * Allocates addresses on overlay networks. Which ones are in use follows from the services and tasks in the store, so nothing has to be released
 * explicitly; a network is read only when its first address is needed.
 */
export class IPAllocator {
  readonly #view: View;
  readonly #now: number;
  readonly #segments = new Map<string, Pool[][]>();
  #users: Map<string, Users> | undefined;

  constructor(view: View, now: number) {
    this.#view = view;
    this.#now = now;
  }

  /** A virtual IP in CIDR notation. */
  allocateForService(networkID: string, family: AddressFamily): string | undefined {
    const pools = this.#segmentsOf(networkID).flat();
    const allocation = allocateFrom(
      pools.filter(({ block }) => familyOf(block.block.first) === family).map((pool) => [pool]),
      'downwards',
    );
    return typeof allocation === 'number' ? undefined : allocation[0];
  }

  /** An IPv4 address and, where the network has IPv6, one of that, in the same segment. */
  allocateForTask(networkID: string): Allocation {
    return allocateFrom(this.#segmentsOf(networkID), 'upwards');
  }

  /**
   * Exactly these addresses, at most one of each family, even if they were released a moment ago; any address of a family that is not
   * requested. Undefined when one is in use, reserved, or not in the network.
   */
  allocateRequested(networkID: string, texts: readonly string[]): Allocation | undefined {
    const requested = texts.map(parseIP);
    const segment = this.#segmentsOf(networkID).find((pools) =>
      requested.every((address) => address !== undefined && pools.some(({ block }) => contains(block.block, address))),
    );
    if (segment === undefined) return undefined;
    const allocation: string[] = [];
    for (const pool of segment) {
      const inPool = requested.filter((address) => address !== undefined && contains(pool.block.block, address));
      if (inPool.length > 1) return undefined;
      const address = inPool[0] ?? nextFree(pool, 'upwards') ?? longestQuarantined(pool);
      if (address === undefined) return familyOf(pool.block.block.first);
      if (pool.allocated.has(address) || pool.block.reserved.has(address)) return undefined;
      allocation.push(toCIDR(address, pool.block));
    }
    for (const pool of segment) markAllocated(pool, allocation);
    return allocation;
  }

  #segmentsOf(networkID: string): Pool[][] {
    return this.#segments.getOrInsertComputed(networkID, () => {
      this.#users ??= usersOfNetworks(this.#view);
      const network = this.#view.get('Network', networkID);
      return network === undefined ? [] : poolsOf(network, this.#users.get(networkID), this.#now);
    });
  }
}

/** One address of each pool, from the first segment that has them. Released addresses are reused early only when there is no other. */
function allocateFrom(segments: readonly Pool[][], direction: Direction): Allocation {
  let exhausted: AddressFamily = 4;
  for (const find of [nextFree, (pool: Pool, on: Direction) => nextFree(pool, on) ?? longestQuarantined(pool)]) {
    for (const pools of segments) {
      const found = pools.map((pool) => find(pool, direction));
      const missing = pools.find((_, at) => found[at] === undefined);
      if (missing !== undefined) {
        exhausted = familyOf(missing.block.block.first);
        continue;
      }
      const allocation = pools.map(({ block }, at) => toCIDR(found[at]!, block));
      for (const pool of pools) markAllocated(pool, allocation);
      return allocation;
    }
  }
  return exhausted;
}

function markAllocated({ block, allocated }: Pool, allocation: readonly string[]): void {
  for (const cidr of allocation) {
    const { address } = parseCIDR(cidr)!;
    if (contains(block.block, address)) allocated.add(address);
  }
}

/** The next free address. It is returned again until it is marked as allocated. */
function nextFree({ block, allocated, requested, quarantined, next }: Pool, direction: Direction): bigint | undefined {
  const step = direction === 'upwards' ? 1n : -1n;
  let address = next[direction];
  const isFree = () =>
    isAssignable(address, block) && !allocated.has(address) && !requested.has(address) && !quarantined.has(address);
  while (contains(block.range, address) && !isFree()) address += step;
  next[direction] = address;
  return contains(block.range, address) ? address : undefined;
}

function longestQuarantined({ allocated, requested, quarantined, block }: Pool): bigint | undefined {
  let oldest: bigint | undefined;
  for (const [address, since] of quarantined) {
    if (allocated.has(address) || requested.has(address) || !isAssignable(address, block)) continue;
    if (oldest === undefined || since < quarantined.get(oldest)!) oldest = address;
  }
  return oldest;
}

/**
 * How many addresses of an IPv6 subnet are used: enough for any cluster. The topmost ones of a subnet have special meanings (RFC 2526), and
 * long addresses are hard to read.
 */
const count_max = 2n ** 24n;

function poolIn(block: Subnet): Pool {
  const { first } = block.range;
  const last = lastAddress(block.range);
  const top = familyOf(first) === 6 && last - first >= count_max ? first + count_max - 1n : last;
  return {
    block,
    allocated: new Set(),
    requested: new Set(),
    quarantined: new Map(),
    next: { upwards: first, downwards: top },
  };
}

/** What has or wants addresses of a network. */
interface Users {
  virtualIPs: string[];
  requested: string[];
  tasks: Task[];
}

/** By network. Parses nothing: most plans need few of the networks. */
function usersOfNetworks(view: View): Map<string, Users> {
  const users = new Map<string, Users>();
  const create = (): Users => ({ virtualIPs: [], requested: [], tasks: [] });
  for (const { Endpoint, Spec } of view.list('Service')) {
    for (const { NetworkID, Addr } of Endpoint?.VirtualIPs ?? [])
      users.getOrInsertComputed(NetworkID, create).virtualIPs.push(Addr);
    for (const { Target, Addresses } of networkAttachmentsOf(Spec))
      users.getOrInsertComputed(Target, create).requested.push(...Addresses);
  }
  for (const task of view.list('Task'))
    for (const { Network } of task.NetworksAttachments)
      if (Network !== null) users.getOrInsertComputed(Network.ID, create).tasks.push(task);
  return users;
}

/** By segment, those of IPv4 first. */
function poolsOf(network: Network, users: Users | undefined, now: number): Pool[][] {
  const pools = segmentsOf(network).map(({ ipv4, ipv6 }) => (ipv6 === undefined ? [ipv4] : [ipv4, ipv6]).map(poolIn));
  for (const [address, at] of quarantinedIn(network, now)) poolAt(pools, address)?.quarantined.set(address, at);
  for (const cidr of users?.virtualIPs ?? []) {
    const address = parseCIDR(cidr)?.address;
    if (address !== undefined) poolAt(pools, address)?.allocated.add(address);
  }
  for (const address of users?.requested.map(parseIP) ?? [])
    if (address !== undefined) poolAt(pools, address)?.requested.add(address);
  for (const task of users?.tasks ?? []) {
    const released_ms = releasedAt(task);
    for (const { networkID, address } of addressesOf(task)) {
      const pool = networkID === network.ID ? poolAt(pools, address) : undefined;
      if (released_ms === undefined) pool?.allocated.add(address);
      else if (now - released_ms < reuseDelay_ms) pool?.quarantined.set(address, released_ms);
    }
  }
  return pools;
}

function poolAt(segments: readonly Pool[][], address: bigint): Pool | undefined {
  for (const pools of segments) for (const pool of pools) if (contains(pool.block.block, address)) return pool;
  return undefined;
}

function quarantinedIn({ Released }: Network, now: number): Map<bigint, number> {
  const quarantined = new Map<bigint, number>();
  for (const { Address, At } of Released) {
    const address = parseCIDR(Address)?.address;
    const at = parseTime(At);
    if (address !== undefined && at !== undefined && now - at < reuseDelay_ms) quarantined.set(address, at);
  }
  return quarantined;
}

/** When the addresses of an ended task were released; undefined while the task has not ended. */
function releasedAt(task: Task): number | undefined {
  const { State = '', AppliedAt, Timestamp } = task.Status ?? {};
  if (!isFinal(State)) return undefined;
  return parseTime(AppliedAt) ?? parseTime(Timestamp) ?? 0;
}

export function* addressesOf(task: Task): Iterable<{ networkID: string; cidr: string; address: bigint }> {
  for (const { Network, Addresses: list } of task.NetworksAttachments) {
    for (const cidr of list) {
      const address = parseCIDR(cidr)?.address;
      if (Network !== null && address !== undefined) yield { networkID: Network.ID, cidr, address };
    }
  }
}

/**
 * The networks whose record of released addresses changes when the plan removes tasks: the addresses of those are added, and expired ones
 * dropped.
 */
export function recordReleased(view: View, removed: Iterable<Task>, now: number): Network[] {
  const released = new Map<string, { Address: string; At: string }[]>();
  for (const task of removed) {
    const at = releasedAt(task) ?? now;
    if (now - at >= reuseDelay_ms) continue;
    for (const { networkID, cidr } of addressesOf(task)) {
      released.getOrInsert(networkID, []).push({ Address: cidr, At: new Date(at).toISOString() });
    }
  }
  return [...released].flatMap(([id, list]) => {
    const network = view.get('Network', id);
    if (network === undefined) return [];
    const still = network.Released.filter(({ At }) => now - (parseTime(At) ?? 0) < reuseDelay_ms);
    return [{ ...network, Released: [...still, ...list] }];
  });
}
