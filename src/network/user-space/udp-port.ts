import { createSocket, type RemoteInfo, type Socket } from 'node:dgram';
import { isIPv6 } from 'node:net';
import { PortMetrics } from '../port-metrics/port-metrics.js';
import { replyTo } from '../udp-reply.js';
import type { EndpointSelector } from './endpoint-selector.js';
import { isUnsupportedFamily, type PortSettings, type PublishedPort } from './published-port.js';
import { UdpFlow, type UdpFlowHost } from './udp-flow.js';

/** A published UDP port: a flow for each client address and port that sends to it. */
export class UdpPort implements PublishedPort, UdpFlowHost {
  private readonly sockets: Socket[] = [];
  /** Flows by client, the least recently used one first (accurate to a second). */
  private readonly flows = new Map<string, UdpFlow>();
  private readonly metrics: PortMetrics;

  constructor(
    readonly selector: EndpointSelector,
    readonly settings: PortSettings,
  ) {
    this.metrics = new PortMetrics('udp', settings.metrics);
  }

  /** See `TcpPort.listen`. */
  async listen(addresses: readonly string[], port: number): Promise<void> {
    this.metrics.setPort(port);
    try {
      let missing: unknown;
      for (const address of addresses) {
        try {
          this.sockets.push(await this.bind(address, port));
        } catch (error) {
          if (!isIPv6(address) || !isUnsupportedFamily(error)) throw error;
          missing = error;
        }
      }
      if (this.sockets.length === 0) throw missing;
    } catch (error) {
      await this.stop();
      throw error;
    }
  }

  get openCount(): number {
    return this.flows.size;
  }

  tick(now_ms: number): boolean {
    for (const flow of this.flows.values()) {
      if (now_ms - flow.used_ms < this.settings.flowIdle_ms) break;
      flow.end();
    }
    return this.flows.size > 0;
  }

  async stop(): Promise<void> {
    // Flows need this socket to respond to clients, so they end with it.
    this.resetAll();
    await Promise.all(
      this.sockets.splice(0).map((socket) => new Promise<void>((resolve) => socket.close(() => resolve()))),
    );
  }

  resetAll(): void {
    for (const flow of [...this.flows.values()]) flow.end();
  }

  used(flow: UdpFlow): void {
    this.flows.delete(flow.key);
    this.flows.set(flow.key, flow);
  }

  ended(flow: UdpFlow): void {
    if (!this.flows.delete(flow.key)) return;
    this.settings.flows.release();
    this.metrics.closed();
  }

  private bind(address: string, port: number): Promise<Socket> {
    const family = isIPv6(address) ? 'udp6' : 'udp4';
    const socket = createSocket({ type: family, ipv6Only: family === 'udp6' });
    return new Promise((resolve, reject) => {
      socket.once('error', (error) => {
        socket.close();
        reject(error);
      });
      socket.bind({ address, port, exclusive: true }, () => {
        socket.removeAllListeners('error');
        socket.on('error', () => {}); // a response could not be sent
        socket.on('message', (datagram, from) => this.receive(socket, datagram, from));
        resolve(socket);
      });
    });
  }

  private receive(socket: Socket, datagram: Buffer, from: RemoteInfo): void {
    if (from.port === 0) return; // forged: no response could be sent there
    const key = `${from.family} ${from.address} ${from.port}`;
    const flow = this.flows.get(key) ?? this.begin(key, socket, from);
    flow?.fromClient(datagram);
  }

  /** A new flow; if there are too many, the one that was idle for longest is ended. */
  private begin(key: string, socket: Socket, from: RemoteInfo): UdpFlow | undefined {
    if (this.selector.size === 0) {
      this.selector.traffic.demandTask(); // for the client's next datagram
      return undefined;
    }
    const { flows, flowsOfPort } = this.settings;
    const [oldest] = this.flows.values();
    if (oldest !== undefined && (this.flows.size >= flowsOfPort || flows.open >= flows.limit)) {
      oldest.end();
      this.settings.limitReached('UDP flows');
    }
    if (!flows.acquire()) {
      this.metrics.failed();
      this.settings.limitReached('UDP flows');
      return undefined;
    }
    const flow = new UdpFlow(this, key, from.address, (bytes) => replyTo(socket, from, bytes));
    this.flows.set(key, flow);
    this.metrics.opened();
    this.settings.scheduleTick();
    return flow;
  }
}
