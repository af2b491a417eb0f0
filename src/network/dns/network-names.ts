import type { NetworkEndpoint, NetworkService } from '../../model/types.js';
import { containerKey } from '../routes/network-table.js';

/** The addresses of a name. */
export interface DnsAddresses {
  /** IPv4 addresses. Empty: the name exists, but has no address now. */
  addresses: readonly string[];
  /** IPv6 addresses. */
  addresses6: readonly string[];
}

/** The container or service that has an address. */
export interface AddressOwner {
  /** As in a PTR record, without the network's name. */
  name: string;
  /** Identifies the container across networks; '' for a virtual IP. */
  containerKey: string;
  nameservers: readonly string[];
}

/** The names on one network, service by service. */
export class NetworkNames {
  /** Services and `tasks.<service>`; they take precedence over names of containers. */
  private readonly serviceNames = new NameTable();
  /** Aliases, container names and host names; each resolves to all containers that have it. */
  private readonly sharedNames = new NameTable();
  private readonly byAddress = new Map<string, AddressOwner & { item: string }>();
  /** What the names of its service mean to a container that is the only one and does not serve yet, by `containerKey`. */
  private readonly ownNames = new Map<string, ReadonlyMap<string, DnsAddresses>>();

  get isEmpty(): boolean {
    return this.byAddress.size === 0 && this.serviceNames.isEmpty && this.sharedNames.isEmpty;
  }

  /** `name` is in lower case, `client` is a `containerKey`. Undefined if the name is unknown. */
  find(name: string, client: string): DnsAddresses | undefined {
    return this.ownNames.get(client)?.get(name) ?? this.serviceNames.get(name) ?? this.sharedNames.get(name);
  }

  ownerOf(address: string): AddressOwner | undefined {
    return this.byAddress.get(address);
  }

  /** Adds a service, or the entry of a container without one. Returns the keys of its containers. */
  add(service: NetworkService): string[] {
    const { ID: item, ServiceName, VirtualIP, VirtualIP6, Endpoints } = service;
    const { own, others } = namesOf(service);
    for (const [name, found] of own) this.serviceNames.add(name, item, found);
    for (const [name, found] of others) this.sharedNames.add(name, item, found);
    for (const address of [VirtualIP, VirtualIP6]) {
      if (address !== '') this.byAddress.set(address, { item, name: ServiceName, containerKey: '', nameservers: [] });
    }
    return Endpoints.map((endpoint) => {
      const { Name: name, Address, Address6, Nameservers: nameservers } = endpoint;
      const holder = containerKey(endpoint);
      const ownNames = namesForItself(service);
      if (ownNames !== undefined) this.ownNames.set(holder, ownNames);
      this.byAddress.set(Address, { item, name, containerKey: holder, nameservers });
      if (Address6 !== '') this.byAddress.set(Address6, { item, name, containerKey: holder, nameservers });
      return holder;
    });
  }

  /** Undoes `add` of the same object; returns the same. */
  remove(service: NetworkService): string[] {
    const { ID: item, VirtualIP, VirtualIP6, Endpoints } = service;
    const { own, others } = namesOf(service);
    for (const name of own.keys()) this.serviceNames.remove(name, item);
    for (const name of others.keys()) this.sharedNames.remove(name, item);
    const held = Endpoints.flatMap(({ Address, Address6 }) => [Address, Address6]);
    for (const address of [VirtualIP, VirtualIP6, ...held]) {
      if (this.byAddress.get(address)?.item === item) this.byAddress.delete(address);
    }
    const holders = Endpoints.map(containerKey);
    for (const holder of holders) this.ownNames.delete(holder);
    return holders;
  }
}

/** The addresses of each name, by the service that has the name. */
class NameTable {
  private readonly holders = new Map<string, Map<string, DnsAddresses>>();

  get isEmpty(): boolean {
    return this.holders.size === 0;
  }

  get(name: string): DnsAddresses | undefined {
    const holders = this.holders.get(name);
    if (holders === undefined) return undefined;
    const [first = noAddresses, ...more] = holders.values();
    return more.length === 0 ? first : mergeAddresses([first, ...more]);
  }

  add(name: string, item: string, found: DnsAddresses): void {
    const holders = this.holders.get(name);
    if (holders === undefined) this.holders.set(name, new Map([[item, found]]));
    else holders.set(item, found);
  }

  remove(name: string, item: string): void {
    const holders = this.holders.get(name);
    holders?.delete(item);
    if (holders?.size === 0) this.holders.delete(name);
  }
}

const noAddresses: DnsAddresses = { addresses: [], addresses6: [] };

function mergeAddresses(all: readonly DnsAddresses[]): DnsAddresses {
  return {
    addresses: [...new Set(all.flatMap(({ addresses }) => addresses))],
    addresses6: [...new Set(all.flatMap(({ addresses6 }) => addresses6))],
  };
}

/** Drops '', which stands for a missing address. */
function withoutEmpty(addresses: readonly string[], addresses6: readonly string[]): DnsAddresses {
  const isThere = (address: string) => address !== '';
  return { addresses: addresses.filter(isThere), addresses6: addresses6.filter(isThere) };
}

function namesOf({ ServiceName, Aliases, VirtualIP, VirtualIP6, Endpoints }: NetworkService): {
  own: ReadonlyMap<string, DnsAddresses>;
  others: ReadonlyMap<string, DnsAddresses>;
} {
  const serving = Endpoints.filter(({ Serving }) => Serving);
  const tasks = withoutEmpty(
    serving.map(({ Address }) => Address),
    serving.map(({ Address6 }) => Address6),
  );
  const leadsTo = VirtualIP === '' ? tasks : withoutEmpty([VirtualIP], [VirtualIP6]);
  const name = ServiceName.toLowerCase();
  const own = new Map<string, DnsAddresses>();
  if (name !== '') own.set(name, leadsTo).set(`tasks.${name}`, tasks);
  const others = new Map<string, { addresses: string[]; addresses6: string[] }>();
  const share = (shared: string, { addresses, addresses6 }: DnsAddresses) => {
    const key = shared.toLowerCase();
    const known = others.get(key);
    if (known === undefined) others.set(key, { addresses: [...addresses], addresses6: [...addresses6] });
    else {
      known.addresses.push(...addresses);
      known.addresses6.push(...addresses6);
    }
  };
  for (const endpoint of serving) {
    const found = withoutEmpty([endpoint.Address], [endpoint.Address6]);
    for (const one of namesOfTask(endpoint)) share(one, found);
  }
  const aliases = new Set(Aliases?.Names);
  for (const endpoint of Endpoints) for (const alias of endpoint.Aliases) aliases.add(alias);
  for (const alias of aliases) {
    share(alias, leadsTo);
    // In a stack, the alias is the name of the service in the compose file.
    if (name !== '') share(`tasks.${alias}`, tasks);
  }
  return { own, others };
}

/**
 * A health check may use the name of its own service, whose virtual IP leads nowhere before the check succeeds. So the name means the container itself. Where
 * there are others, the program may look for them by this name, and must not find itself.
 */
function namesForItself({
  ServiceName,
  Endpoints: [endpoint, ...others],
}: NetworkService): ReadonlyMap<string, DnsAddresses> | undefined {
  if (ServiceName === '' || endpoint === undefined || endpoint.Serving || others.length > 0) return undefined;
  const found = withoutEmpty([endpoint.Address], [endpoint.Address6]);
  return new Map([ServiceName, ...endpoint.Aliases].map((name) => [name.toLowerCase(), found]));
}

function namesOfTask({ Name, Hostname, ContainerID }: NetworkEndpoint): string[] {
  return [Name, ContainerID.slice(0, 12), Hostname].filter((name) => name !== '');
}
