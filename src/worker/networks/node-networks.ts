// Overlay networks on this node. In: networks and endpoints from the managers, and the tasks that use them. Out: bridges at the engine, addresses for
// containers. An unmanaged container is one that a user started, not a task of a service.

import { Backoff } from '../../model/async/backoff.js';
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
import { ContainerResolvers } from './container-resolvers.js';
import { ensureBridges, removeObsolete } from './engine-bridges.js';
import type { HostNetwork } from './host-network.js';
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

/** A requested network is kept for this long even if unused: its container may not exist yet. */
const unusedGrace_ms = 10_000;
/** Delay before unused networks are removed, so that one pass removes several. */
const removalDelay_ms = 2_000;
/** How long an engine that hangs may hold up the kernel's configuration when the daemon starts. */
const loadTimeout_ms = 2_000;
/** Backoff for networks that could not be removed. */
const retry_ms_min = 2_000;
const retry_ms_max = 60_000;

/**
 * The overlay networks on this node. Each network that a local task uses gets a bridge at the engine; the kernel connects the bridges of
 * different nodes; a DNS server answers names on them.
 */
export class NodeNetworks {
  private topology: NetworkTopology = { peers: new Map(), networks: new Map(), services: new Map() };
  private readonly resolver: DnsServer;
  readonly containerResolvers: ContainerResolvers;
  private readonly kernel: KernelNetworks | undefined;
  private readonly creating = new Map<string, Promise<EngineNetwork[]>>();
  private readonly removing = new Map<string, Promise<void>>();
  /** Networks by task, until the task is released. The managers' announcement may arrive after the container was created. */
  private readonly networksByTask = new Map<string, readonly string[]>();
  /** When a network was last requested, in monotonic time. */
  private readonly ensuredAt_ms = new Map<string, number>();
  private cancelRemoval: (() => void) | undefined;
  private cancelRetry: () => void = () => {};
  private readonly backoff = new Backoff(retry_ms_min, retry_ms_max);
  /** True before the first pass: a previous agent may have left bridges. */
  private mayHaveBridges = true;
  private isClosed = false;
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
    this.resolver = new DnsServer({ forwarder, clock, log });
    this.kernel = options.kernel;
    this.containerResolvers = new ContainerResolvers({
      engine: options.engine,
      clients: this.resolver.clients,
      topology: () => this.topology,
      defaults: options.hostNetwork?.dnsDefaults,
      divert: async (diversions) => this.kernel?.divertQueries(diversions),
      log,
    });
    if (this.kernel === undefined) return;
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
    this.resolver.updateRecords({ peers, networks: withoutPerNode(networks), services });
  }

  /** Applies the networks that the managers announced to the kernel. */
  async apply(items: NetworkTopology): Promise<void> {
    this.topology = items;
    this.updateNames(items);
    if (this.hasAny && this.kernel !== undefined) this.kernel.firstTopology ??= this.loadResolvers();
    await this.kernel?.firstTopology;
    const { peers, networks, services } = items;
    await this.kernel?.apply({
      peers,
      networks: withoutPerNode(networks),
      services,
      localAddress: this.options.localAddress,
    });
    this.removeUnusedLater();
  }

  /** Before this daemon takes over the queries. If the engine does not answer, its first list of containers makes up for it. */
  private loadResolvers(): Promise<void> {
    return new Promise((resolve) => {
      const cancel = this.options.clock.after(loadTimeout_ms, resolve);
      const end = () => {
        cancel();
        resolve();
      };
      this.containerResolvers.load().then(end, end);
    });
  }

  /**
   * Creates all networks of the task on this node. They are kept until the task is released. Throws `unavailable` if a network has not been
   * announced yet; any other error means that the task cannot run here.
   */
  async attach(task: Task): Promise<AttachedNetwork[]> {
    this.networksByTask.set(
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
    this.containerResolvers.expect(task.ID, first.resolver.Labels, addresses, this.networksByTask.get(task.ID));
    return attached;
  }

  private async portsEndpoint(): Promise<AttachedNetwork> {
    const found = await this.createOnce(portsNetwork.name, async () => [await ensurePortsNetwork(this.options.engine)]);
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
    await this.kernel?.refresh();
  }

  /** Lets other nodes reach a task's ports. Call before they can learn of it. */
  async forwardTo(addresses: readonly TaskAddress[], unbound: ReadonlySet<TaskAddress>): Promise<void> {
    await this.kernel?.forwardTo(addresses, unbound);
  }

  releaseTask(taskID: string): void {
    this.networksByTask.delete(taskID);
    this.containerResolvers.releaseTask(taskID);
    this.removeUnusedLater();
  }

  removeUnusedLater(): void {
    if (this.isClosed || this.kernel === undefined || !this.mayHaveBridges) return;
    this.cancelRemoval ??= this.options.clock.after(removalDelay_ms, () => {
      this.cancelRemoval = undefined;
      void this.removeUnused();
    });
  }

  /** Removes the kernel's configuration, or leaves it to the next daemon. Bridges stay, because containers keep running. */
  async close({ isRestart } = { isRestart: false }): Promise<void> {
    this.isClosed = true;
    const isAnswering = isRestart ? this.startInterimServer() : this.kernel && endInterimServer();
    this.cancelRemoval?.();
    this.cancelRetry();
    await Promise.allSettled([...this.creating.values(), ...this.removing.values()]);
    await (isRestart ? this.kernel?.suspend() : this.kernel?.close());
    await isAnswering;
    await this.resolver.close();
  }

  private async startInterimServer(): Promise<void> {
    const { topology, localNetworks: networks } = this;
    if (networks.length === 0) return;
    await startInterimServer({ topology, networks, clients: this.resolver.clients.all, port: gatewayDnsPort }).catch(
      (error) =>
        this.options.log.warn('names on overlay networks are not answered until the next daemon runs', {
          reason: messageOf(error),
        }),
    );
  }

  /** Creates the network's bridges for a new container, one per segment. Throws if the node cannot provide the network. */
  ensureNetwork(network: Network): Promise<NetworkBridge[]> {
    this.ensuredAt_ms.set(network.ID, this.options.clock.monotonic());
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
    return this.createOnce(network.ID, () => this.createBridges(network));
  }

  /** Tasks that start together share one creation. */
  private createOnce(id: string, create: () => Promise<EngineNetwork[]>): Promise<EngineNetwork[]> {
    let creation = this.creating.get(id);
    if (creation === undefined) {
      const removed = this.removing.get(id) ?? Promise.resolve();
      creation = removed.then(create).finally(() => this.creating.delete(id));
      this.creating.set(id, creation);
    }
    return creation;
  }

  /** In the order of the segments. */
  private async createBridges(network: Network): Promise<EngineNetwork[]> {
    const { engine } = this.options;
    const create = async () =>
      isPerNode(network) ? [await ensurePerNodeNetwork(network, engine)] : this.createOverlayBridges(network);
    this.mayHaveBridges = true;
    this.onBridges();
    try {
      return await create();
    } catch (error) {
      const isObsolete = (networkID: string) => !this.topology.networks.has(networkID);
      const remove = (id: string, networkID: string) => this.remove(id, networkID);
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

  private async removeUnused(): Promise<void> {
    const { engine, log } = this.options;
    let kept = 0;
    let failed = 0;
    try {
      const existing = await engine.networks(networkLabel);
      const unused = existing.filter(({ labels }) => !this.isUsed(labels[networkLabel] ?? ''));
      // Stopped containers need their network at the next start.
      const containers = unused.length === 0 ? [] : await engine.list({});
      const referenced = new Set(containers.flatMap(({ networks }) => networks.flatMap(({ id, name }) => [id, name])));
      for (const { id, name, labels } of existing) {
        const networkID = labels[networkLabel] ?? '';
        const isReferenced = this.topology.networks.has(networkID) && (referenced.has(id) || referenced.has(name));
        if (this.isClosed || isReferenced || this.isUsed(networkID) || this.creating.has(networkID)) kept += 1;
        else if (!(await this.remove(id, networkID))) failed += 1;
      }
      if (kept > 0) this.onBridges();
      this.mayHaveBridges = kept + failed + this.creating.size > 0;
      await this.kernel?.refresh();
    } catch (error) {
      log.debug('could not list unused networks', { reason: messageOf(error) });
      failed += 1;
    }
    this.cancelRetry();
    if (failed === 0 && this.ensuredAt_ms.size > 0)
      this.cancelRetry = this.options.clock.after(unusedGrace_ms, () => this.removeUnusedLater());
    if (failed === 0) this.backoff.reset();
    else if (!this.isClosed) {
      this.cancelRetry = this.options.clock.after(this.backoff.next_ms(), () => this.removeUnusedLater());
    }
  }

  /** Returns whether the network was removed. Requests for the network meanwhile wait and create it again. */
  private async remove(id: string, networkID: string): Promise<boolean> {
    const { engine, log } = this.options;
    let isGone = false;
    const removing = engine
      .removeNetwork(id)
      .then(
        () => {
          isGone = true;
          log.info('overlay network removed from this node', { id: networkID });
        },
        (error) => log.debug('could not remove an overlay network', { id: networkID, reason: messageOf(error) }),
      )
      .then(() => {
        this.removing.delete(networkID);
      });
    this.removing.set(networkID, removing);
    await removing;
    return isGone;
  }

  /** Whether a local task is on the network, or is being connected to it. */
  private isUsed(networkID: string): boolean {
    const { nodeID, clock } = this.options;
    const brought_ms = this.ensuredAt_ms.get(networkID);
    if (brought_ms !== undefined) {
      if (clock.monotonic() - brought_ms < unusedGrace_ms) return true;
      this.ensuredAt_ms.delete(networkID);
    }
    for (const networks of this.networksByTask.values()) if (networks.includes(networkID)) return true;
    for (const { NetworkID, Endpoints } of this.topology.services.values()) {
      if (NetworkID === networkID && Endpoints.some((one) => one.NodeID === nodeID)) return true;
    }
    return false;
  }
}
