// Overlay networks on this node. In: networks and endpoints from the managers, and the tasks that use them. Out: bridges at the engine, addresses for
// containers. An unmanaged container is one that a user started, not a task of a service.

import { waitAtMost } from '../../model/async/pause.js';
import { messageOf, ShoalError } from '../../model/errors.js';
import { isEncrypted } from '../../model/network/encrypted-networks.js';
import { addressPart, contains, formatIP, looksLikeIPv6, parseIP } from '../../model/network/ip.js';
import { isPerNode, portsNetwork } from '../../model/network/per-node-networks.js';
import { segmentsOf } from '../../model/network/subnets.js';
import type { Runtime } from '../../model/runtime.js';
import type { Network, Task, TaskAddress } from '../../model/types.js';
import { DnsServer } from '../../network/dns/dns-server.js';
import { Forwarder } from '../../network/dns/forwarder.js';
import { endInterimServer, startInterimServer } from '../../network/dns/interim-server.js';
import { gatewayDnsPort, noResolverSettings, systemNameservers } from '../../network/dns/resolv-conf.js';
import type { KernelNetworks } from '../../network/kernel/kernel-networks.js';
import type { NetworkTopology } from '../../network/routes/network-table.js';
import type { Engine } from '../engine/engine.js';
import type { EndpointAddresses, EngineNetwork } from '../engine/engine-networks.js';
import { isIsolated } from './bridge-config.js';
import { BridgeUsage } from './bridge-usage.js';
import { ContainerResolvers } from './container-resolvers.js';
import { ensureBridges, removeObsolete } from './engine-bridges.js';
import type { HostNetwork } from './host-network.js';
import { HostsFiles } from './hosts-files.js';
import { networkLabel } from './network-labels.js';
import {
  ensurePerNodeNetwork,
  ensurePortsNetwork,
  needsPortsNetwork,
  perNodeEndpoint,
  withoutPerNode,
} from './per-node-network.js';
import type { BridgeReplacement } from './replace-bridge.js';
import type { ResolverConfig } from './resolver-config.js';
import { shadowingNames } from './shadowing-names.js';

/** A task's endpoint on a network that exists on this node. */
export interface AttachedNetwork extends EndpointAddresses {
  /** The engine's network id. */
  network: string;
  /** The engine's name of it. */
  name: string;
  /** IPv4 address of the gateway, where the node's DNS server listens; '' on other than overlay networks. */
  gateway: string;
  /** On the first network of a service's task. */
  resolver?: ResolverConfig;
}

/** The engine's bridge for one segment of an overlay network. */
export interface NetworkBridge {
  id: string;
  name: string;
  /** IPv4; '' on a per-node network. */
  gateway: string;
  containsAddress(address: string): boolean;
}

export interface NodeNetworksOptions extends Runtime {
  nodeID: string;
  /** See NetworkTopology. */
  localAddress?: string | undefined;
  engine: Engine;
  /** Undefined: this process may not configure the kernel's networking. */
  kernel: KernelNetworks | undefined;
  /** Without it, networks are not checked for overlaps with the host's subnets. */
  hostNetwork?: HostNetwork | undefined;
  /** Addresses of the managers. */
  managers?: () => readonly string[];
}

/** How long an engine that hangs may hold up the kernel's configuration when the daemon starts. */
const loadTimeout_ms = 2_000;

/**
 * The overlay networks on this node. Each network that a local task uses gets a bridge at the engine; the kernel connects the bridges of
 * different nodes; a DNS server answers names on them.
 */
export class NodeNetworks {
  private topology: NetworkTopology = { peers: new Map(), networks: new Map(), services: new Map() };
  private readonly resolver: DnsServer;
  readonly containerResolvers: ContainerResolvers;
  readonly hostsFiles: HostsFiles;
  private readonly kernel: KernelNetworks | undefined;
  private readonly usage: BridgeUsage;
  /** Those that have all of their bridges on this node. */
  private localNetworks: readonly Network[] = [];
  /** True before this daemon answers DNS queries: something may do so for the former one. */
  private mayHaveInterimServer = true;
  /** Version of the engine as of the last connection to it. */
  engineVersion = '';
  whileChanging: BridgeReplacement['whileChanging'] = (_containerID, work) => work();
  /** Called when the engine has a bridge for an overlay network. */
  onBridges: () => void = () => {};

  constructor(private readonly options: NodeNetworksOptions) {
    const { clock, random, log } = options;
    const forwarder = new Forwarder({ nameservers: systemNameservers, clock, random });
    this.resolver = new DnsServer({ forwarder, clock, log, limitations: options.limitations });
    this.kernel = options.kernel;
    this.usage = new BridgeUsage({ ...options, topology: () => this.topology, onBridges: () => this.onBridges() });
    this.containerResolvers = new ContainerResolvers({
      engine: options.engine,
      clients: this.resolver.clients,
      limitations: options.limitations,
      topology: () => this.topology,
      defaults: options.hostNetwork?.dnsDefaults,
      divert: async (diversions) => this.kernel?.divertQueries(diversions),
      log,
    });
    const { hosts } = this.resolver;
    this.hostsFiles = new HostsFiles(hosts, options);
    if (this.kernel === undefined) return;
    hosts.onChange = () => {
      void this.kernel?.setExternalAddresses(hosts.externalAddresses);
      this.hostsFiles.updateAll();
    };
    if (options.hostNetwork) options.hostNetwork.bridged = () => this.localNetworks;
    this.kernel.beforeRules = (networks) => this.resolver.serve(networks);
    this.kernel.onLocalNetworks = async (networks) => {
      this.localNetworks = networks;
      await this.resolver.serve(networks);
      if (this.mayHaveInterimServer) void endInterimServer();
      this.mayHaveInterimServer = false;
    };
  }

  /** Whether the managers have announced any network. */
  get hasAny(): boolean {
    return this.topology.networks.size > 0;
  }

  /** Finds a network by full id or name. */
  find(reference: string): Network | undefined {
    const { networks } = this.topology;
    return networks.get(reference) ?? [...networks.values()].find(({ Spec }) => Spec?.Name === reference);
  }

  /** Updates the names that the DNS server answers. */
  updateNames(items: NetworkTopology): void {
    const { peers, networks, services } = items;
    this.resolver.updateRecords({
      peers,
      networks: withoutPerNode(networks),
      services,
      internalHosts: this.internalHostsOf(items),
    });
  }

  /** None on a node without the rules for their virtual IPs. */
  private internalHostsOf({ peers, internalHosts }: NetworkTopology): NetworkTopology['internalHosts'] {
    return this.kernel?.reachesProxy && peers.has(this.options.nodeID) ? internalHosts : undefined;
  }

  /** Applies the networks that the managers announced to the kernel. */
  async apply(items: NetworkTopology): Promise<void> {
    this.topology = items;
    this.updateNames(items);
    this.hostsFiles.start();
    if (this.hasAny && this.kernel !== undefined) this.kernel.firstTopology ??= this.loadResolvers();
    await this.kernel?.firstTopology;
    const { peers, networks, services } = items;
    await this.kernel?.apply({
      peers,
      networks: withoutPerNode(networks),
      services,
      internalHosts: this.internalHostsOf(items),
      nonPeerAddresses: items.nonPeerAddresses,
      localAddress: this.options.localAddress,
    });
    this.removeUnusedLater();
  }

  /** Before this daemon takes over the queries. If the engine does not answer, its first list of containers makes up for it. */
  private loadResolvers(): Promise<void> {
    return waitAtMost(this.options.clock, loadTimeout_ms, (end) => this.containerResolvers.load().then(end, end));
  }

  /**
   * Creates all networks of the task on this node. They are kept until the task is released. Throws `unavailable` if a network has not been
   * announced yet; any other error means that the task cannot run here.
   */
  async attach(task: Task): Promise<AttachedNetwork[]> {
    this.usage.networksByTask.set(
      task.ID,
      task.NetworksAttachments.map(({ Network: named }) => named?.ID ?? ''),
    );
    const attached: AttachedNetwork[] = [];
    const networks: Network[] = [];
    for (const { Network: named, Addresses } of task.NetworksAttachments) {
      const network = this.topology.networks.get(named?.ID ?? '');
      if (network === undefined)
        throw new ShoalError('unavailable', `network ${named?.ID} has not been announced to this node yet`);
      networks.push(network);
      if (isPerNode(network)) {
        const { id, name } = (await this.bridgesOf(network))[0]!;
        attached.push({ network: id, name, gateway: '', ...perNodeEndpoint(task, network) });
        continue;
      }
      const address = addressPart(Addresses.find((cidr) => !looksLikeIPv6(cidr)) ?? '');
      const bridge = (await this.bridgesOf(network)).find(({ containsAddress }) => containsAddress(address));
      if (bridge === undefined) {
        throw new ShoalError(
          'internal',
          `NetworksAttachments: ${JSON.stringify(Addresses)} are not in network ${named?.ID}`,
        );
      }
      const { id, name, gateway } = bridge;
      const names = shadowingNames(task, network.ID, this.topology);
      attached.push({
        network: id,
        name,
        address,
        address6: addressPart(Addresses.find(looksLikeIPv6) ?? ''),
        gateway,
        ...(names.length > 0 && { namesPassedOn: names }),
      });
    }
    if (needsPortsNetwork(task, networks)) attached.push(await this.portsEndpoint());
    const [first] = attached;
    const overlays = attached.filter(({ gateway }) => gateway !== '');
    const container = task.Spec?.ContainerSpec;
    if (first === undefined || overlays[0] === undefined || !container) return attached;
    first.resolver = await this.containerResolvers.configFor(
      container.DNSConfig ?? noResolverSettings,
      overlays[0].gateway,
    );
    const addresses = overlays.map(({ address }) => address);
    this.containerResolvers.expect(task.ID, first.resolver.Labels, addresses, this.usage.networksByTask.get(task.ID));
    return attached;
  }

  private async portsEndpoint(): Promise<AttachedNetwork> {
    const found = await this.usage.createOnce(portsNetwork.name, async () => [
      await ensurePortsNetwork(this.options.engine),
    ]);
    return {
      network: found[0]!.id,
      name: portsNetwork.name,
      address: '',
      address6: '',
      gateway: '',
      gatewayPriority: -1,
    };
  }

  /** Updates the kernel after a container on an overlay network was started. */
  async onContainerStarted(): Promise<void> {
    await this.kernel?.refreshPorts();
  }

  /** Lets other nodes reach a task's ports. Call before they can learn of it. */
  async forwardTo(addresses: readonly TaskAddress[]): Promise<void> {
    await this.kernel?.forwardTo(addresses);
  }

  releaseTask(taskID: string): void {
    this.usage.networksByTask.delete(taskID);
    this.containerResolvers.releaseTask(taskID);
    this.hostsFiles.release(taskID);
    this.removeUnusedLater();
  }

  removeUnusedLater(): void {
    this.usage.removeUnusedLater();
  }

  /** Removes the kernel's configuration, or leaves it to the next daemon. Bridges stay, because containers keep running. */
  async close({ isRestart } = { isRestart: false }): Promise<void> {
    const isAnswering = isRestart ? this.startInterimServer() : this.kernel && endInterimServer();
    await this.usage.close();
    await (isRestart ? this.kernel?.suspend() : this.kernel?.close());
    await isAnswering;
    await this.hostsFiles.close();
    await this.resolver.close();
  }

  private async startInterimServer(): Promise<void> {
    const { localNetworks: networks } = this;
    if (networks.length === 0) return;
    const topology = { ...this.topology, internalHosts: this.internalHostsOf(this.topology) };
    await startInterimServer({ topology, networks, clients: this.resolver.clients.all, port: gatewayDnsPort }).catch(
      (error) =>
        this.options.log.warn('names on overlay networks are not answered until the next daemon runs', {
          reason: messageOf(error),
        }),
    );
  }

  /** Creates the network's bridges for a new container, one per segment. Throws if the node cannot provide the network. */
  ensureNetwork(network: Network): Promise<NetworkBridge[]> {
    this.usage.recordRequest(network.ID);
    return this.bridgesOf(network);
  }

  private async bridgesOf(network: Network): Promise<NetworkBridge[]> {
    if (isPerNode(network)) {
      const found = await this.bridgesAtEngine(network);
      return found.map(({ id, name }) => ({ id, name, gateway: '', containsAddress: () => true }));
    }
    if (isEncrypted(network) && this.kernel?.encryptionError) {
      throw new ShoalError('not-supported', `network ${network.Spec?.Name}: ${this.kernel.encryptionError}`);
    }
    const found = await this.bridgesAtEngine(network);
    if (this.kernel?.error) {
      throw new ShoalError('not-supported', `network ${network.Spec?.Name}: ${this.kernel.error}`);
    }
    return segmentsOf(network).map(({ ipv4, ipv6 }, at) => {
      const { id, name } = found[at]!;
      const containsAddress = (address: string) =>
        [ipv4, ipv6].some((block) => block !== undefined && contains(block.block, parseIP(address) ?? 0n));
      return { id, name, gateway: formatIP(ipv4.gateway), containsAddress };
    });
  }

  /**
   * Replaces bridges that the engine isolates since it was upgraded, for containers that it started itself. Returns whether there were any.
   */
  async replaceIsolated(): Promise<boolean> {
    const existing = await this.options.engine.networks(networkLabel);
    const isolated = existing
      .filter((bridge) => isIsolated(bridge, this.engineVersion))
      .flatMap(({ labels }) => withoutPerNode(this.topology.networks).get(labels[networkLabel] ?? '') ?? []);
    for (const network of new Set(isolated)) await this.bridgesAtEngine(network);
    return isolated.length > 0;
  }

  private bridgesAtEngine(network: Network): Promise<EngineNetwork[]> {
    return this.usage.createOnce(network.ID, () => this.createBridges(network));
  }

  /** In the order of the segments. */
  private async createBridges(network: Network): Promise<EngineNetwork[]> {
    const { engine } = this.options;
    const create = async () =>
      isPerNode(network) ? [await ensurePerNodeNetwork(network, engine)] : this.createOverlayBridges(network);
    this.usage.recordBridges();
    try {
      return await create();
    } catch (error) {
      const isObsolete = (networkID: string) => !this.topology.networks.has(networkID);
      const remove = (id: string, networkID: string) => this.usage.remove(id, networkID);
      if (!(await removeObsolete(network, error, { engine, isObsolete, remove }))) throw error;
      return create();
    }
  }

  private createOverlayBridges(network: Network): Promise<EngineNetwork[]> {
    const { kernel, engineVersion, whileChanging } = this;
    const { engine, log } = this.options;
    if (kernel === undefined) {
      throw new ShoalError(
        'not-supported',
        `network ${network.Spec?.Name}: overlay networks require the daemon of this node to run as root`,
      );
    }
    const check = () => this.checkOverlaps(network);
    return ensureBridges(network, { engine, kernel, engineVersion, whileChanging, check, log });
  }

  private async checkOverlaps(network: Network): Promise<void> {
    const { nodeID, hostNetwork, managers } = this.options;
    const peers = [...this.topology.peers.values()].filter(({ ID }) => ID !== nodeID).map(({ Address }) => Address);
    await hostNetwork?.checkSubnets(network, [...peers, ...(managers?.() ?? [])]);
  }
}
