import { rulesOf } from '../migrations/store-rules.js';
import { type AddressFamily, familyOf, formatBlock, overlap, parseCIDR } from '../model/network/ip.js';
import { subnetsOf } from '../model/network/subnets.js';
import type { LastAllocated, Network, Service } from '../model/types.js';
import { reject } from './rejection.js';
import type { StagedChanges } from './staged-changes.js';

// Invariants of networks. They hold even if several managers write at once, because they are checked when an entry is applied.

/** Numbers must fit into 16 bits of packet marks and MAC addresses (network/kernel/identifiers.ts). */
const number_max = 65_000;

/**
 * An unused number for a node or network. Numbers are assigned in turn, and wrap around at the end: nodes may still have bridges and routes of a
 * removed object, which are identified by its number.
 */
export function allocateNumber(staged: StagedChanges, kind: 'Node' | 'Network'): number {
  const field = `${kind}Number` as const;
  const highest = staged.highestNumber(kind);
  const last = lastAllocated(staged)[field] || highest;
  let number = (last % number_max) + 1;
  if (number <= highest) {
    const taken = new Set<number>();
    for (const object of staged.list(kind)) taken.add(object.Number);
    if (taken.size >= number_max) reject('invalid-argument', `${kind}: a cluster has at most ${number_max} of them`);
    while (taken.has(number)) number = (number % number_max) + 1;
  }
  recordAllocation(staged, { [field]: number });
  return number;
}

/** Records which subnets of a new network were allocated from the address pools. */
export function recordSubnets(staged: StagedChanges, { Spec, IPAMOptions }: Network): void {
  const requested = new Set((Spec?.IPAMOptions?.Configs ?? []).map(({ Subnet }) => firstOf(Subnet)));
  const allocated = (IPAMOptions?.Configs ?? []).filter(({ Subnet }) => !requested.has(firstOf(Subnet)));
  if (allocated.length === 0) return;
  const last = new Map<AddressFamily, string>();
  for (const Subnet of [...lastAllocated(staged).Subnets, ...allocated.map(({ Subnet }) => Subnet)]) {
    const first = firstOf(Subnet);
    if (first !== undefined) last.set(familyOf(first), Subnet);
  }
  recordAllocation(staged, { Subnets: [...last.values()] });
}

function firstOf(subnet: string): bigint | undefined {
  return parseCIDR(subnet)?.block.first;
}

function lastAllocated(staged: StagedChanges): LastAllocated {
  return staged.cluster()?.LastAllocated ?? { NodeNumber: 0, NetworkNumber: 0, Subnets: [] };
}

/** Not an update of the cluster: it keeps its version, by which clients detect concurrent changes. */
function recordAllocation(staged: StagedChanges, allocated: Partial<LastAllocated>): void {
  const cluster = staged.cluster();
  if (cluster === undefined || !rulesOf(cluster).recordsAllocations) return;
  staged.put('Cluster', { ...cluster, LastAllocated: { ...lastAllocated(staged), ...allocated } });
}

/** No two networks of the cluster share an address. */
export function checkSubnetFree(staged: StagedChanges, network: Network): void {
  const subnets = subnetsOf(network).map(({ block: subnet }) => subnet);
  if (subnets.length === 0) return;
  for (const other of staged.list('Network')) {
    if (other.ID === network.ID) continue;
    for (const { block: taken } of subnetsOf(other)) {
      const subnet = subnets.find((one) => overlap(one, taken));
      if (subnet === undefined) continue;
      const overlaps = `invalid pool request: Pool overlaps with other one on this address space: ${formatBlock(subnet)} with ${formatBlock(taken)}`;
      reject('out-of-sequence', `${overlaps} of network ${other.Spec?.Name}`, {
        kind: 'Network',
        ids: [other.ID],
        messageWithout: `${overlaps} of another stack`,
      });
    }
  }
}

/** Rejects the removal of a network that a service or a task still uses, with Docker's message. */
export function checkNetworkUnused(staged: StagedChanges, id: string): void {
  for (const service of staged.list('Service')) {
    if (referencedNetworkIDs(service).includes(id)) inUse(id, `service ${service.ID}`);
  }
  for (const task of staged.list('Task')) {
    if (task.NetworksAttachments.some(({ Network }) => Network?.ID === id)) inUse(id, `task ${task.ID}`);
  }
}

/** Ids of the networks in the service's spec. */
export function referencedNetworkIDs(service: Service): string[] {
  const { TaskTemplate, Networks = [] } = service.Spec ?? {};
  return [...(TaskTemplate?.Networks ?? []), ...Networks].map(({ Target }) => Target);
}

function inUse(id: string, by: string): never {
  return reject('invalid-argument', `rpc error: code = FailedPrecondition desc = network ${id} is in use by ${by}`);
}
