import { isIPv4 } from 'node:net';
import { isDeepStrictEqual } from 'node:util';
import { SerialQueue } from '../../model/async/serial-queue.js';
import { messageOf } from '../../model/errors.js';
import { contains, formatIP, isLoopback, parseIP } from '../../model/network/ip.js';
import { isPerNode } from '../../model/network/per-node-networks.js';
import { segmentsOf, subnetsOf } from '../../model/network/subnets.js';
import type { Runtime } from '../../model/runtime.js';
import type { Diversion, LocalClient, LocalClients } from '../../network/dns/local-clients.js';
import { noResolverSettings, type ResolverSettings } from '../../network/dns/resolv-conf.js';
import type { NetworkTopology } from '../../network/routes/network-table.js';
import { labelNames } from '../container/labels.js';
import type { Container, ContainerSummary } from '../engine/container.js';
import type { Engine } from '../engine/engine.js';
import type { EngineNetwork } from '../engine/engine-networks.js';
import { setFirstNameserver } from './container-resolv-conf.js';
import type { DnsDefaults } from './engine-dns.js';
import { networkLabel, resolversLabel } from './network-labels.js';
import { firstSet, hasNdots, type ResolverConfig, resolverConfig, shareServers } from './resolver-config.js';

export interface ContainerResolversOptions extends Pick<Runtime, 'log' | 'limitations'> {
  engine: Engine;
  /** Those of the node's DNS server. */
  clients: LocalClients;
  topology(): NetworkTopology;
  /** Left out: the engine and the host set nothing. */
  defaults?: (() => Promise<DnsDefaults>) | undefined;
  /** Called with all diversions when they change; resolves once the kernel has them. */
  divert(diversions: readonly Diversion[]): Promise<void>;
}

/** A container's address on an overlay network, and the gateway there. */
type Place = Pick<Diversion, 'address' | 'gateway'>;

/** From this version on, engines ask all of the host's name servers from the host, not only those on its loopback. */
const askingFromHost_major = 28;

const stateOf = ({ phase, networks }: ContainerSummary) => [phase, ...networks.map(({ address }) => address)].join();

/** Sets up the resolvers of this node's containers on overlay networks, and tells the node's DNS server how each is set up. */
export class ContainerResolvers {
  /** Containers that users started, with what they were last examined for. */
  private readonly unmanaged = new Map<string, string>();
  /** Paths of the resolv.conf files that name the node's DNS server, by container. */
  private readonly changedFiles = new Map<string, string>();
  private readonly examining = new SerialQueue();

  constructor(private readonly options: ContainerResolversOptions) {}

  /** For a new container with these settings of its own, on a network with this gateway. */
  async configFor(own: ResolverSettings, gateway: string): Promise<ResolverConfig> {
    return resolverConfig(own, await this.defaults(), gateway, this.isInner);
  }

  /** Call before a container with these labels starts. `id` is its task's, if it has one; `networkIDs` are the task's networks in the cluster. */
  expect(
    id: string,
    labels: Readonly<Record<string, string>>,
    addresses: readonly string[],
    networkIDs: readonly string[] = [],
  ): void {
    const client = this.options.clients.get(id) ?? this.clientOf(id, labels);
    this.options.clients.set({
      ...client,
      addresses: [...new Set([...client.addresses, ...addresses])],
      hasOtherWayOut: client.hasOtherWayOut || networkIDs.some((networkID) => this.isOtherWayOut(networkID)),
    });
  }

  private isOtherWayOut(networkID: string): boolean {
    const network = this.options.topology().networks.get(networkID);
    return network !== undefined && isPerNode(network) && network.Spec?.Internal !== true;
  }

  releaseTask(taskID: string): void {
    this.options.clients.delete(taskID);
  }

  /** Learns of the containers that a former daemon has set up. Throws the engine's errors. */
  async load(): Promise<void> {
    const { engine } = this.options;
    const [containers, bridges] = await Promise.all([engine.list({}), engine.networks(networkLabel)]);
    await this.updateAll(containers, new Map(bridges.map(({ id, labels }) => [id, labels[networkLabel] ?? ''])));
  }

  /** Takes all containers of the engine. `bridges`: ids of overlay networks by the engine's ids. Throws the engine's errors. */
  async updateAll(containers: readonly ContainerSummary[], bridges: ReadonlyMap<string, string>): Promise<void> {
    const unlisted = new Set(this.unmanaged.keys());
    const changed: string[] = [];
    for (const container of containers) {
      const { id, labels, phase, networks } = container;
      const taskID = labels[labelNames.taskID];
      unlisted.delete(id);
      if (taskID === undefined) {
        const isKnown = this.unmanaged.get(id) === stateOf(container) && !this.changedFiles.has(id);
        if (!isKnown && (this.unmanaged.has(id) || this.placesOf(container, bridges).length > 0)) changed.push(id);
      } else if (phase !== 'exited') {
        const networkIDs = networks.map((one) => bridges.get(one.id) ?? '');
        if (labels[resolversLabel] === undefined && !networkIDs.some((one) => this.isOtherWayOut(one))) continue;
        const addresses = networks.map((one) => one.address || one.requestedAddress).filter(this.isInner);
        this.expect(taskID, labels, addresses, networkIDs);
      }
    }
    // A list does not contain the resolver, and may be older than the last update.
    for (const id of [...changed, ...unlisted]) {
      await this.examining.run(async () => this.examine(id, await this.options.engine.inspect(id), bridges));
    }
  }

  /** Takes the state of a container that is not a task's; undefined once it is removed. Throws the engine's errors. */
  update(id: string, container: Container | undefined, bridges: ReadonlyMap<string, string>): Promise<void> {
    return this.examining.run(() => this.examine(id, container, bridges));
  }

  private async examine(
    id: string,
    container: Container | undefined,
    bridges: ReadonlyMap<string, string>,
  ): Promise<void> {
    const places = container === undefined ? [] : this.placesOf(container, bridges);
    if (container?.phase === 'running' && places.length > 0) {
      await this.replace(id, await this.connect(container, places));
      this.unmanaged.set(id, stateOf(container));
      return;
    }
    const path = this.changedFiles.get(id);
    if (container !== undefined && path !== undefined) await this.changeFile(container, path, undefined);
    this.changedFiles.delete(id);
    // The engine may start it again by itself, with the same addresses on overlay networks.
    const known = this.options.clients.get(id);
    const mayReturn = container?.networks.some((one) => known?.addresses.includes(one.requestedAddress)) === true;
    if (container !== undefined && mayReturn && known?.diversion === undefined) {
      this.unmanaged.set(id, stateOf(container));
      return;
    }
    this.unmanaged.delete(id);
    await this.replace(id, undefined);
  }

  /**
   * An engine fixes a resolver's servers when the container is created. If the node's DNS server is not the first, the kernel diverts the queries to that
   * one. Where they do not come from the container, or short names are not passed on, the container is told to ask the node first.
   */
  private async connect(container: Container, places: readonly Place[]): Promise<LocalClient> {
    const { id, labels, networks, resolver: { path = '', ...given } = {} } = container;
    const own = { ...noResolverSettings, ...given };
    const others = await this.otherNetworksOf(container, places);
    const client = {
      ...this.clientOf(id, labels),
      addresses: places.map(({ address }) => address),
      hasOtherWayOut: others.some(({ isInternal }) => !isInternal),
    };
    if (places.some(({ gateway }) => gateway === own.Nameservers[0])) return client;
    const place = places[0]!;
    const sources = networks.map(({ address }) => address).filter((address) => isIPv4(address));
    const [first = ''] = own.Nameservers;
    if (this.isGateway(first)) return { ...client, diversion: { ...place, sources, server: first } }; // of a network that it has left
    const defaults = await this.defaults();
    const chosen = firstSet(own.Nameservers, defaults.engine.Nameservers);
    const [server = ''] = firstSet(chosen, defaults.host.Nameservers);
    const bypassesNode = others.some(({ options }) => options.parent !== undefined); // macvlan, ipvlan
    const isDivertible = !bypassesNode && isIPv4(server) && !this.isInner(server) && !hasNdots(own, defaults);
    if (isDivertible && (chosen.length > 0 || !(await this.asksFromHost()))) {
      return { ...client, forwarders: [server], diversion: { ...place, sources, server } };
    }
    await this.changeFile(container, path, place.gateway);
    // A refusal sends the container on to the engine, but not programs that ask one server only. The default bridge has no names.
    const needsEngine = chosen.some(this.isInner) || others.some(({ name }) => name !== 'bridge');
    if (needsEngine) return { ...client, forwarders: [], hasInnerServer: true };
    return { ...client, forwarders: chosen.length > 0 ? chosen : undefined };
  }

  /** The container's networks that are not overlay networks. */
  private async otherNetworksOf({ networks }: Container, places: readonly Place[]): Promise<EngineNetwork[]> {
    const others = networks.filter(({ address }) => !places.some((place) => place.address === address));
    const all = others.length === 0 ? [] : await this.options.engine.networks();
    return all.filter(({ id }) => others.some((one) => one.id === id));
  }

  private async asksFromHost(): Promise<boolean> {
    return Number.parseInt((await this.options.engine.info()).version, 10) >= askingFromHost_major;
  }

  private async changeFile({ id, name }: ContainerSummary, path: string, gateway: string | undefined): Promise<void> {
    try {
      await setFirstNameserver(path, gateway);
      this.changedFiles.set(id, path);
      this.options.limitations?.set('resolv-conf-unwritable', undefined);
    } catch (error) {
      const facts = { container: name, reason: messageOf(error) };
      this.options.log.warn('could not change the resolv.conf of a container that was connected later', facts);
      this.options.limitations?.set('resolv-conf-unwritable', `${name}: ${facts.reason}`);
    }
  }

  private async replace(id: string, client: LocalClient | undefined): Promise<void> {
    const { clients, divert } = this.options;
    const before = clients.get(id);
    if (client === before) return;
    if (client === undefined) clients.delete(id);
    else clients.set(client);
    if (isDeepStrictEqual(before?.diversion, client?.diversion)) return;
    await divert(clients.all.flatMap(({ diversion }) => diversion ?? []));
  }

  /** Containers without the label have no servers of their own, or they were not recorded: the node asks for them. */
  private clientOf(id: string, labels: Readonly<Record<string, string>>): LocalClient {
    const servers = labels[resolversLabel]?.split(' ');
    return {
      id,
      addresses: [],
      forwarders: servers && shareServers(servers, this.isInner).ofNode,
      hasInnerServer: servers?.some(this.isInner) ?? false,
      hasOtherWayOut: false,
    };
  }

  private placesOf({ networks }: ContainerSummary, bridges: ReadonlyMap<string, string>): Place[] {
    return networks.flatMap(({ id, address }) => {
      const network = this.options.topology().networks.get(bridges.get(id) ?? '');
      const segment = network && segmentsOf(network).find(({ ipv4 }) => contains(ipv4.block, parseIP(address) ?? -1n));
      return segment === undefined ? [] : { address, gateway: formatIP(segment.ipv4.gateway) };
    });
  }

  private readonly isInner = (address: string): boolean =>
    isLoopback(address) || this.subnets().some(({ block }) => contains(block, parseIP(address) ?? -1n));

  /** Whether a node's DNS server is at the address. */
  isGateway(address: string): boolean {
    return this.subnets().some(({ gateway }) => gateway === parseIP(address));
  }

  private subnets() {
    return [...this.options.topology().networks.values()].flatMap(subnetsOf);
  }

  private async defaults(): Promise<DnsDefaults> {
    return (await this.options.defaults?.()) ?? { engine: noResolverSettings, host: noResolverSettings };
  }
}
