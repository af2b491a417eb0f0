import type { Server } from 'node:http';
import type { Socket } from 'node:net';
import { unmappedIPv4 } from '../../../model/network/ip.js';
import type { ClientRequest } from './clients/client-request.js';
import { ClientConnection } from './clients/connection.js';
import { createHttp1Server } from './clients/http1.js';
import { startHttp2Session } from './clients/http2.js';
import { allowanceOf, clientKeyOf, ProxyShare } from './clients/shares.js';
import { TlsTerminator } from './clients/tls.js';
import {
  type ConnectionServer,
  type ProxyConfiguration,
  type ProxyLimitations,
  type ProxyTraffic,
  proxyLimitation,
} from './configuration.js';
import { isHealthCheck, ProxyHealth } from './health.js';
import { proxyLimits } from './limits.js';
import { type ProxyOptions, ProxyState } from './proxy-state.js';
import { Reply } from './reply.js';
import { hashingFailures } from './routing/hashing-thread.js';
import { HostRouter } from './routing/router.js';
import { blocksOf, subnetTest } from './routing/subnets.js';
import { failRequest, isGreedy, serveRequest } from './serve-request.js';
import { kept_ms } from './tasks/connection-pool.js';

/** Time limits are checked this often, for all connections at once: a timer for each request would cost more. */
const checkEvery_ms = 500;
/** WebSockets and streams have no time limit, so the kernel must find the clients that have vanished. */
const clientKeepAlive_ms = 60_000;

/** The proxy of a node that has the routes and the keys. */
export function createProxy(options: ProxyOptions): ConnectionServer {
  return new HttpProxy(options);
}

class HttpProxy implements ConnectionServer {
  onDrained = () => {};
  private readonly state: ProxyState;
  private readonly router = new HostRouter();
  private readonly tls: TlsTerminator;
  private readonly health: ProxyHealth;
  private readonly http1: Server;
  private readonly connections = new Set<ClientConnection>();
  private readonly ofSocket = new WeakMap<Socket, ClientConnection>();
  private readonly shares = new Map<string, ProxyShare>();
  private readonly whenEmpty: (() => void)[] = [];
  private stopChecking: (() => void) | undefined;
  private lastClosedAt_ms = 0;

  constructor(options: ProxyOptions) {
    this.state = new ProxyState(options, { ...proxyLimits, ...options.limits }, () => this.onDrained());
    this.tls = new TlsTerminator(options.log);
    this.health = new ProxyHealth(this.state);
    this.http1 = createHttp1Server(this.state.limits, (socket, request) => {
      const connection = this.ofSocket.get(socket)!;
      // Node reads on while requests are pipelined, and keeps the answers to all of them.
      if (connection.requests.length > this.state.limits.requestsPerConnection) socket.destroy();
      else if (!connection.isSpoiled && !socket.destroyed) this.serve(connection, request);
    });
  }

  configure({ settings, routes, backends, certificates }: ProxyConfiguration): void {
    const { state } = this;
    state.routes = routes;
    this.router.update(routes);
    state.backends.configure(backends, routes);
    state.isTrusted = subnetTest(settings.TrustedProxies);
    state.clusterSources = blocksOf(settings.ClusterSources?.Subnets ?? []);
    state.challenges = new Map(settings.Challenges.map(({ Token, KeyAuthorization }) => [Token, KeyAuthorization]));
    state.webhooks = new Map(Object.entries(settings.Webhooks?.Secrets ?? {}));
    state.logsAccess = settings.LogsAccess || settings.ArchivesAccess === true;
    state.movedTaskIDs = settings.StreamDraining?.MovedTaskIDs ?? [];
    this.tls.configure(certificates, settings);
    for (const connection of this.connections) {
      connection.isTrusted = state.isTrusted(connection.address);
      for (const request of [...connection.requests]) request.reconsider();
    }
  }

  accept(socket: Socket, { isSecure, clientAddress }: { isSecure: boolean; clientAddress: string }): void {
    const connection = this.admit(socket, unmappedIPv4(clientAddress), isSecure);
    if (!connection) socket.destroy();
    else if (isSecure)
      this.tls.accept(socket, (secure) => this.speak(connection, secure, secure.alpnProtocol === 'h2'));
    else {
      // Clients of gRPC speak HTTP/2 without TLS and without asking.
      socket.once('data', (first: Buffer) => {
        socket.pause().unshift(first);
        this.speak(connection, socket, first.toString('latin1', 0, 4) === 'PRI ');
      });
      socket.once('end', () => this.ofSocket.has(socket) || socket.destroy()).resume();
    }
  }

  drainingTasks(): readonly string[] {
    return this.state.backends.drainingTasks();
  }

  takeTraffic(): ProxyTraffic {
    const { state } = this;
    const awaited = [...state.awaited];
    state.awaited.clear();
    return { tasks: state.backends.takeTraffic(), awaited, hosts: state.takeHosts() };
  }

  limitations(): ProxyLimitations {
    const routes = this.router.unsupportedRoutes();
    const servers = this.state.backends.unreachableServers();
    return {
      'http-route-refused': proxyLimitation(
        routes.length === 0 ? [] : ['a rule, pattern or middleware is not supported by this version'],
        routes.map(({ ServiceID }) => ServiceID),
      ),
      'http-certificate-unusable': proxyLimitation(this.tls.failures()),
      'http-upstream-unreachable': proxyLimitation(servers.length === 0 ? [] : ['a connection has failed'], servers),
      'basic-auth-failing': proxyLimitation(hashingFailures()),
    };
  }

  async retire(): Promise<void> {
    this.state.retiredAt_ms ??= this.state.options.clock.monotonic();
    if (this.connections.size > 0) await new Promise<void>((resolve) => this.whenEmpty.push(resolve));
    this.state.backends.closeIdle();
    this.stopChecking?.();
    this.stopChecking = undefined;
  }

  private admit(socket: Socket, address: string, isSecure: boolean): ClientConnection | undefined {
    const { state } = this;
    const key = clientKeyOf(address);
    const share = this.shares.get(key) ?? new ProxyShare();
    const isTrusted = state.isTrusted(address);
    if (socket.destroyed) return undefined;
    if (share.connections >= allowanceOf('connections', state.total, state.limits) && !isTrusted) {
      state.warn('client connections', `${address} has ${share.connections} connections: more are refused`);
      return undefined;
    }
    if (this.connections.size >= state.limits.overall.connections && !this.makeRoom()) return undefined;
    const connection = new ClientConnection(socket, address, isSecure, share, state.options.clock.monotonic());
    connection.isTrusted = isTrusted;
    share.connections += 1;
    state.total.connections += 1;
    this.shares.set(key, share);
    this.connections.add(connection);
    socket.setKeepAlive(true, clientKeepAlive_ms).on('error', () => socket.destroy());
    socket.once('close', () => {
      for (const request of [...connection.requests]) request.close();
      connection.privatePools.closeAll();
      share.connections -= 1;
      state.total.connections -= 1;
      if (share.connections === 0) this.shares.delete(key);
      this.connections.delete(connection);
      this.lastClosedAt_ms = state.options.clock.monotonic();
      if (this.connections.size === 0) for (const resolve of this.whenEmpty.splice(0)) resolve();
    });
    if (!this.stopChecking) this.checkLater();
    return connection;
  }

  /** Closes the oldest connection without a request, so that those who only hold connections cannot keep others out. */
  private makeRoom(): boolean {
    this.state.warn(
      'connections',
      `the proxy has ${this.connections.size} connections: idle ones are closed, or new ones refused`,
    );
    for (const connection of this.connections) {
      if (connection.requests.length > 0 || connection.socket.destroyed) continue;
      connection.socket.destroy();
      return true;
    }
    return false;
  }

  private speak(connection: ClientConnection, socket: Socket, isHttp2: boolean): void {
    connection.socket = socket;
    this.ofSocket.set(socket, connection);
    if (isHttp2) {
      connection.session = startHttp2Session(socket, this.state.limits, (request) => {
        const reply = this.serve(connection, request);
        return () => reply.close();
      });
    } else {
      this.http1.emit('connection', socket);
      socket.resume();
    }
  }

  private serve(connection: ClientConnection, request: ClientRequest): Reply {
    const reply = new Reply(this.state, connection, request, this.state.options.clock.monotonic());
    try {
      if (isHealthCheck(request) && !isGreedy(reply)) this.health.respond(reply);
      else serveRequest(reply, this.router);
    } catch (error) {
      failRequest(reply, error);
    }
    return reply;
  }

  private checkLater(): void {
    const { options, limits, backends } = this.state;
    this.stopChecking = options.clock.after(checkEvery_ms, () => {
      const now_ms = options.clock.monotonic();
      // Keep-alive connections to tasks outlast the last client. After them, nothing has a time limit.
      const isLast = this.connections.size === 0 && now_ms - this.lastClosedAt_ms > kept_ms;
      if (isLast) this.stopChecking = undefined;
      else this.checkLater();
      for (const connection of this.connections) connection.check(now_ms, limits, this.state.retiredAt_ms);
      backends.closeIdle(isLast ? undefined : now_ms);
    });
  }
}
