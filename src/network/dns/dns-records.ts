import { contains, parseIP } from '../../model/network/ip.js';
import { subnetsOf } from '../../model/network/subnets.js';
import type { NetworkService } from '../../model/types.js';
import { containerKey, type NetworkTopology } from '../routes/network-table.js';
import type { HostClient } from './internal-hosts.js';
import { LocalClients } from './local-clients.js';
import { type AddressOwner, NetworkNames } from './network-names.js';
import type { DnsAddresses } from './service-names.js';

/** The client of a query: its address, and the network it is on. */
export interface DnsClient {
  networkID: string;
  address: string;
}

/** A search domain for containers whose engine passes no short name on: `db.shoal.internal` means what `db` does. */
export const clusterDomain = 'shoal.internal';

/**
 * Who asks for a client's external names: the node, at these servers or, if there are none, at its own; the client's resolver, once the node has
 * refused; or nobody.
 */
export type ExternalLookup = readonly string[] | 'client' | 'nobody';

/** The names on the cluster's networks. An update costs as much as the services that changed. */
export class DnsRecords {
  private topology: NetworkTopology = { peers: new Map(), networks: new Map(), services: new Map() };
  private readonly namesByNetwork = new Map<string, NetworkNames>();
  /** Networks by container key. A container may be on several. */
  private readonly networksOfContainer = new Map<string, Set<string>>();

  constructor(
    topology: NetworkTopology,
    private readonly clients = new LocalClients(),
  ) {
    this.update(topology);
  }

  /** Replaces the records. Items are never changed, but replaced: the same object means no change. */
  update(topology: NetworkTopology): void {
    const before = this.topology.services;
    this.topology = topology;
    if (before === topology.services) return;
    for (const [id, service] of before) if (topology.services.get(id) !== service) this.remove(service);
    for (const [id, service] of topology.services) if (before.get(id) !== service) this.add(service);
  }

  /**
   * The addresses of a name on the client's networks; `name.network` is looked up on that network alone. Undefined: the name is not the
   * cluster's, and the query may be forwarded.
   */
  resolve(asker: DnsClient, name: string): DnsAddresses | undefined {
    const lower = name.toLowerCase();
    const whole = lower.endsWith('.') ? lower.slice(0, -1) : lower;
    const desired = isInClusterDomain(whole) ? whole.slice(0, -clusterDomain.length - 1) : whole;
    const client = this.ownerOf(asker);
    const networkIDs = this.networksOf(asker);
    const links = client?.service.Links?.Names ?? {};
    const found = this.find(Object.hasOwn(links, desired) ? links[desired]! : desired, client, networkIDs);
    if (found !== undefined) return found;
    for (const id of networkIDs) {
      const suffix = `.${this.topology.networks.get(id)?.Spec?.Name.toLowerCase()}`;
      const onNetwork = desired.endsWith(suffix)
        ? this.find(desired.slice(0, -suffix.length), client, [id])
        : undefined;
      if (onNetwork !== undefined) return onNetwork;
    }
    return undefined;
  }

  /** The client's own stack wins, on whichever network; else the first network that has the name. */
  private find(
    name: string,
    client: AddressOwner | undefined,
    networkIDs: readonly string[],
  ): DnsAddresses | undefined {
    for (const stack of new Set([client?.service.Stack, undefined])) {
      for (const id of networkIDs) {
        const found = this.namesByNetwork.get(id)?.find(name, client, stack);
        if (found !== undefined) return found;
      }
    }
    return undefined;
  }

  /** The name of an address; '' if it has none but is in one of the client's networks, undefined if it is in none of them. */
  reverse(asker: DnsClient, address: string): string | undefined {
    const number = parseIP(address) ?? -1n;
    for (const networkID of this.networksOf(asker)) {
      const network = this.topology.networks.get(networkID);
      if (!network || !subnetsOf(network).some(({ block: subnet }) => contains(subnet, number))) continue;
      const owner = this.ownerOf({ networkID, address });
      return owner === undefined ? '' : `${owner.endpoint?.Name ?? owner.service.ServiceName}.${network.Spec?.Name}`;
    }
    return undefined;
  }

  /** On internal networks alone, only a server that needs no external access is asked. */
  externalLookupFor(asker: DnsClient): ExternalLookup {
    const local = this.clients.at(asker.address);
    if (!local?.hasOtherWayOut && !this.networksOf(asker).some(this.isExternal)) {
      return local?.hasInnerServer ? 'client' : 'nobody';
    }
    if (local?.forwarders?.length === 0) return 'client';
    return local?.forwarders ?? this.ownerOf(asker)?.endpoint?.Nameservers ?? [];
  }

  hostClientOf(asker: DnsClient): HostClient {
    const { address } = asker;
    const networkIDs = this.networksOf(asker);
    const isRoutedByNode = networkIDs.some(this.isExternal) && !this.clients.at(address)?.hasOtherWayOut;
    return { address, networkIDs, isRoutedByNode, stack: this.ownerOf(asker)?.service.Stack ?? '' };
  }

  private readonly isExternal = (id: string) => this.topology.networks.get(id)?.Spec?.Internal !== true;

  /** In Docker's order: those with external access first, then by name (libnetwork, `Endpoint.Less`). */
  private networksOf(asker: DnsClient): string[] {
    const endpoint = this.ownerOf(asker)?.endpoint;
    const ids = (endpoint && this.networksOfContainer.get(containerKey(endpoint))) ?? [asker.networkID];
    const rankOf = (id: string) => {
      const spec = this.topology.networks.get(id)?.Spec;
      return `${spec?.Internal ? 1 : 0}${spec?.Name}`;
    };
    return [...ids].sort((a, b) => (rankOf(a) < rankOf(b) ? -1 : 1));
  }

  private ownerOf({ networkID, address }: DnsClient): AddressOwner | undefined {
    return this.namesByNetwork.get(networkID)?.ownerOf(address);
  }

  private add(service: NetworkService): void {
    const { NetworkID } = service;
    const names = this.namesByNetwork.getOrInsertComputed(NetworkID, () => new NetworkNames());
    for (const holder of names.add(service)) {
      this.networksOfContainer.getOrInsertComputed(holder, () => new Set()).add(NetworkID);
    }
  }

  private remove(service: NetworkService): void {
    const { NetworkID } = service;
    const names = this.namesByNetwork.get(NetworkID);
    for (const holder of names?.remove(service) ?? []) {
      const networks = this.networksOfContainer.get(holder);
      networks?.delete(NetworkID);
      if (networks?.size === 0) this.networksOfContainer.delete(holder);
    }
    if (names?.isEmpty === true) this.namesByNetwork.delete(NetworkID);
  }
}

export const isInClusterDomain = (name: string) => name.toLowerCase().endsWith(`.${clusterDomain}`);
