import type { Clock } from '../../model/async/clock.js';
import { ShoalError } from '../../model/errors.js';
import { hasIPv6 } from '../../model/network/subnets.js';
import type { NodeLimitations } from '../../model/node/node-limitations.js';
import type { Network, Route } from '../../model/types.js';
import type { BoundPorts, ShadowedPorts } from '../data-plane.js';
import type { Diversion } from '../dns/local-clients.js';
import { EncryptedOverlay, type OverlayInputs } from '../encryption/encrypted-overlay.js';
import type { Encryption } from '../encryption/encryption.js';
import { HostIPv6 } from '../host/host-ipv6.js';
import type { LocalProxy } from '../http-proxy/source-rules.js';
import type { DirectRouting } from '../ingress/direct-routing/direct-routing.js';
import { findSharedLink, withoutAddressConflicts } from '../ingress/direct-routing/layer2-peers.js';
import { dnatDestinations } from '../ingress/dnat-targets.js';
import { LocalDnat } from '../ingress/local-dnat.js';
import { EndpointTransitions } from '../ingress/transitions/endpoint-transitions.js';
import { applyTunnel, runBatch } from '../overlay/apply-tunnel.js';
import { findLocalNetworks } from '../overlay/desired-tunnels.js';
import { diffCommands } from '../overlay/ip-commands.js';
import { networkMTU, underlayMTU } from '../overlay/mtu.js';
import { tunnelPolicies } from '../overlay/tunnel-filter.js';
import type { NetworkTopology } from '../routes/network-table.js';
import { unlessMissing } from '../tools/kernel-tools.js';
import { KernelTraffic } from '../traffic/kernel-traffic.js';
import type { RequestCounting } from '../traffic/request-rules.js';
import { guardedPeerAddresses } from '../wireguard/rules.js';
import { WireGuard, type WireGuardOptions } from '../wireguard/wireguard.js';
import { computeDesiredState, emptyState } from './desired-state.js';
import { type ForwardPolicy, forwardPolicies } from './forward-policies.js';
import { encryptedTunnel, plainTunnel, tunnelOfNetwork } from './identifiers.js';
import { KernelFirewall, type KernelFirewallOptions } from './kernel-firewall.js';
import { type ObservedState, observeKernel } from './observed-state.js';
import { findDifferences } from './verify.js';

export interface KernelNetworksOptions extends WireGuardOptions {
  /** How the kernel balances published ports; undefined if it does not. */
  ingress: IngressSettings | undefined;
  /** Left out: the kernel supports all of it. */
  requestCounting?: RequestCounting | undefined;
  /** The kernel leads other nodes to tasks here, even without `ingress`. `localAddress`: that of tasks on the host's network. */
  taskPorts?: { localAddress: string; publishAddress?: string } | undefined;
  /** Left out on a node without the tunnel. */
  httpProxy?: LocalProxy | undefined;
  /** Left out where the kernel does not support IPsec. */
  encryption?: Encryption | undefined;
  /** Finds out which nodes can be reached outside the tunnel; left out: none. */
  directRouting?: DirectRouting;
  clock: Clock;
  limitations?: NodeLimitations | undefined;
}

export interface IngressSettings {
  /** The node's address at which ports are published; '' for all of them. */
  publishAddress: string;
  /** Whether the kernel can have clients close kept HTTP connections to stopping tasks. */
  closesKeepAlive: boolean;
  /** Whether its rules reach payload beyond byte 255. */
  hasLongOffsets?: boolean;
}

const receiveOnly = { isReceiveOnly: true, starting: new Set<string>(), ending: new Set<string>() };

type PlannedState = Awaited<ReturnType<KernelState['plan']>>;

/** What Shoal has in this node's kernel. Compares the desired state (desired-state.ts) with the observed one (observed-state.ts), and applies the difference. */
export class KernelState {
  routes: readonly Route[] = [];
  /** Routes whose ports only other nodes publish; tasks here may serve them. */
  remoteRoutes: readonly Route[] = [];
  shadowed: ShadowedPorts = new Map();
  boundPorts: BoundPorts = new Map();
  diversions: readonly Diversion[] = [];
  externalAddresses: ReadonlyMap<string, string> = new Map();
  hasInternalHosts = false;
  readonly firewall: KernelFirewall;
  private readonly hostIPv6: HostIPv6;
  readonly encrypted: EncryptedOverlay;
  readonly wireGuard: WireGuard;
  readonly localDnat: LocalDnat;
  readonly traffic: KernelTraffic;
  readonly transitions: EndpointTransitions;
  /** As of the last synchronisation. */
  private localDnatMaps: LocalDnat['current'] = { localDnat: new Map() };
  /** The kernel's state, unless another program changed it since; undefined when unknown. */
  lastState: ObservedState | undefined;
  /** Whether the tunnel stays after the last route, for connections through user space. */
  isTunnelKept = false;
  /** The peers that the tunnel has routes to, as of the last plan. */
  tunnelPeers: NetworkTopology['peers'] | undefined;
  /** There may be state to remove. */
  mayNeedCleanup = false;

  constructor(
    private readonly options: KernelNetworksOptions,
    runExclusively: KernelFirewallOptions['runExclusively'],
  ) {
    this.hostIPv6 = new HostIPv6(options.tools);
    this.firewall = new KernelFirewall({
      ...options,
      supportsIPv6: () => this.hostIPv6.isAvailable,
      runExclusively,
    });
    this.encrypted = new EncryptedOverlay(options);
    this.wireGuard = new WireGuard(options);
    this.localDnat = new LocalDnat(options.nodeID, options.clock, options.taskPorts?.localAddress);
    this.transitions = new EndpointTransitions({
      ...options,
      closesKeepAlive: options.ingress?.closesKeepAlive ?? false,
    });
    this.traffic = new KernelTraffic(options, options.requestCounting);
  }

  /** Whether ports are published (those of the HTTP proxy to containers too), or have connections left: these would break without the rules. */
  get hasPublishedPorts(): boolean {
    return (
      this.routes.length + this.remoteRoutes.length > 0 ||
      this.transitions.mayHaveConnections ||
      this.isTunnelKept ||
      this.hasInternalHosts
    );
  }

  /**
   * Called before the engine creates the network's bridges. Resolves with the MTU for its containers, unless the network asks for another. Throws
   * `not-supported` when this kernel does not support the network.
   */
  async prepare(network: Network, topology: NetworkTopology | undefined): Promise<number> {
    const observed = await observeKernel(this.options.tools);
    const mtu = networkMTU(tunnelOfNetwork(network), underlayMTU(topology, this.options.nodeID, observed));
    if (!hasIPv6(network)) return mtu;
    const obstacle = await this.hostIPv6.unsupportedReason(mtu);
    if (obstacle !== undefined) throw new ShoalError('not-supported', obstacle);
    await this.hostIPv6.keepRouterAdvertisements(observed.foreign);
    return mtu;
  }

  /** From the desired state, a line each. Without a topology nothing is desired. */
  async differences(topology: NetworkTopology | undefined): Promise<string[]> {
    const { tools } = this.options;
    const observed = await observeKernel(tools);
    if (topology === undefined) {
      return findDifferences(emptyState, { ...observed, portsWithoutHairpin: [], bypassing: [] }, tools);
    }
    const desired = this.desiredState(topology, observed);
    const inputs = { ...desired, topology, observed };
    return [
      ...(await this.wireGuard.differences(inputs)),
      ...(await findDifferences({ ...desired, tunnel: this.wireGuard.carry(inputs) }, observed, tools)),
      ...(await this.firewall.differences(this.desiredPolicies(inputs))),
      ...(await this.encrypted.differences(this.overlayInputs(topology, observed, desired.localNetworks), observed)),
    ];
  }

  /** Decides what the kernel is to have. `applyRules` and `applyTunnels` follow. */
  async plan(topology: NetworkTopology, observed: ObservedState) {
    const { nodeID, directRouting } = this.options;
    await this.firewall.configure();
    this.lastState = observed;
    this.localDnat.update([...this.routes, ...this.remoteRoutes]);
    this.localDnatMaps = this.localDnat.current;
    const link = this.options.ingress && findSharedLink(topology, nodeID, observed, directRouting?.current?.link);
    directRouting?.plan(link, this.routes, observed.directRoutes);
    const localNetworks = findLocalNetworks(topology, observed.bridges);
    const { networks, services } = topology;
    const reachable = { peers: withoutAddressConflicts(topology.peers, nodeID, observed), networks, services };
    this.tunnelPeers = reachable.peers;
    const destinations = dnatDestinations(reachable, localNetworks, this.routes, nodeID, directRouting?.current);
    this.transitions.plan(destinations);
    const counting = this.traffic.plan(destinations, topology, localNetworks);
    const desired = this.desiredState(topology, observed); // before any wait, in which the routes may change
    this.mayNeedCleanup = true;
    await counting;
    return { ...desired, topology, observed, destinations };
  }

  applyRules(planned: PlannedState, isResync: boolean): Promise<void> {
    return this.firewall.apply(planned.rules, this.desiredPolicies(planned), isResync);
  }

  async applyTunnels(planned: PlannedState, isResync: boolean): Promise<void> {
    const { topology, observed, localNetworks, destinations, tunnel, balancesPorts } = planned;
    const { tools, directRouting } = this.options;
    if (isResync) await this.hostIPv6.update(tunnel.bridges6.length > 0, topology, observed.foreign);
    if (isResync) await this.wireGuard.apply(planned);
    const tunnelState = await applyTunnel(this.wireGuard.carry(planned), observed, { isResync, balancesPorts }, tools);
    if (!observed.tunnel?.isUp) await this.applyRules({ ...planned, observed: tunnelState }, false);
    const encrypted = await this.encrypted.apply(
      this.overlayInputs(topology, observed, localNetworks),
      observed,
      isResync,
    );
    this.lastState = { ...tunnelState, encrypted };
    if (isResync) await this.firewall.ensureAccepted(tunnel.bridges6.length > 0);
    if (balancesPorts) await this.transitions.applied(destinations);
    directRouting?.startProbing();
  }

  private desiredState(topology: NetworkTopology, observed: ObservedState) {
    const { nodeID, ingress, directRouting } = this.options;
    const { routes, hasPublishedPorts } = this;
    const { publishAddress = '' } = ingress ?? this.options.taskPorts ?? {};
    const config = (ingress ?? this.options.taskPorts) && {
      publishAddress,
      otherRoutes: this.remoteRoutes,
      ...this.localDnatMaps,
      shadowed: this.shadowed,
      boundPorts: this.boundPorts,
      direct: directRouting?.current,
      hasLongOffsets: ingress?.hasLongOffsets,
      ...this.transitions.current,
      ...(ingress === undefined && receiveOnly),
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
        httpProxy: this.options.httpProxy,
        externalAddresses: this.externalAddresses,
      },
      observed,
    );
    const rules = this.firewall.withDockerUserRules(desired.rules, desired.balancesPorts);
    return { ...desired, rules: this.traffic.withWaitingRules(rules) };
  }

  private desiredPolicies({
    topology,
    observed,
    localNetworks,
    rules,
  }: Omit<PlannedState, 'destinations'>): ForwardPolicy[] {
    const { nodeID } = this.options;
    const tasks = rules.ipv4.sets.get('task_addresses')?.elements.keys() ?? [];
    const guarded = [...tasks, ...guardedPeerAddresses(topology, nodeID)];
    return [
      ...forwardPolicies(localNetworks, guarded, this.hostIPv6.isAvailable ? [4, 6] : [4]),
      // A tunnel that cannot start must not close the port of the program that is in its way.
      ...(observed.tunnel?.isUp ? tunnelPolicies(topology, nodeID) : []),
    ];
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

  async remove(): Promise<void> {
    const { tools } = this.options;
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
    await this.wireGuard.remove(observed ?? {});
    await this.encrypted.remove();
    await this.firewall.remove();
    await runBatch('ip', ip, tools);
    if (observed !== undefined) await this.hostIPv6.restore(observed.foreign);
    this.mayNeedCleanup = false;
    this.lastState = undefined;
    this.transitions.clear();
  }
}
