import { once } from 'node:events';
import { createServer, type Server } from 'node:net';
import type { Clock } from '../../model/async/clock.js';
import { PortMetrics } from '../traffic/port-metrics.js';
import { type HeldClient, ReleaseQueue } from '../traffic/release-queue.js';
import type { BalancedEndpoint, EndpointSelector } from './endpoint-selector.js';
import { ProxiedConnection, type ProxiedConnectionHost } from './proxied-connection.js';
import { bothFamilies, listenOnAll, type PortSettings, type PublishedPort } from './published-port.js';
import { TcpStream, tcpOptions } from './tcp-stream.js';

/** Connections that wait to be accepted; the kernel's own limit (net.core.somaxconn) is 4096 too. */
const backlog = 4096;

/** A published TCP port. */
export class TcpPort implements PublishedPort, ProxiedConnectionHost {
  readonly clock: Clock;
  readonly idle_ms: number;
  private readonly listeners: Server[] = [];
  private readonly connections = new Set<ProxiedConnection>();
  private readonly watched = new Set<ProxiedConnection>();
  private released: ReleaseQueue | undefined;
  readonly metrics: PortMetrics;

  constructor(
    readonly selector: EndpointSelector,
    private readonly settings: PortSettings,
  ) {
    ({ clock: this.clock, idle_ms: this.idle_ms } = settings);
    this.metrics = new PortMetrics('tcp', settings.metrics);
  }

  listen(addresses: readonly string[], port: number): Promise<void> {
    this.metrics.setPort(port);
    return listenOnAll(this, addresses, async (address) => {
      const server = createServer({ ...tcpOptions, pauseOnConnect: true });
      server.on('connection', (socket) => this.accept(new TcpStream(socket)));
      server.on('error', () => {}); // a failed accept affects only that connection
      // IPv6 addresses accept IPv6 alone, so that 0.0.0.0 and :: can both be bound.
      const at = address === bothFamilies ? {} : { host: address, ipv6Only: true };
      await once(server.listen({ ...at, port, backlog, exclusive: true }), 'listening');
      this.listeners.push(server);
    });
  }

  get openCount(): number {
    return this.connections.size;
  }

  tick(now_ms: number): boolean {
    for (const connection of this.watched) {
      if (!connection.expire(now_ms)) this.watched.delete(connection);
    }
    return this.watched.size > 0;
  }

  async stop(): Promise<void> {
    // The port is free at once; the callback of `close` would wait for all connections.
    for (const listener of this.listeners.splice(0)) listener.close();
  }

  resetAll(): void {
    for (const connection of [...this.connections]) connection.reset();
  }

  watchDeadline(connection: ProxiedConnection): void {
    this.watched.add(connection);
    this.settings.scheduleTick();
  }

  retryInTurn(client: HeldClient): void {
    this.released ??= new ReleaseQueue(this.clock);
    if (this.selector.size > 0) this.released.add(client);
    else client.retry();
  }

  unreachable(target: BalancedEndpoint, code: string): void {
    this.metrics.failed();
    this.settings.unreachable(target, code);
  }

  closed(connection: ProxiedConnection): void {
    this.watched.delete(connection);
    if (!this.connections.delete(connection)) return;
    this.settings.budget.connections.release();
    this.metrics.closed();
  }

  private accept(wire: TcpStream): void {
    const refusal = this.refusal();
    if (refusal !== undefined) {
      this.metrics.failed();
      if (refusal !== '') this.settings.limitReached(refusal);
      wire.reset();
      return;
    }
    const connection = new ProxiedConnection(this, wire);
    this.connections.add(connection);
    this.metrics.opened();
    connection.start();
  }

  /** Why a client is refused; undefined if it is accepted, and counted. '' is not logged. */
  private refusal(): string | undefined {
    if (this.selector.size === 0 && !this.selector.traffic.demandTask()) return ''; // a route without endpoints is no problem of this machine
    const { connections } = this.settings.budget;
    const hasPlace = this.connections.size < connections.limitOfPort && connections.acquire();
    return hasPlace ? undefined : 'connections';
  }
}
