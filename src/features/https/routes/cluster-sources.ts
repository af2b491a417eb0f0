// A container reaches a proxy from its overlay address, or from its node's. An allow list for the office or the nodes' LAN often contains those by accident.
import { formatBlock, isLoopback } from '../../../model/network/ip.js';
import { subnetsOf } from '../../../model/network/subnets.js';
import type { HttpRoute, Network, Node } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import { blocksOf, isIncludedByAccident } from '../proxy/routing/subnets.js';

export const sourcesOfNode = ({ Status, Description }: Node): string[] =>
  [Status?.Addr ?? '', ...(Description?.HostNetwork?.Addresses ?? [])].filter((one) => one && !isLoopback(one));

export const sourcesOfNetwork = (network: Network): string[] =>
  subnetsOf(network).map(({ block }) => formatBlock(block));

export function clusterSourcesOf(view: View): string[] {
  const ofNodes = [...view.list('Node')].flatMap(sourcesOfNode);
  return [...new Set([...ofNodes, ...[...view.list('Network')].flatMap(sourcesOfNetwork)])];
}

export const allowedSubnetsOf = ({ Steps }: HttpRoute): string[] =>
  Steps.flatMap((step) => (step.Allowed ?? step.AllowedSources)?.Subnets ?? []);

/** The routes whose allow lists contain nodes or overlay networks without naming them. */
export function routesWithWideLists(view: View, routes: readonly HttpRoute[]): HttpRoute[] {
  const guarded = routes.filter((route) => allowedSubnetsOf(route).length > 0);
  const sources = guarded.length > 0 ? blocksOf(clusterSourcesOf(view)) : [];
  return guarded.filter((route) => {
    const entries = blocksOf(allowedSubnetsOf(route));
    return sources.some((source) => isIncludedByAccident(entries, source, source.first));
  });
}
