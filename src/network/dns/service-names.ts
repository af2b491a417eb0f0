// The names of one service on one network, and what each means to whom. Pure functions.

import type { NetworkEndpoint, NetworkService } from '../../model/types.js';
import { preferReachable } from '../reachability/peer-filter.js';

/** The addresses of a name. */
export interface DnsAddresses {
  /** IPv4 addresses. Empty: the name exists, but has no address now. */
  addresses: readonly string[];
  /** IPv6 addresses. */
  addresses6: readonly string[];
}

/** What a name means. Members of a cluster must find each other before they are healthy, so that depends on who asks. */
export interface NameRecord {
  service: NetworkService;
  /** Healthy tasks only. */
  forClients: DnsAddresses;
  /** For tasks of other services that wait for their own health check. */
  forStarting: DnsAddresses;
  /** For tasks of the same service. */
  forMembers: DnsAddresses;
}

export interface ServiceNames {
  /** The service's name and `tasks.<service>`. */
  own: ReadonlyMap<string, NameRecord>;
  /** Aliases, container names and host names, which other services may have too. */
  shared: ReadonlyMap<string, NameRecord>;
}

/** Names are in lower case. */
export function namesOf(service: NetworkService): ServiceNames {
  const { ServiceName, VirtualIP, VirtualIP6, Endpoints } = service;
  const tasks = recordOfTasks(service, Endpoints);
  const virtual = addressesOf([{ Address: VirtualIP, Address6: VirtualIP6 }]);
  const leadsTo =
    VirtualIP === '' ? tasks : { service, forClients: virtual, forStarting: virtual, forMembers: virtual };
  const name = ServiceName.toLowerCase();
  const own = new Map<string, NameRecord>();
  if (name !== '') own.set(name, leadsTo).set(`tasks.${name}`, tasks);
  const shared = new Map<string, NameRecord>();
  for (const [taskName, endpoints] of endpointsByName(Endpoints)) {
    const record = recordOfTasks(service, endpoints);
    // While a task is replaced two have its host name, which means the healthy one to members too.
    shared.set(taskName, { ...record, forMembers: record.forStarting });
  }
  // After the host names: one that is also an alias means the service.
  for (const alias of aliasesOf(service)) {
    shared.set(alias, leadsTo);
    // In a stack, the alias is the name of the service in the compose file.
    if (name !== '') shared.set(`tasks.${alias}`, tasks);
  }
  return { own, shared };
}

/** In lower case: those of the specification, and those that tasks of its former versions have. */
export function aliasesOf({ Aliases, Endpoints }: NetworkService): Set<string> {
  const aliases = [...(Aliases?.Names ?? []), ...Endpoints.flatMap((endpoint) => endpoint.Aliases)];
  return new Set(aliases.map((alias) => alias.toLowerCase()));
}

/**
 * A health check may use the name of its own service, whose virtual IP leads nowhere before the check succeeds. So the name means the container itself. Where
 * there are others, the program may look for them by this name, and must not find itself.
 */
export function namesForItself(service: NetworkService): ReadonlyMap<string, DnsAddresses> | undefined {
  const [endpoint, another] = service.Endpoints;
  if (service.ServiceName === '' || endpoint === undefined || endpoint.Serving || another !== undefined)
    return undefined;
  const found = addressesOf([endpoint]);
  return new Map([service.ServiceName.toLowerCase(), ...aliasesOf(service)].map((name) => [name, found]));
}

function recordOfTasks(service: NetworkService, endpoints: readonly NetworkEndpoint[]): NameRecord {
  const forClients = addressesOf(preferReachable(endpoints.filter(({ Serving }) => Serving)));
  const forMembers = endpoints.some(({ AwaitsHealth }) => AwaitsHealth)
    ? addressesOf(preferReachable(endpoints.filter(isStarted)))
    : forClients;
  return { service, forClients, forMembers, forStarting: forClients.addresses.length > 0 ? forClients : forMembers };
}

const isStarted = ({ Serving, AwaitsHealth }: NetworkEndpoint) => Serving || AwaitsHealth === true;

function endpointsByName(endpoints: readonly NetworkEndpoint[]): Map<string, NetworkEndpoint[]> {
  const byName = new Map<string, NetworkEndpoint[]>();
  for (const endpoint of endpoints.filter(isStarted)) {
    const { Name, ContainerID, Hostname } = endpoint;
    for (const name of new Set([Name, ContainerID.slice(0, 12), Hostname].map((one) => one.toLowerCase()))) {
      if (name !== '') byName.getOrInsert(name, []).push(endpoint);
    }
  }
  return byName;
}

/** Drops '', which stands for a missing address. */
function addressesOf(holders: readonly Pick<NetworkEndpoint, 'Address' | 'Address6'>[]): DnsAddresses {
  const isThere = (address: string) => address !== '';
  return {
    addresses: holders.map(({ Address }) => Address).filter(isThere),
    addresses6: holders.map(({ Address6 }) => Address6).filter(isThere),
  };
}
