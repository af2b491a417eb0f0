import type { Logger } from 'winston';
import type { Clock } from '../../model/async/clock.js';
import { messageOf, ShoalError } from '../../model/errors.js';
import { hasIPv6 } from '../../model/network/subnets.js';
import { restartWindow_ms } from '../../model/node/restart-window.js';
import type { DataPathKey, Network, Route, TaskAddress } from '../../model/types.js';
import type { ShadowedPorts } from '../data-plane.js';
import type { Diversion } from '../dns/local-clients.js';
import { EncryptedOverlay, type OverlayInputs } from '../encryption/encrypted-overlay.js';
import type { Encryption } from '../encryption/encryption.js';
import { HostIPv6 } from '../host/host-ipv6.js';
import type { DirectRouting } from '../ingress/direct-routing/direct-routing.js';
import { findSharedLink, withoutAddressConflicts } from '../ingress/direct-routing/layer2-peers.js';
import { dnatDestinations } from '../ingress/dnat-targets.js';
import { LocalDnat } from '../ingress/local-dnat.js';
import { EndpointTransitions } from '../ingress/transitions/endpoint-transitions.js';
import { applyTunnel, runBatch } from '../overlay/apply-tunnel.js';
import { findLocalNetworks } from '../overlay/desired-tunnels.js';
import { diffCommands } from '../overlay/ip-commands.js';
import { networkMTU, underlayMTU } from '../overlay/mtu.js';
import { TunnelSubnetReport } from '../overlay/tunnel-subnet-report.js';
import { isSameTopology, type NetworkTopology } from '../routes/network-table.js';
import { type KernelTools, unlessMissing } from '../tools/kernel-tools.js';
import type { Rulesets } from '../tools/nft-tables.js';
import { KernelTraffic } from '../traffic/kernel-traffic.js';
import { ChangeMonitor } from './change-monitor.js';
import { computeDesiredState, emptyState } from './desired-state.js';
import { type ForwardPolicy, forwardPolicies } from './forward-policies.js';
import { encryptedTunnel, plainTunnel, tunnelAddress, tunnelOfNetwork } from './identifiers.js';
import { KernelFirewall } from './kernel-firewall.js';
import { type ObservedState, observeKernel } from './observed-state.js';
import { SyncLoop, type SyncScope } from './sync-loop.js';
import { findDifferences } from './verify.js';

export interface KernelNetworksOptions {
  nodeID: string;
  tools: KernelTools;
  /** How the kernel balances published ports; undefined if it does not, and needs no rules for them. */
  ingress: IngressSettings | undefined;
  /** Left out where the kernel does not support IPsec. */
  encryption?: Encryption | undefined;
  /** Finds out which nodes can be reached outside the tunnel; left out: none. */
  directRouting?: DirectRouting;
  clock: Clock;
  log: Logger;
}

export interface IngressSettings {
  /** The node's address at which ports are published; '' for all of them. */
  publishAddress: string;
  /** Whether the kernel can have clients close kept HTTP connections to stopping tasks. */
  closesKeepAlive: boolean;
}

const failures_max = 3;

/**
 * Keeps this node's kernel in the state that overlay networks and published ports need: tunnels, routes and rules. It compares the desired state
 * (desired-state.ts) with the observed one (observed-state.ts) and applies the difference, so a restarted daemon continues where the former one was,
 * and what another program removes comes back. The engine creates the bridges; they are configured once they exist.
 */
export class KernelNetworks {
  private topology: NetworkTopology | undefined;
  private routes: readonly Route[] = [];
  /** Routes whose ports only other nodes publish; tasks here may serve them. */
  private remoteRoutes: readonly Route[] = [];
  private shadowed: ShadowedPorts = new Map();
  /** Whether `publish` was called. Until then the rules of a former daemon stay: they know more routes than this one. */
  private hasRoutes: boolean;
  private readonly firewall: KernelFirewall;
  private readonly changeMonitor: ChangeMonitor;
  private changeCount = 0;
  private diversions: readonly Diversion[] = [];
  private readonly hostIPv6: HostIPv6;
  private readonly encrypted: EncryptedOverlay;
  private readonly localDnat: LocalDnat;
  /** Reports to the managers in which tunnel subnets the kernel has addresses. */
  readonly tunnel: TunnelSubnetReport;
  readonly traffic: KernelTraffic;
  private readonly transitions: EndpointTransitions;
  private readonly syncLoop: SyncLoop;
  /** As of the last synchronisation. */
  private localDnatMaps: LocalDnat['current'] = { localDnat: new Map() };
  /** The kernel's state, unless another program changed it since; undefined when unknown. */
  private lastState: ObservedState | undefined;
  /** There may be state to remove. */
  private mayNeedCleanup = false;
  private closing: Promise<void> | undefined;
  private failure = '';
  /** Consecutive ones. */
  private failures = 0;
  /** Whether the last synchronisation left the rules up to date, or none: then no connection goes to a removed endpoint. */
  isCurrent = false;
  /** Resolves when the first topology is given, where that is held back. Routes cannot be applied before. */
  firstTopology: Promise<void> | undefined;
  /** Called in every resync before the rules lead DNS queries to the gateways of these networks. */
  beforeRules: (networks: readonly Network[]) => Promise<void> = async () => {};
  /** Called after every resync with the networks whose bridges are on this node, which therefore has their gateways' addresses. */
  onLocalNetworks: (networks: readonly Network[]) => Promise<void> = async () => {};

  constructor(private readonly options: KernelNetworksOptions) {
    this.hostIPv6 = new HostIPv6(options.tools);
    this.firewall = new KernelFirewall({
      ...options,
      supportsIPv6: () => this.hostIPv6.isAvailable,
      runExclusively: (restore) => this.syncLoop.runExclusively(restore),
    });
    this.encrypted = new EncryptedOverlay(options);
    this.tunnel = new TunnelSubnetReport(options.nodeID, options.tools);
    this.localDnat = new LocalDnat(options.nodeID, options.clock);
    this.transitions = new EndpointTransitions({
      ...options,
      closesKeepAlive: options.ingress?.closesKeepAlive ?? false,
    });
    this.traffic = new KernelTraffic(options, options.ingress?.closesKeepAlive ?? false);
    this.hasRoutes = options.ingress === undefined;
    this.syncLoop = new SyncLoop({
      sync: (work) => this.sync(work),
      isNeeded: () => this.isNeeded || this.mayNeedCleanup,
      isSettled: () => this.isSettled,
      clock: options.clock,
    });
    this.changeMonitor = new ChangeMonitor({
      ...options,
      onChange: () => {
        this.changeCount += 1;
        this.syncLoop.recordChange();
      },
      onDeletedRules: (text) => this.firewall.restoreDeleted(text),
    });
    if (options.directRouting !== undefined)
      options.directRouting.onChange = () => void this.syncLoop.request('changes');
  }

  /** Why the desired state could not be applied; '' when it is. */
  get error(): string {
    return this.failure;
  }

  /** The same for encrypted networks. */
  get encryptionError(): string {
    return this.failure || this.encrypted.error;
  }

  /** The keys of encrypted networks, in order of generation; none for a node without a task on one. Resolves as `apply` does. */
  setKeys(keys: readonly DataPathKey[]): Promise<void> {
    this.options.encryption?.setKeys(keys);
    return this.syncLoop.request('changes');
  }

  /** Leads these DNS queries, and no others, to the daemon. Resolves as `apply` does. */
  divertQueries(diversions: readonly Diversion[]): Promise<void> {
    this.diversions = diversions;
    return this.syncLoop.request('changes');
  }

  /** Another node's address in the tunnel; undefined for an unknown node. */
  tunnelAddressOf(nodeID: string): string | undefined {
    const peer = this.topology?.peers.get(nodeID);
    return peer && tunnelAddress(peer);
  }

  /** A bridge of an overlay network on this node, as of the last synchronisation. */
  get bridge(): string | undefined {
    return this.lastState?.bridges[0];
  }

  /** The addresses of the other nodes, and the UDP port of the tunnel, if this node needs one. */
  get underlay(): { peers: string[]; dataPathPort: number | undefined } {
    const peers = [...(this.topology?.peers.values() ?? [])];
    const self = peers.find(({ ID }) => ID === this.options.nodeID);
    const others = peers.filter((peer) => peer !== self).map(({ Address }) => Address);
    return { peers: others, dataPathPort: this.isNeeded ? self?.DataPathPort : undefined };
  }

  /** Tasks that left rotation and still have connections through this kernel. */
  drainingTasks(): readonly string[] {
    return this.transitions.drainingTasks();
  }

  /** Calls back when `drainingTasks` has become shorter; the returned function unsubscribes. */
  onDrained(call: () => void): () => void {
    return this.transitions.onDrained(call);
  }

  /** Resolves once the topology is applied, or has failed: then it is tried again, and `error` says why. */
  apply(topology: NetworkTopology): Promise<void> {
    const { topology: before } = this;
    if (before !== undefined && isSameTopology(before, topology)) return this.syncLoop.whenDone();
    this.topology = topology;
    // Tasks change often: such changes are applied without reading the whole state of the kernel.
    const isOfTasks = before?.peers === topology.peers && before.networks === topology.networks;
    return this.syncLoop.request(isOfTasks ? 'changes' : 'all');
  }

  /**
   * Balances these routes. Resolves as `apply` does, but never leaves rules with other endpoints: without rules, clients reach the
   * listeners in user space. `others` are published only by other nodes, and may lead to tasks here.
   */
  publish(routes: readonly Route[], others: readonly Route[] = [], shadowed: ShadowedPorts = new Map()): Promise<void> {
    const isFirst = this.routes.length + this.remoteRoutes.length === 0;
    this.routes = routes;
    this.remoteRoutes = others;
    this.shadowed = shadowed;
    this.hasRoutes = true;
    const request = () => this.syncLoop.request(isFirst ? 'all' : 'changes');
    return this.topology === undefined && this.firstTopology ? this.firstTopology.then(request) : request();
  }

  /**
   * Forwards these ports of a task here, before any route has it. Other nodes may learn of the task sooner than this one, and connection tracking
   * keeps a client where its first packet went: to no container, or to a dead one whose port a restarted engine has given out again. Resolves as
   * `apply` does. `unbound`: those of them that the engine has not bound.
   */
  async forwardTo(addresses: readonly TaskAddress[], unbound?: ReadonlySet<TaskAddress>): Promise<void> {
    if (this.localDnat.add(addresses, unbound)) await this.syncLoop.request('changes');
  }

  /**
   * Called before the engine creates the network's bridges. Resolves with the MTU for its containers, unless the network asks for another. Throws
   * `not-supported` when this kernel does not support the network.
   */
  async prepare(network: Network): Promise<number> {
    const observed = await observeKernel(this.options.tools);
    const mtu = networkMTU(tunnelOfNetwork(network), underlayMTU(this.topology, this.options.nodeID, observed));
    if (!hasIPv6(network)) return mtu;
    const obstacle = await this.hostIPv6.unsupportedReason(mtu);
    if (obstacle !== undefined) throw new ShoalError('not-supported', obstacle);
    await this.hostIPv6.keepRouterAdvertisements(observed.foreign);
    return mtu;
  }

  /** Resyncs at once: there is a new bridge, or a new container on one. */
  refresh(): Promise<void> {
    return this.syncLoop.request('all');
  }

  /** The differences from the desired state, a line each. Changes nothing. Throws what the tools throw. */
  verify(): Promise<string[]> {
    return this.syncLoop.runExclusively(async () => {
      const { topology } = this;
      const { tools } = this.options;
      const observed = await observeKernel(tools);
      if (topology === undefined || !this.isNeeded) {
        return findDifferences(emptyState, { ...observed, portsWithoutHairpin: [], bypassing: [] }, tools);
      }
      const desired = this.desiredState(topology, observed);
      return [
        ...(await findDifferences(desired, observed, tools)),
        ...(await this.firewall.differences(this.desiredPolicies(desired.localNetworks, desired.rules))),
        ...(await this.encrypted.differences(this.overlayInputs(topology, observed, desired.localNetworks), observed)),
      ];
    });
  }

  /** Removes all of Shoal's state from the kernel. */
  close(): Promise<void> {
    this.closing ??= this.closeNow(() => this.removeAll());
    return this.closing;
  }

  /** Leaves everything in the kernel for the next daemon. Without one, it takes no new connections after `restartWindow_ms`. */
  suspend(): Promise<void> {
    this.closing ??= this.closeNow(() => this.leaveToNextDaemon());
    return this.closing;
  }

  private async leaveToNextDaemon(): Promise<void> {
    this.options.directRouting?.close();
    await this.changeMonitor.close();
    try {
      await this.firewall.expireAfter(restartWindow_ms);
    } catch (error) {
      const reason = messageOf(error);
      this.options.log.warn('the nftables rules cannot outlast this daemon, and are removed', { reason });
      await this.removeAll();
    }
  }

  private async closeNow(finish: () => Promise<void>): Promise<void> {
    await this.syncLoop.close();
    await this.transitions.close();
    // Not beside a running `verify`, which has a temporary table.
    await this.syncLoop
      .runExclusively(finish)
      .catch((error) =>
        this.options.log.warn('could not remove overlay networks from the kernel', { reason: messageOf(error) }),
      );
  }

  private async sync(work: SyncScope): Promise<void> {
    try {
      await this.reconcile(work);
      if (this.failure !== '') this.options.log.info('overlay networks are applied to the kernel again');
      this.failure = '';
      this.failures = 0;
    } catch (error) {
      await this.handleFailure(messageOf(error));
    }
    this.isCurrent = this.firewall.isCurrent;
  }

  private async handleFailure(reason: string): Promise<void> {
    if (reason !== this.failure) this.options.log.error('overlay networks not applied to the kernel', { reason });
    this.failure = reason;
    this.lastState = undefined;
    this.failures += 1;
    // Rules with stale endpoints are worse than none; but a machine that is only slow for a moment keeps them.
    if (this.failures < failures_max) return;
    await this.firewall.removeTables().catch(() => {});
    this.tunnel.setAbsent();
  }

  private get isNeeded(): boolean {
    const { topology, options } = this;
    const isAsked = (topology?.networks.size ?? 0) > 0 || this.hasPublishedPorts;
    return isAsked && topology?.peers.has(options.nodeID) === true;
  }

  /** Whether ports are published, or have connections left: these would break without the rules. */
  private get hasPublishedPorts(): boolean {
    return this.routes.length + this.remoteRoutes.length > 0 || this.transitions.mayHaveConnections;
  }

  /** Whether nothing is left to do until something changes, and this process learns of every change. */
  private get isSettled(): boolean {
    const { transitions, localDnat, tunnel, encrypted } = this;
    const hasFailed = this.failure !== '' || encrypted.hasFailed;
    const isTemporary = transitions.isActive || localDnat.isLingering;
    // A former subnet is given up once no connection uses it.
    const isPolled = tunnel.current.Subnets.length > 1 || this.changes === undefined;
    return this.isNeeded && !hasFailed && !isTemporary && !isPolled;
  }

  /** How often links, addresses, routes or firewall rules of this machine have changed; undefined while that is not known. */
  get changes(): number | undefined {
    const isReported = this.changeMonitor.isComplete && !this.options.tools.legacyTables('ip').includes('filter');
    return isReported ? this.changeCount : undefined;
  }

  private async reconcile(work: SyncScope): Promise<void> {
    const { topology } = this;
    if (topology === undefined || !this.hasRoutes) return;
    if (!this.isNeeded) {
      await this.removeAll();
      await this.tunnel.update(topology);
      await this.onLocalNetworks([]);
      return;
    }
    if (work === 'changes' && this.lastState !== undefined) {
      try {
        await this.applyState(topology, this.lastState, false);
        return;
      } catch {} // another program has changed something since the last resync
    }
    await this.applyState(topology, await observeKernel(this.options.tools), true);
  }

  private async applyState(topology: NetworkTopology, observed: ObservedState, isResync: boolean): Promise<void> {
    const { nodeID, tools, directRouting } = this.options;
    this.lastState = observed;
    this.localDnat.update([...this.routes, ...this.remoteRoutes]);
    this.localDnatMaps = this.localDnat.current;
    directRouting?.plan(findSharedLink(topology, nodeID, observed), this.routes, observed.directRoutes);
    const localNetworks = findLocalNetworks(topology, observed.bridges);
    const { networks, services } = topology;
    const reachable = { peers: withoutAddressConflicts(topology.peers, nodeID, observed), networks, services };
    const destinations = dnatDestinations(reachable, localNetworks, this.routes, nodeID, directRouting?.current);
    this.transitions.plan(destinations);
    await this.traffic.plan(destinations, topology, localNetworks);
    const { tunnel, rules, balancesPorts } = this.desiredState(topology, observed);
    this.mayNeedCleanup = true;
    if (isResync) await this.beforeRules(localNetworks);
    // Rules first, so that no packet passes that they would drop.
    await this.firewall.apply(rules, this.desiredPolicies(localNetworks, rules), isResync);
    this.changeMonitor.start();
    if (isResync) await this.hostIPv6.update(tunnel.bridges6.length > 0, topology, observed.foreign);
    const tunnelState = await applyTunnel(tunnel, observed, { isResync, balancesPorts }, tools);
    const encrypted = await this.encrypted.apply(
      this.overlayInputs(topology, observed, localNetworks),
      observed,
      isResync,
    );
    this.lastState = { ...tunnelState, encrypted };
    if (isResync) await this.firewall.ensureAccepted(tunnel.bridges6.length > 0);
    if (balancesPorts) await this.transitions.applied(destinations);
    directRouting?.startProbing();
    if (isResync) await this.tunnel.update(topology);
    if (isResync) await this.onLocalNetworks(localNetworks);
  }

  private desiredState(topology: NetworkTopology, observed: ObservedState) {
    const { nodeID, ingress, directRouting } = this.options;
    const { routes, hasPublishedPorts } = this;
    const { publishAddress = '' } = ingress ?? {};
    const config = ingress && {
      publishAddress,
      ...this.localDnatMaps,
      shadowed: this.shadowed,
      direct: directRouting?.current,
      ...this.transitions.current,
    };
    const desired = computeDesiredState(
      {
        topology,
        nodeID,
        routes,
        ingress: config,
        hasPublishedPorts,
        usesEncryption: this.encrypted.isEnabled(topology, observed),
        supportsIPv6: this.hostIPv6.isAvailable,
        diversions: this.diversions,
      },
      observed,
    );
    return { ...desired, rules: this.traffic.withWaitingRules(desired.rules) };
  }

  private desiredPolicies(localNetworks: readonly Network[], { ipv4 }: Rulesets): ForwardPolicy[] {
    return forwardPolicies(localNetworks, ipv4.sets.get('local_tasks'), this.hostIPv6.isAvailable ? [4, 6] : [4]);
  }

  private overlayInputs(
    topology: NetworkTopology,
    observed: ObservedState,
    localNetworks: readonly Network[],
  ): OverlayInputs {
    const { hostIPv6, options } = this;
    return {
      topology,
      localNetworks,
      underlayMTU: underlayMTU(topology, options.nodeID, observed),
      supportsIPv6: hostIPv6.isAvailable,
    };
  }

  /** Removes all of Shoal's state, also that of a former daemon. */
  private async removeAll(): Promise<void> {
    const { tools, directRouting } = this.options;
    directRouting?.close();
    await this.changeMonitor.close();
    this.firewall.stopRestoring();
    await this.traffic.clear();
    const isThere = tools.hasDevice(plainTunnel.device) || tools.hasDevice(encryptedTunnel.device);
    if (!isThere && !this.firewall.mayExist) {
      this.mayNeedCleanup = false;
      return;
    }
    // Without the command `ip` there cannot be any.
    const observed = await unlessMissing(observeKernel(tools));
    const { ip } =
      observed === undefined ? { ip: [] } : diffCommands(emptyState.tunnel, { ...observed, portsWithoutHairpin: [] });
    await this.encrypted.remove();
    await this.firewall.remove();
    await runBatch('ip', ip, tools);
    if (observed !== undefined) await this.hostIPv6.restore(observed.foreign);
    this.mayNeedCleanup = false;
    this.lastState = undefined;
    this.transitions.clear();
  }
}
