import { memoized } from '../../model/collections.js';
import { type AddressBlock, formatBlock, overlap, parseBlocks, parseCIDR } from '../../model/network/ip.js';
import { abbreviatedList, nodeDisplayName } from '../../model/node/node-names.js';
import type { IPAMOptions, Node, NodeHostNetwork } from '../../model/types.js';

/** The subnets that the nodes' hosts use, apart from the cluster's own networks; each once. */
export interface UsedHostAddresses {
  subnets: AddressBlock[];
  summaryRoutes: AddressBlock[];
}

export function collectHostSubnets(nodes: Iterable<Node>): UsedHostAddresses {
  const subnets = new Set<string>();
  const summaryRoutes = new Set<string>();
  for (const { Description } of nodes) {
    for (const subnet of Description?.HostNetwork?.Subnets ?? []) subnets.add(subnet);
    for (const subnet of Description?.HostNetwork?.SummaryRoutes ?? []) summaryRoutes.add(subnet);
  }
  return { subnets: parseBlocks(subnets), summaryRoutes: parseBlocks(summaryRoutes) };
}

const subnetsOfReport = memoized(({ Subnets }: NodeHostNetwork) => parseBlocks(Subnets));

/** The subnets that one node's host uses. Read once for each report: they are compared whenever any node changes. */
export function subnetsOfHost({ Description }: Node): readonly AddressBlock[] {
  const report = Description?.HostNetwork;
  return report ? subnetsOfReport(report) : [];
}

/** What a user should know of a network's subnets: where hosts use the same addresses, its tasks do not run. '' when there is nothing. */
export function hostOverlapWarning(options: IPAMOptions, nodes: Iterable<Node>): string {
  const all = [...nodes];
  const lines: string[] = [];
  for (const { Subnet } of options.Configs) {
    const subnet = parseCIDR(Subnet)?.block;
    if (subnet === undefined) continue;
    const users = all.flatMap((node) => {
      const used = subnetsOfHost(node).find((one) => overlap(one, subnet));
      return used === undefined ? [] : [`${nodeDisplayName(node)} (${formatBlock(used)})`];
    });
    if (users.length === 0) continue;
    lines.push(
      `subnet ${Subnet} overlaps addresses that hosts use, and tasks on this network will not run there: ${abbreviatedList(users)}`,
    );
  }
  return lines.join('; ');
}
