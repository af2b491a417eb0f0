import { setImmediate } from 'node:timers/promises';
import type { Clock } from '../../model/async/clock.js';
import { SerialQueue } from '../../model/async/serial-queue.js';
import { ShoalError } from '../../model/errors.js';
import type { Metrics } from '../../model/metrics/metrics.js';
import type { NodeLimitations } from '../../model/node/node-limitations.js';
import { type Random, systemRandom } from '../../model/random.js';
import type { Runtime } from '../../model/runtime.js';
import type { Route } from '../../model/types.js';
import type { DataPlane, RouteFailure, ShadowedPorts } from '../data-plane.js';
import { machineAddresses } from '../host/machine-addresses.js';
import { servicesWithRanges } from '../routes/port-ranges.js';
import type { RecentTraffic } from '../traffic/node-traffic.js';
import { type ConnectionLimits, DescriptorBudget, descriptorLimit } from './connection-limit.js';
import { EndpointDraining } from './endpoint-draining.js';
import { EndpointSelector } from './endpoint-selector.js';
import { PortLog } from './port-log.js';
import type { PortSettings, PublishedPort } from './published-port.js';
import { PublishedRoute, type PublishedRouteHost } from './published-route.js';
import { type LoopbackAccess, type ValidatedRoute, validateRoute } from './validated-route.js';

export interface UserSpaceDataPlaneOptions extends Pick<Runtime, 'clock' | 'log' | 'limitations'> {
  random?: Random;
  metrics?: Metrics | undefined;
  /** How to reach tasks that are bound to their node's loopback; if left out, they are not reachable. */
  loopbackAccess?: LoopbackAccess;
  /** Whether the kernel balances in front of the listeners. */
  isBehindKernel?: boolean;
  /** Addresses to listen on for ports that are not published at certain addresses; by default all addresses of the machine. */
  addresses?: readonly string[];
  /** The machine's present addresses, where a port must be bound at each of them because others have the port elsewhere; undefined for most ports. */
  separateAddresses?: (port: number) => readonly string[] | undefined;
  /** Limits of open connections; by default they depend on the process's descriptor limit. */
  limits?: ConnectionLimits;
  /** By default the process's limit. */
  descriptors?: number;
  /** A removed endpoint's connection is idle if its server sent last, and nothing was sent for this long. */
  idle_ms?: number;
}

/** How often timeouts are checked, so they are at most this late. */
const tick_ms = 250;
/** Pause before a port that could not be bound is tried again: no longer than clients wait that moved services from another program to this one. */
const retry_ms = 500;
/** Pause before the machine's addresses are looked at again. */
const addresses_ms = 5000;
/** Reading them takes milliseconds on a node with many containers, and every port of a range asks. */
const addressesKept_ms = 250;
/** Ports that are bound or closed at a time. Between two batches the process does its other work, such as heartbeats. */
const batch_max = 256;

/**
 * Balances published ports in this process, without root or kernel features. Create only one per process, since its limits assume all file descriptors.
 *
 * A `PublishedRoute` listens with a `TcpPort` or `UdpPort` for each address. A client becomes a `ProxiedConnection` (or `UdpFlow`), for which the
 * route's `EndpointSelector` picks an endpoint; `EndpointDraining` tracks connections to endpoints that left rotation.
 */
export class UserSpaceDataPlane implements DataPlane {
  private readonly log: PortLog;
  private readonly clock: Clock;
  private readonly random: Random;
  private readonly host: PublishedRouteHost;
  private loopbackAccess: LoopbackAccess;
  private limitations: NodeLimitations | undefined;
  private readonly settings: PortSettings;
  private readonly draining: EndpointDraining;
  /** Routes of the last `apply`, by protocol and port. */
  private published = new Map<string, PublishedRoute>();
  /** Ports that no longer listen, but still have connections. */
  private readonly drainingPorts = new Set<PublishedPort>();
  private readonly changes = new SerialQueue();
  private stopTicking: (() => void) | undefined;
  private stopRetrying: (() => void) | undefined;
  private portBecameAvailable: () => void = () => {};
  private addressesRead: { at_ms: number; addresses: readonly string[] } | undefined;
  private isClosed = false;
  private owners = 1;

  constructor(options: UserSpaceDataPlaneOptions) {
    this.log = new PortLog(options.log, options.clock);
    this.clock = options.clock;
    this.limitations = options.limitations;
    this.random = options.random ?? systemRandom;
    this.loopbackAccess = options.loopbackAccess ?? { nodeID: '' };
    this.draining = new EndpointDraining(() => this.scheduleTick());
    const budget = new DescriptorBudget(options.descriptors ?? descriptorLimit(), options.limits);
    this.settings = {
      clock: this.clock,
      random: this.random,
      metrics: options.metrics,
      budget,
      machineAddresses: () => this.machineAddresses(),
      idle_ms: options.idle_ms ?? 1000,
      scheduleTick: () => this.scheduleTick(),
      unreachable: (target, code) => {
        target.markUnreachable(this.clock.monotonic());
        this.log.unreachable(target.address, code);
      },
      limitReached: (what) => this.log.limitReached(what, budget),
    };
    this.host = {
      settings: this.settings,
      addresses: options.addresses,
      tunnelAddress: () => this.loopbackAccess.tunnelAddressOf?.(this.loopbackAccess.nodeID),
      isBehindKernel: options.isBehindKernel ?? false,
      separateAddresses: options.separateAddresses ?? (() => undefined),
      stopListening: (port) => this.stopListening(port),
      listening: (route, address) => this.log.listening(route, address),
      failed: (route, address, reason) => this.log.failed(route, address, reason),
      leftToKernel: (route) => this.log.leftToKernel(route, budget),
    };
  }

  apply(routes: readonly Route[], shadowed?: ShadowedPorts): Promise<{ failed: readonly RouteFailure[] }> {
    return this.changes.run(() => this.applyNow(routes, shadowed));
  }

  drainingTasks(): readonly string[] {
    return this.draining.drainingTasks();
  }

  onDrained(call: () => void): () => void {
    return this.draining.onDrained(call);
  }

  /** Adds an owner, with its way to reach the tasks of later routes: only the last `close` counts. Undefined after that. */
  share(loopbackAccess = this.loopbackAccess, limitations = this.limitations): this | undefined {
    if (this.owners <= 0) return undefined;
    this.owners++;
    this.limitations = limitations;
    this.loopbackAccess = loopbackAccess;
    return this;
  }

  async close(): Promise<void> {
    if (--this.owners > 0) return;
    return this.changes.run(async () => {
      this.isClosed = true;
      this.stopTicking?.();
      this.stopRetrying?.();
      const ports = [...this.published.values()].flatMap((published) => [...published.ports.values()]);
      this.published.clear();
      for (const port of [...ports, ...this.drainingPorts]) port.resetAll();
      await Promise.all(ports.map((port) => port.stop()));
      for (const port of ports) port.resetAll(); // connections accepted meanwhile
      this.drainingPorts.clear();
    });
  }

  /** The addresses at which the route's port is bound, empty for all of them; undefined if it is not bound. */
  listensAt(routeID: string): readonly string[] | undefined {
    return this.published.get(routeID)?.addresses;
  }

  /** Those of the last `apply`. */
  get routes(): Route[] {
    return Array.from(this.published.values(), ({ route }) => route);
  }

  /** Calls back when a port was bound that another program had before. */
  onListening(call: () => void): void {
    this.portBecameAvailable = call;
  }

  /** See TrafficSource. */
  takeTraffic(): RecentTraffic {
    const counted = [...this.published.values()].filter(({ route }) => route.CountsTraffic);
    const recent = counted.map(({ selector }) => selector.takeTraffic());
    return { tasks: recent.flatMap(({ tasks }) => tasks), awaited: recent.flatMap(({ awaited }) => awaited) };
  }

  /** Number of open connections and flows of all ports. */
  get openCount(): number {
    return this.settings.budget.connections.open + this.settings.budget.flows.open;
  }

  private async applyNow(routes: readonly Route[], shadowed?: ShadowedPorts): Promise<{ failed: RouteFailure[] }> {
    if (this.isClosed) throw new ShoalError('unavailable', 'the data plane is closed');
    const failed: RouteFailure[] = [];
    const before = this.published;
    this.published = this.desiredRoutes(routes, before, failed);
    const ranges = servicesWithRanges([...this.published.values()].map(({ route }) => route));
    for (const [key, published] of this.published) {
      published.isOfRange = ranges.has(published.route.ServiceID);
      published.shadowedAt = shadowed?.get(key);
    }
    // Endpoints are removed first: this must not wait for a port that is slow to bind.
    const removed = [...before].filter(([key]) => !this.published.has(key)).map(([, published]) => published);
    for (const { selector } of removed) {
      selector.traffic.clear();
      this.draining.update(selector.setEndpoints([]));
    }
    await inBatches(removed, (published) => published.stop());
    await this.listen([...this.published.values()]);
    for (const { route, failureReason } of this.published.values()) {
      if (failureReason !== '') failed.push({ routeID: route.ID, reason: failureReason });
    }
    this.retryLater();
    return { failed };
  }

  /** The routes to publish. A port that was published before keeps its listeners and its selector, even if it now belongs to another service. */
  private desiredRoutes(
    routes: readonly Route[],
    before: ReadonlyMap<string, PublishedRoute>,
    failed: RouteFailure[],
  ): Map<string, PublishedRoute> {
    const wanted = new Map<string, PublishedRoute>();
    for (const route of routes) {
      const routeID = typeof route?.ID === 'string' ? route.ID : '';
      const known = before.get(routeID);
      const checked =
        known !== undefined && known.route === route ? known.validated : validateRoute(route, this.loopbackAccess);
      if ('reason' in checked) {
        failed.push({ routeID, reason: checked.reason });
        continue;
      }
      const key = `${checked.protocol}/${checked.port}`;
      if (wanted.has(key)) {
        failed.push({ routeID, reason: `PublishedPort: ${key} is already used by another route` });
        continue;
      }
      const existing = before.get(key);
      const published = existing ?? this.newPublishedRoute(route, checked);
      if (existing?.route !== route) this.setEndpoints(published, route, checked);
      wanted.set(key, published);
    }
    return wanted;
  }

  private newPublishedRoute(route: Route, checked: ValidatedRoute): PublishedRoute {
    const rotation = new EndpointSelector(this.random, (target) => this.draining.endpointDrained(target));
    return new PublishedRoute(this.host, route, checked, rotation);
  }

  private setEndpoints(published: PublishedRoute, route: Route, checked: ValidatedRoute): void {
    published.route = route;
    published.validated = checked;
    published.selector.traffic.setRoute(route, checked.endpoints);
    published.selector.isSticky = route.Sticky;
    published.selector.keepsHttpUntouched = route.KeepsHttpUntouched;
    this.draining.update(published.selector.setEndpoints(checked.endpoints, route.Canaries));
    if (checked.droppedCount > 0) this.log.invalidEndpoints(route, checked.droppedCount);
  }

  private async listen(routes: readonly PublishedRoute[]): Promise<void> {
    await inBatches(routes, (route) => route.listen());
    this.log.flushRanges();
    const limited = [...this.published.values()].filter(({ limitation }) => limitation !== '');
    const reasons = limited.slice(0, 3).map(({ route, limitation }) => `${route.ID}: ${limitation}`);
    const serviceIDs = new Set(limited.map(({ route }) => route.ServiceID));
    this.limitations?.set('published-port-unavailable', reasons.join('; '), [...serviceIDs]);
  }

  private machineAddresses(): readonly string[] {
    const at_ms = this.clock.monotonic();
    if (this.addressesRead === undefined || at_ms - this.addressesRead.at_ms >= addressesKept_ms)
      this.addressesRead = { at_ms, addresses: machineAddresses() };
    return this.addressesRead.addresses;
  }

  private async stopListening(port: PublishedPort): Promise<void> {
    this.drainingPorts.add(port);
    await port.stop();
    this.scheduleTick();
  }

  /** Routes with ports that could not be bound everywhere, or that follow the machine's addresses. */
  private get unfinished(): PublishedRoute[] {
    return [...this.published.values()].filter((route) => !route.isListeningEverywhere || route.followsAddresses);
  }

  private retryLater(): void {
    this.stopRetrying?.();
    this.stopRetrying = undefined;
    const { unfinished } = this;
    if (this.isClosed || unfinished.length === 0) return;
    const pause_ms = unfinished.some(({ failureReason }) => failureReason !== '') ? retry_ms : addresses_ms;
    this.stopRetrying = this.clock.after(pause_ms, () => {
      void this.changes.run(async () => {
        const routes = this.unfinished;
        const bound = () => JSON.stringify(routes.map(({ ports }) => [...ports.keys()]));
        const before = bound();
        if (!this.isClosed) await this.listen(routes);
        if (bound() !== before) this.portBecameAvailable();
        this.retryLater();
      });
    });
  }

  private scheduleTick(): void {
    if (this.stopTicking !== undefined || this.isClosed) return;
    this.stopTicking = this.clock.after(tick_ms, () => {
      this.stopTicking = undefined;
      if (this.tick(this.clock.monotonic())) this.scheduleTick();
    });
  }

  private tick(now_ms: number): boolean {
    let again = this.draining.tick(now_ms);
    for (const { ports } of this.published.values()) {
      for (const port of ports.values()) if (port.tick(now_ms)) again = true;
    }
    for (const port of this.drainingPorts) {
      if (port.tick(now_ms)) again = true;
      if (port.openCount === 0) this.drainingPorts.delete(port);
    }
    return again;
  }
}

async function inBatches<T>(items: readonly T[], work: (item: T) => Promise<void>): Promise<void> {
  for (let at = 0; at < items.length; at += batch_max) {
    if (at > 0) await setImmediate();
    await Promise.all(items.slice(at, at + batch_max).map(work));
  }
}
