import { isDeepStrictEqual } from 'node:util';
import { messageOf } from '../../model/errors.js';
import { restartWindow_ms } from '../../model/node/restart-window.js';
import type { DataPathKey, Network, Route, TaskAddress } from '../../model/types.js';
import type { BoundPorts, ShadowedPorts } from '../data-plane.js';
import type { Diversion } from '../dns/local-clients.js';
import { needsTunnel } from '../overlay/desired-tunnels.js';
import { TunnelSubnetReport } from '../overlay/tunnel-subnet-report.js';
import { isSameTopology, type NetworkTopology, otherPeers } from '../routes/network-table.js';
import type { KernelTraffic } from '../traffic/kernel-traffic.js';
import type { WireGuard } from '../wireguard/wireguard.js';
import { ChangeMonitor } from './change-monitor.js';
import { tunnelAddress, tunnelDevice } from './identifiers.js';
import { type KernelNetworksOptions, KernelState } from './kernel-state.js';
import { listDevices, type ObservedState, observeKernel, withNewPorts } from './observed-state.js';
import { SyncLoop, type SyncScope } from './sync-loop.js';

const failures_max = 3;
/** Connections to the tasks of a removed port go on while those stop. Without `ingress` nothing here watches them. */
const tunnelKept_ms = 60_000;

/**
 * Keeps this node's kernel in the state that overlay networks and published ports need: tunnels, routes and rules. It decides when to
 * apply that (kernel-state.ts), so a restarted daemon continues where the former one was,
 * and what another program removes comes back. The engine creates the bridges; they are configured once they exist.
 */
export class KernelNetworks {
  private topology: NetworkTopology | undefined;
  /** Whether `publish` was called. Until then the rules of a former daemon stay: they know more routes than this one. */
  private hasRoutes: boolean;
  private readonly state: KernelState;
  private readonly changeMonitor: ChangeMonitor;
  private changeCount = 0;
  /** Reports to the managers in which tunnel subnets the kernel has addresses. */
  readonly tunnel: TunnelSubnetReport;
  readonly wireGuard: Pick<WireGuard, 'describe' | 'onChange'>;
  readonly traffic: KernelTraffic;
  private readonly syncLoop: SyncLoop;
  private closing: Promise<void> | undefined;
  private failure = '';
  /** Consecutive ones. */
  private failures = 0;
  /** Whether the last synchronisation left the rules up to date, or none: then no connection goes to a removed endpoint. */
  isCurrent = false;
  /** Whether the tunnel is set up, by this daemon or by a former one. */
  isTunnelUp: boolean;
  private cancelTunnelRemoval = () => {};
  /** Resolves when the first topology is given, where that is held back. Routes cannot be applied before. */
  firstTopology: Promise<void> | undefined;
  /** Called in every resync before the rules lead DNS queries to the gateways of these networks. */
  beforeRules: (networks: readonly Network[]) => Promise<void> = async () => {};
  /** Called after every resync with the networks whose bridges are on this node, which therefore has their gateways' addresses. */
  onLocalNetworks: (networks: readonly Network[]) => Promise<void> = async () => {};

  constructor(private readonly options: KernelNetworksOptions) {
    this.state = new KernelState(options, (restore) => this.syncLoop.runExclusively(restore));
    this.wireGuard = this.state.wireGuard;
    this.traffic = this.state.traffic;
    this.tunnel = new TunnelSubnetReport(options.nodeID, options.tools);
    this.hasRoutes = options.ingress === undefined && options.taskPorts === undefined;
    this.isTunnelUp = options.tools.hasDevice(tunnelDevice);
    this.syncLoop = new SyncLoop({
      sync: (work) => this.sync(work),
      isNeeded: () => this.isNeeded || this.state.mayNeedCleanup,
      isSettled: () => this.isSettled,
      clock: options.clock,
    });
    this.changeMonitor = new ChangeMonitor({
      ...options,
      onChange: () => {
        this.changeCount += 1;
        this.syncLoop.recordChange();
      },
      onDeletedRules: (text) => this.state.firewall.restoreDeleted(text),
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
    return this.failure || this.state.encrypted.error;
  }

  /** The keys of encrypted networks, in order of generation; none for a node without a task on one. Resolves as `apply` does. */
  setKeys(keys: readonly DataPathKey[]): Promise<void> {
    this.options.encryption?.setKeys(keys);
    return this.syncLoop.request('changes');
  }

  /** Leads these DNS queries, and no others, to the daemon. Resolves as `apply` does. */
  divertQueries(diversions: readonly Diversion[]): Promise<void> {
    this.state.diversions = diversions;
    return this.syncLoop.request('changes');
  }

  /** Closes these ports, and no others, to clients that are not nodes. Resolves as `apply` does. */
  closeBoundPorts(ports: BoundPorts): Promise<void> {
    this.state.boundPorts = ports;
    return this.syncLoop.request('changes');
  }

  /** Whether the rules can lead containers to this node's HTTP proxy. */
  get reachesProxy(): boolean {
    return this.options.httpProxy?.address !== undefined;
  }

  /** See `InternalHosts`. Resolves as `apply` does. */
  async setExternalAddresses(addresses: ReadonlyMap<string, string>): Promise<void> {
    if (isDeepStrictEqual(addresses, this.state.externalAddresses)) return;
    this.state.externalAddresses = addresses;
    await this.syncLoop.request('changes');
  }

  /** Another node's address in the tunnel; undefined for an unknown node. */
  tunnelAddressOf(nodeID: string): string | undefined {
    const peer = this.topology?.peers.get(nodeID);
    return peer && tunnelAddress(peer);
  }

  /** Whether connections of this node can take the tunnel to the other one now. */
  hasTunnelTo(nodeID: string): boolean {
    const peers = this.state.tunnelPeers ?? this.topology?.peers;
    return this.isTunnelUp && peers?.has(nodeID) === true;
  }

  /** See KernelFirewall. */
  get firewallMatch() {
    return this.state.firewall.match;
  }

  /** A bridge of an overlay network on this node, as of the last synchronisation. */
  get bridge(): string | undefined {
    return this.state.lastState?.bridges[0];
  }

  /** The addresses of the other nodes, and the UDP port of the tunnel, if this node needs one. */
  get underlay(): { peers: string[]; dataPathPort: number | undefined } {
    const [topology, { nodeID }] = [this.topology, this.options];
    const self = topology?.peers.get(nodeID);
    const others = topology ? otherPeers(topology, nodeID).map(({ Address }) => Address) : [];
    return { peers: others, dataPathPort: this.isNeeded ? self?.DataPathPort : undefined };
  }

  /** Tasks that left rotation and still have connections through this kernel. */
  drainingTasks(): readonly string[] {
    return this.state.transitions.drainingTasks();
  }

  /** Calls back when `drainingTasks` has become shorter; the returned function unsubscribes. */
  onDrained(call: () => void): () => void {
    return this.state.transitions.onDrained(call);
  }

  /** Resolves once the topology is applied, or has failed: then it is tried again, and `error` says why. */
  apply(topology: NetworkTopology): Promise<void> {
    const { topology: before } = this;
    if (before !== undefined && isSameTopology(before, topology)) return this.syncLoop.whenDone();
    this.topology = topology;
    this.state.hasInternalHosts = topology.internalHosts !== undefined;
    // Tasks change often: such changes are applied without reading the whole state of the kernel.
    const isOfTasks = before?.peers === topology.peers && before.networks === topology.networks;
    return this.syncLoop.request(isOfTasks ? 'changes' : 'all');
  }

  /**
   * Balances these routes. Resolves as `apply` does, but never leaves rules with other endpoints: without rules, clients reach the
   * listeners in user space. `others` are published only by other nodes, and may lead to tasks here.
   */
  publish(routes: readonly Route[], others: readonly Route[] = [], shadowed: ShadowedPorts = new Map()): Promise<void> {
    const isFirst = this.state.routes.length + this.state.remoteRoutes.length === 0;
    if (!isFirst && others.length === 0 && this.options.ingress === undefined) this.keepTunnel();
    this.state.routes = routes;
    this.state.remoteRoutes = others;
    this.state.shadowed = shadowed;
    this.hasRoutes = true;
    const request = () => this.syncLoop.request(isFirst ? 'all' : 'changes');
    return this.topology === undefined && this.firstTopology ? this.firstTopology.then(request) : request();
  }

  private keepTunnel(): void {
    this.cancelTunnelRemoval();
    this.state.isTunnelKept = true;
    this.cancelTunnelRemoval = this.options.clock.after(tunnelKept_ms, () => {
      this.state.isTunnelKept = false;
      void this.syncLoop.request('all');
    });
  }

  /**
   * Forwards these ports of a task here, before any route has it. Other nodes may learn of the task sooner than this one, and connection tracking
   * keeps a client where its first packet went: to no container, or to a dead one whose port a restarted engine has given out again. Resolves as
   * `apply` does.
   */
  async forwardTo(addresses: readonly TaskAddress[]): Promise<void> {
    if (!this.state.localDnat.add(addresses)) return;
    if (this.topology === undefined) await this.firstTopology;
    await this.syncLoop.request('changes');
  }

  /** See KernelState. */
  prepare(network: Network): Promise<number> {
    return this.state.prepare(network, this.topology);
  }

  /** Resyncs at once: there is a new bridge, or one is gone. */
  refresh(): Promise<void> {
    return this.syncLoop.request('all');
  }

  /** Configures the bridge ports of new containers. */
  refreshPorts(): Promise<void> {
    return this.syncLoop.request('ports');
  }

  /** The differences from the desired state, a line each. Changes nothing. Throws what the tools throw. */
  verify(): Promise<string[]> {
    return this.syncLoop.runExclusively(() => this.state.differences(this.isNeeded ? this.topology : undefined));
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
      await this.state.firewall.expireAfter(restartWindow_ms);
    } catch (error) {
      const reason = messageOf(error);
      this.options.log.warn('the nftables rules cannot outlast this daemon, and are removed', { reason });
      await this.removeAll();
    }
  }

  private async closeNow(finish: () => Promise<void>): Promise<void> {
    this.cancelTunnelRemoval();
    await this.syncLoop.close();
    await this.state.transitions.close();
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
    this.isCurrent = this.state.firewall.isCurrent;
    this.options.limitations?.set('network-rules-failed', this.failure);
  }

  private async handleFailure(reason: string): Promise<void> {
    if (reason !== this.failure) this.options.log.error('overlay networks not applied to the kernel', { reason });
    this.failure = reason;
    this.state.lastState = undefined;
    this.failures += 1;
    // Rules with stale endpoints are worse than none; but a machine that is only slow for a moment keeps them.
    if (this.failures < failures_max) return;
    await this.state.firewall.removeTables().catch(() => {});
    this.isTunnelUp &&= this.options.tools.hasDevice(tunnelDevice);
    this.tunnel.setAbsent();
  }

  private get isNeeded(): boolean {
    const { topology, options } = this;
    return topology !== undefined && needsTunnel(topology, options.nodeID, this.state.hasPublishedPorts);
  }

  /** Whether nothing is left to do until something changes, and this process learns of every change. */
  private get isSettled(): boolean {
    const { transitions, localDnat, encrypted, wireGuard } = this.state;
    const hasFailed = this.failure !== '' || encrypted.hasFailed;
    const isTemporary =
      transitions.isActive || localDnat.isLingering || (wireGuard.isPending && this.topology!.peers.size > 1);
    // A former subnet is given up once no connection uses it.
    const isPolled = this.tunnel.current.Subnets.length > 1 || this.changes === undefined;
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
      await this.reportResync(topology, []);
      return;
    }
    const { lastState } = this.state;
    const { tools } = this.options;
    let devices = work === 'ports' ? await listDevices(tools) : undefined;
    const known = devices && lastState ? withNewPorts(lastState, devices) : lastState;
    if (work !== 'all' && known !== undefined) {
      try {
        return await this.applyState(topology, known, false);
      } catch {
        devices = undefined; // another program has changed something since the last resync
      }
    }
    await this.applyState(topology, await observeKernel(tools, devices), true);
  }

  private async applyState(topology: NetworkTopology, observed: ObservedState, isResync: boolean): Promise<void> {
    const { state } = this;
    const planned = await state.plan(topology, observed);
    if (isResync) await this.beforeRules(planned.localNetworks);
    // Rules first, so that no packet passes that they would drop.
    await state.applyRules(planned, isResync);
    this.changeMonitor.start();
    await state.applyTunnels(planned, isResync);
    this.isTunnelUp = true;
    if (isResync) await this.reportResync(topology, planned.localNetworks);
  }

  private async reportResync(topology: NetworkTopology, localNetworks: readonly Network[]): Promise<void> {
    this.state.wireGuard.reportApplied(topology);
    await this.tunnel.update(topology);
    await this.onLocalNetworks(localNetworks);
  }

  /** Removes all of Shoal's state, also that of a former daemon. */
  private async removeAll(): Promise<void> {
    this.options.directRouting?.close();
    await this.changeMonitor.close();
    this.isTunnelUp = false;
    await this.state.remove();
  }
}
