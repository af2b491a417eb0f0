// How the engine's resolver of a container on overlay networks is set up. Pure functions.
//
// The resolver asks its servers one after the other, from inside the container, and goes on when one refuses. The first is the node's DNS server. It
// answers the cluster's names and refuses the others, so these go to the servers of `--dns` or of the engine just as without Shoal. A container without
// such servers has the node's DNS server alone, which then asks the host's, from the host.

import { clusterDomain } from '../../network/dns/dns-records.js';
import { nameservers_max, type ResolverSettings } from '../../network/dns/resolv-conf.js';
import type { DnsDefaults } from './engine-dns.js';
import { resolversLabel } from './network-labels.js';

/** Fields of the request that creates a container. */
export interface ResolverConfig {
  HostConfig: { Dns: string[]; DnsSearch?: string[]; DnsOptions?: string[] };
  Labels: Record<string, string>;
}

/** Whether only containers can reach an address. */
export type IsInner = (address: string) => boolean;

export const firstSet = (...lists: (readonly string[])[]) => lists.find((list) => list.length > 0) ?? [];

export function resolverConfig(
  own: ResolverSettings,
  defaults: DnsDefaults,
  gateway: string,
  isInner: IsInner,
): ResolverConfig {
  const servers = firstSet(own.Nameservers, defaults.engine.Nameservers).slice(0, nameservers_max);
  return {
    HostConfig: { Dns: [gateway, ...shareServers(servers, isInner).ofEngine], ...searchConfig(own, defaults) },
    Labels: servers.length > 0 ? { [resolversLabel]: servers.join(' ') } : {},
  };
}

/** The engine has room for two servers after the node's. Of three, the node asks the first; if only the container reaches that, the last is left out. */
export function shareServers(servers: readonly string[], isInner: IsInner): { ofNode: string[]; ofEngine: string[] } {
  const count = servers.length === nameservers_max && !isInner(servers[0]!) ? 1 : 0;
  return { ofNode: servers.slice(0, count), ofEngine: servers.slice(count, count + nameservers_max - 1) };
}

const isNdots = (option: string) => option.startsWith('ndots:');

/** With any `ndots` the engine passes no name without a dot on. */
export const hasNdots = (own: ResolverSettings, { engine, host }: DnsDefaults) =>
  firstSet(own.Options, engine.Options, host.Options).some(isNdots);

/** An option that changes nothing: without any, those of the engine or the host would apply. */
const defaultOption = 'attempts:2';

/** Where `ndots` hides short names from the node's DNS server, a last search domain brings them there. 0 is the engine's own default, and left out. */
function searchConfig(own: ResolverSettings, defaults: DnsDefaults): Omit<ResolverConfig['HostConfig'], 'Dns'> {
  const { engine, host } = defaults;
  const asGiven = {
    ...(own.Search.length > 0 && { DnsSearch: [...own.Search] }),
    ...(own.Options.length > 0 && { DnsOptions: [...own.Options] }),
  };
  const options = firstSet(own.Options, engine.Options, host.Options);
  const ndots = options.findLast(isNdots);
  if (ndots === undefined) return asGiven;
  if (ndots === 'ndots:0') {
    const others = options.filter((option) => !isNdots(option));
    return { ...asGiven, DnsOptions: [...firstSet(others, [defaultOption])] };
  }
  const search = firstSet(own.Search, engine.Search, host.Search);
  return { ...asGiven, DnsSearch: [...search.filter((one) => one !== '.' && one !== clusterDomain), clusterDomain] };
}
