import type { NetworkEndpoint, NetworkService } from '../../model/types.js';
import { containerKey } from '../routes/network-table.js';
import { type DnsAddresses, type NameRecord, namesForItself, namesOf } from './service-names.js';

/** The container or service that has an address. */
export interface AddressOwner {
  service: NetworkService;
  /** Undefined for a virtual IP. */
  endpoint: NetworkEndpoint | undefined;
}

/** The names on one network, service by service. */
export class NetworkNames {
  /** Services and `tasks.<service>`; they take precedence over names of containers. */
  private readonly serviceNames = new NameTable();
  /** Aliases, container names and host names; each resolves to all containers that have it. */
  private readonly sharedNames = new NameTable();
  private readonly byAddress = new Map<string, AddressOwner>();
  /** What the names of its service mean to a container that is the only one and does not serve yet, by `containerKey`. */
  private readonly ownNames = new Map<string, ReadonlyMap<string, DnsAddresses>>();

  get isEmpty(): boolean {
    return this.byAddress.size === 0 && this.serviceNames.isEmpty && this.sharedNames.isEmpty;
  }

  /** `name` is in lower case. With `stack`, only services of that stack count. Undefined if the name is unknown. */
  find(name: string, client: AddressOwner | undefined, stack?: string): DnsAddresses | undefined {
    const itself = client?.endpoint && this.ownNames.get(containerKey(client.endpoint))?.get(name);
    if (itself !== undefined) return itself;
    const records = this.serviceNames.get(name, stack) ?? this.sharedNames.get(name, stack);
    return records && mergeAddresses(records.map((record) => addressesFor(client, record)));
  }

  ownerOf(address: string): AddressOwner | undefined {
    return this.byAddress.get(address);
  }

  /** Adds a service, or the entry of a container without one. Returns the keys of its containers. */
  add(service: NetworkService): string[] {
    const { VirtualIP, VirtualIP6, Endpoints } = service;
    const { own, shared } = namesOf(service);
    for (const [name, record] of own) this.serviceNames.add(name, record);
    for (const [name, record] of shared) this.sharedNames.add(name, record);
    for (const address of [VirtualIP, VirtualIP6]) {
      if (address !== '') this.byAddress.set(address, { service, endpoint: undefined });
    }
    const ownNames = namesForItself(service);
    return Endpoints.map((endpoint) => {
      const holder = containerKey(endpoint);
      if (ownNames !== undefined) this.ownNames.set(holder, ownNames);
      this.byAddress.set(endpoint.Address, { service, endpoint });
      if (endpoint.Address6 !== '') this.byAddress.set(endpoint.Address6, { service, endpoint });
      return holder;
    });
  }

  /** Undoes `add` of the same object; returns the same. */
  remove(service: NetworkService): string[] {
    const { ID, VirtualIP, VirtualIP6, Endpoints } = service;
    const { own, shared } = namesOf(service);
    for (const name of own.keys()) this.serviceNames.remove(name, ID);
    for (const name of shared.keys()) this.sharedNames.remove(name, ID);
    const held = Endpoints.flatMap(({ Address, Address6 }) => [Address, Address6]);
    for (const address of [VirtualIP, VirtualIP6, ...held]) {
      if (this.byAddress.get(address)?.service === service) this.byAddress.delete(address);
    }
    const holders = Endpoints.map(containerKey);
    for (const holder of holders) this.ownNames.delete(holder);
    return holders;
  }
}

/** The records of each name, by the service that has the name. */
class NameTable {
  private readonly holders = new Map<string, Map<string, NameRecord>>();

  get isEmpty(): boolean {
    return this.holders.size === 0;
  }

  /** Undefined if there is none. */
  get(name: string, stack: string | undefined): NameRecord[] | undefined {
    const all = [...(this.holders.get(name)?.values() ?? [])];
    const alias = name.replace(/^tasks\./, '');
    const records = all.filter(({ service }) =>
      stack === undefined ? service.PrivateAlias !== alias : service.Stack === stack,
    );
    return records.length > 0 ? records : undefined;
  }

  add(name: string, record: NameRecord): void {
    this.holders.getOrInsertComputed(name, () => new Map()).set(record.service.ID, record);
  }

  remove(name: string, id: string): void {
    const holders = this.holders.get(name);
    holders?.delete(id);
    if (holders?.size === 0) this.holders.delete(name);
  }
}

function addressesFor(client: AddressOwner | undefined, record: NameRecord): DnsAddresses {
  if (client?.service.ServiceID === record.service.ServiceID) return record.forMembers;
  return client?.endpoint?.AwaitsHealth ? record.forStarting : record.forClients;
}

function mergeAddresses(all: readonly DnsAddresses[]): DnsAddresses {
  if (all.length === 1) return all[0]!;
  return {
    addresses: [...new Set(all.flatMap(({ addresses }) => addresses))],
    addresses6: [...new Set(all.flatMap(({ addresses6 }) => addresses6))],
  };
}
