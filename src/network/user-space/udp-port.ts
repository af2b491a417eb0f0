import type { RemoteInfo } from 'node:dgram';
import { unmappedIPv4 } from '../../model/network/ip.js';
import { PortMetrics } from '../traffic/port-metrics.js';
import type { EndpointSelector } from './endpoint-selector.js';
import { listenOnAll, type PortSettings, type PublishedPort } from './published-port.js';
import { UdpFlow, type UdpFlowHost } from './udp-flow.js';
import { UdpListener } from './udp-listener.js';

/** A flow ends after this time without datagrams. */
const flowIdle_ms = 60_000;

/** A published UDP port: a flow for each client address and port that sends to it. */
export class UdpPort implements PublishedPort, UdpFlowHost {
  private readonly listeners: UdpListener[] = [];
  /** Flows by client, the least recently used one first (accurate to a second). */
  private readonly flows = new Map<string, UdpFlow>();
  private readonly metrics: PortMetrics;

  constructor(
    readonly selector: EndpointSelector,
    readonly settings: PortSettings,
  ) {
    this.metrics = new PortMetrics('udp', settings.metrics);
  }

  listen(addresses: readonly string[], port: number): Promise<void> {
    this.metrics.setPort(port);
    return listenOnAll(this, addresses, async (address) => {
      const listener: UdpListener = await UdpListener.open(address, port, this.settings, (datagram, from, to) =>
        this.receive(listener, datagram, from, to),
      );
      this.listeners.push(listener);
    });
  }

  followAddresses(): void {
    for (const listener of this.listeners) listener.followAddresses();
  }

  get openCount(): number {
    return this.flows.size;
  }

  tick(now_ms: number): boolean {
    for (const flow of this.flows.values()) {
      if (now_ms - flow.used_ms < flowIdle_ms) break;
      flow.end();
    }
    return this.flows.size > 0;
  }

  async stop(): Promise<void> {
    // Flows need this socket to respond to clients, so they end with it.
    this.resetAll();
    await Promise.all(this.listeners.splice(0).map((listener) => listener.close()));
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
    this.settings.budget.flows.release();
    this.metrics.closed();
  }

  private receive(listener: UdpListener, datagram: Buffer, from: RemoteInfo, to: string): void {
    if (from.port === 0) return; // forged: no response could be sent there
    const client = unmappedIPv4(from.address);
    const key = `${client} ${from.port} ${to}`;
    const flow = this.flows.get(key) ?? this.begin(key, client, (bytes) => listener.reply(from, to, bytes));
    flow?.fromClient(datagram);
  }

  /** A new flow; if there are too many, the one that was idle for longest is ended. */
  private begin(key: string, client: string, reply: (bytes: Buffer) => void): UdpFlow | undefined {
    if (this.selector.size === 0) {
      this.selector.traffic.demandTask(); // for the client's next datagram
      return undefined;
    }
    const { flows } = this.settings.budget;
    const [oldest] = this.flows.values();
    if (oldest !== undefined && (this.flows.size >= flows.limitOfPort || flows.open >= flows.limit)) {
      oldest.end();
      this.settings.limitReached('UDP flows');
    }
    if (!flows.acquire()) {
      this.metrics.failed();
      this.settings.limitReached('UDP flows');
      return undefined;
    }
    const flow = new UdpFlow(this, key, client, reply);
    this.flows.set(key, flow);
    this.metrics.opened();
    this.settings.scheduleTick();
    return flow;
  }
}
