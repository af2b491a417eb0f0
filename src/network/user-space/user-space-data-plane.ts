import type { Logger } from 'winston';
import type { Clock } from '../../model/async/clock.js';
import { SerialQueue } from '../../model/async/serial-queue.js';
import { ShoalError } from '../../model/errors.js';
import type { Metrics } from '../../model/metrics/metrics.js';
import { type Random, systemRandom } from '../../model/random.js';
import type { Route } from '../../model/types.js';
import type { DataPlane } from '../data-plane.js';
import type { RecentTraffic } from '../traffic/node-traffic.js';
import { ConnectionLimit, type ConnectionLimits, descriptorLimit, limitsFor } from './connection-limit.js';
import { EndpointDraining } from './endpoint-draining.js';
import { EndpointSelector } from './endpoint-selector.js';
import type { PortSettings, PublishedPort } from './published-port.js';
import { PublishedRoute, type PublishedRouteHost } from './published-route.js';
import { libuvHandles } from './transport/libuv-handles.js';
import { LibuvTransport } from './transport/libuv-transport.js';
import { SocketTransport } from './transport/socket-transport.js';
import type { TcpTransport } from './transport/tcp-transport.js';
import { type LoopbackAccess, type ValidatedRoute, validateRoute } from './validated-route.js';

export interface UserSpaceDataPlaneOptions {
  log: Logger;
  clock: Clock;
  random?: Random;
  metrics?: Metrics | undefined;
  /** How to reach tasks that are bound to their node's loopback; if left out, they are not reachable. */
  loopbackAccess?: LoopbackAccess;
  /** Addresses to listen on for ports that are not published at certain addresses; by default all addresses of the machine. */
  addresses?: readonly string[];
  /** The machine's present addresses, where a port must be bound at each of them because others have the port elsewhere; undefined for most ports. */
  separateAddresses?: (port: number) => readonly string[] | undefined;
  /** Limits of open connections; by default they depend on the process's descriptor limit. */
  limits?: ConnectionLimits;
  /** How long an endpoint may take to answer a connect. Long enough for one lost SYN to be sent again (after 1 s). */
  connectTimeout_ms?: number;
  /** A removed endpoint's connection is idle if its server sent last, and nothing was sent for this long. */
  idle_ms?: number;
  /** A UDP flow ends after this time without datagrams. */
  flowIdle_ms?: number;
  /** By default the fastest one that this version of Node supports. */
  transport?: TcpTransport;
}

/** How often timeouts are checked, so they are at most this late. */
const tick_ms = 250;
/** Pause before a port that could not be bound is tried again: no longer than clients wait that moved services from another program to this one. */
const retry_ms = 500;
/** Pause before the machine's addresses are looked at again. */
const addresses_ms = 5000;
/** Maximum share of the limits for one port. */
const shareOfPort = 0.8;
/** Minimum interval between equal warnings. */
const logInterval_ms = 10_000;

/**
 * Balances published ports in this process, without root or kernel features. Create only one per process, since its limits assume all file descriptors.
 *
 * A `PublishedRoute` listens with a `TcpPort` or `UdpPort` for each address. A client becomes a `ProxiedConnection` (or `UdpFlow`), for which the
 * route's `EndpointSelector` picks an endpoint; `EndpointDraining` tracks connections to endpoints that left rotation.
 */
export class UserSpaceDataPlane implements DataPlane {
  private readonly log: Logger;
  private readonly clock: Clock;
  private readonly random: Random;
  private readonly host: PublishedRouteHost;
  private readonly loopbackAccess: LoopbackAccess;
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
  private readonly loggedAt_ms = new Map<string, number>();
  private isClosed = false;

  constructor(options: UserSpaceDataPlaneOptions) {
    this.log = options.log;
    this.clock = options.clock;
    this.random = options.random ?? systemRandom;
    this.loopbackAccess = options.loopbackAccess ?? { nodeID: '' };
    this.draining = new EndpointDraining(() => this.scheduleTick());
    const limits = options.limits ?? limitsFor(descriptorLimit());
    this.settings = {
      clock: this.clock,
      random: this.random,
      metrics: options.metrics,
      transport: options.transport ?? fastestTransport(),
      connections: new ConnectionLimit(limits.connections),
      connectionsOfPort: Math.ceil(limits.connections * shareOfPort),
      flows: new ConnectionLimit(limits.flows),
      flowsOfPort: Math.ceil(limits.flows * shareOfPort),
      idle_ms: options.idle_ms ?? 1000,
      connectTimeout_ms: options.connectTimeout_ms ?? 1500,
      flowIdle_ms: options.flowIdle_ms ?? 60_000,
      scheduleTick: () => this.scheduleTick(),
      unreachable: (target, code) => {
        target.markUnreachable(this.clock.monotonic());
        const { taskID, port } = target.address;
        const host = target.address.host();
        this.warn(`unreachable ${taskID}`, 'endpoint unreachable; trying the next one', {
          taskID,
          host,
          port,
          code,
        });
      },
      limitReached: (what) =>
        this.warn(`exhausted ${what}`, `limit of open ${what} reached; new ones are refused`, { limits }),
    };
    this.host = {
      settings: this.settings,
      addresses: options.addresses ?? ['0.0.0.0', '::'],
      separateAddresses: options.separateAddresses ?? (() => undefined),
      stopListening: (port) => this.stopListening(port),
      listening: ({ ID: route, ServiceName: service }, address) =>
        this.log.info('published', { route, service, ...(address !== '' && { address }) }),
      failed: ({ ID: route }, address, reason) => {
        const fields = { route, ...(address !== '' && { address }), reason };
        this.warn(`bind ${route} ${address}`, 'cannot bind published port', fields);
      },
    };
  }

  apply(routes: readonly Route[]): Promise<{ failed: readonly { routeID: string; reason: string }[] }> {
    return this.changes.run(() => this.applyNow(routes));
  }

  drainingTasks(): readonly string[] {
    return this.draining.drainingTasks();
  }

  onDrained(call: () => void): () => void {
    return this.draining.onDrained(call);
  }

  close(): Promise<void> {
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
    return this.settings.connections.open + this.settings.flows.open;
  }

  private async applyNow(routes: readonly Route[]): Promise<{ failed: { routeID: string; reason: string }[] }> {
    if (this.isClosed) throw new ShoalError('unavailable', 'the data plane is closed');
    const failed: { routeID: string; reason: string }[] = [];
    const before = this.published;
    this.published = this.desiredRoutes(routes, before, failed);
    // Endpoints are removed first: this must not wait for a port that is slow to bind.
    const removed = [...before].filter(([key]) => !this.published.has(key)).map(([, published]) => published);
    await Promise.all(removed.map((published) => this.unpublish(published)));
    await Promise.all([...this.published.values()].map((published) => published.listen()));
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
    failed: { routeID: string; reason: string }[],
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
    if (checked.droppedCount > 0) {
      const { ID, ServiceName } = route;
      this.warn(`dropped ${ID}`, 'route has invalid endpoints, which are skipped', {
        route: ID,
        service: ServiceName,
        dropped: checked.droppedCount,
      });
    }
  }

  private async unpublish({ selector, ports }: PublishedRoute): Promise<void> {
    selector.traffic.clear();
    this.draining.update(selector.setEndpoints([]));
    await Promise.all([...ports.values()].map((port) => this.stopListening(port)));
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
        if (!this.isClosed) await Promise.all(routes.map((route) => route.listen()));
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

  private warn(about: string, message: string, fields: object): void {
    const now = this.clock.monotonic();
    const last = this.loggedAt_ms.get(about);
    if (last !== undefined && now - last < logInterval_ms) return;
    if (this.loggedAt_ms.size >= 1000) this.loggedAt_ms.clear();
    this.loggedAt_ms.set(about, now);
    this.log.warn(message, fields);
  }
}

function fastestTransport(): TcpTransport {
  const handles = libuvHandles();
  return handles === undefined ? new SocketTransport() : new LibuvTransport(handles);
}
