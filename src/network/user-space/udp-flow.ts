import { createSocket, type Socket } from 'node:dgram';
import { isIPv6 } from 'node:net';
import type { BalancedEndpoint, EndpointSelector, EndpointSession } from './endpoint-selector.js';
import type { PortSettings } from './published-port.js';

/** What a flow needs from the port that its client sends to. */
export interface UdpFlowHost {
  readonly settings: PortSettings;
  readonly selector: EndpointSelector;
  /** The flow is used again after a second or more. */
  used(flow: UdpFlow): void;
  ended(flow: UdpFlow): void;
}

/** How often a flow's last use is updated. */
const touch_ms = 1000;
/** Datagrams that are queued while the socket is being connected; further ones are dropped, as in any full UDP queue. */
const queuedDatagrams_max = 16;

/** The datagrams between one UDP client and its endpoint. */
export class UdpFlow implements EndpointSession {
  /** Time of the last use, accurate to `touch_ms`. */
  used_ms: number;
  private lastActivity_ms: number;
  private endpoint: BalancedEndpoint | undefined;
  private socket: Socket | undefined;
  private isConnected = false;
  private hasEnded = false;
  private wasAnswered = false;
  private readonly tried = new Set<BalancedEndpoint>();
  /** Datagrams from the client since the last response: all of them until the socket is connected, then only the last one. */
  private unanswered: Buffer[] = [];

  constructor(
    private readonly host: UdpFlowHost,
    readonly key: string,
    private readonly client: string,
    private readonly toClient: (datagram: Buffer) => void,
  ) {
    this.used_ms = this.lastActivity_ms = host.settings.clock.monotonic();
  }

  fromClient(datagram: Buffer): void {
    this.touch();
    if (this.isConnected) {
      this.unanswered = [datagram];
      this.send(datagram);
    } else {
      if (this.unanswered.length < queuedDatagrams_max) this.unanswered.push(datagram);
      if (this.socket === undefined) this.connectToNext();
    }
  }

  /** Ends the flow if the endpoint has never responded: the client's next datagram goes to another one. */
  endpointRemoved(): void {
    if (!this.wasAnswered) this.end();
  }

  closeIfIdle(now_ms: number): void {
    if (this.unanswered.length === 0 && now_ms - this.lastActivity_ms >= this.host.settings.idle_ms) this.end();
  }

  end(): void {
    if (this.hasEnded) return;
    this.hasEnded = true;
    this.releaseEndpoint();
    this.host.ended(this);
  }

  private connectToNext(): void {
    const target = this.host.selector.select(this.host.settings.clock.monotonic(), this.tried, () => this.client);
    if (target === undefined) {
      this.end();
      return;
    }
    this.tried.add(target);
    this.endpoint = target;
    const { port } = target.address;
    const host = target.address.host();
    if (host === undefined) {
      this.endpoint = undefined;
      this.host.settings.unreachable(target, 'EHOSTUNREACH');
      this.connectToNext();
      return;
    }
    const socket = createSocket(isIPv6(host) ? 'udp6' : 'udp4');
    this.socket = socket;
    target.attach(this);
    this.host.selector.traffic.countConnection(target.address.taskID);
    socket.on('error', (error) => this.failed(socket, error));
    socket.on('message', (datagram) => this.fromServer(socket, datagram));
    socket.connect(port, host, (error?: NodeJS.ErrnoException) => {
      if (error) this.failed(socket, error);
      if (this.socket !== socket) return;
      this.isConnected = true;
      for (const datagram of this.unanswered) this.send(datagram);
      this.unanswered = this.unanswered.slice(-1);
    });
  }

  private send(datagram: Buffer): void {
    const socket = this.socket;
    socket?.send(datagram, (error) => {
      if (error !== null) this.failed(socket, error);
    });
  }

  private fromServer(socket: Socket, datagram: Buffer): void {
    if (this.socket !== socket) return;
    this.touch();
    this.wasAnswered = true;
    this.unanswered = [];
    this.tried.clear();
    this.toClient(datagram);
  }

  /** The endpoint does not listen (ICMP), or cannot be reached. Datagrams without a response go to the next one. */
  private failed(socket: Socket, error: NodeJS.ErrnoException): void {
    if (this.socket !== socket) return;
    if (error.code === 'EMSGSIZE') return; // concerns only that datagram
    const target = this.endpoint;
    this.releaseEndpoint();
    if (target !== undefined) this.host.settings.unreachable(target, error.code ?? 'UNKNOWN');
    if (this.unanswered.length === 0) this.end();
    else this.connectToNext();
  }

  private releaseEndpoint(): void {
    const socket = this.socket;
    this.socket = undefined;
    this.isConnected = false;
    socket?.close();
    this.endpoint?.detach(this);
    this.endpoint = undefined;
  }

  private touch(): void {
    this.lastActivity_ms = this.host.settings.clock.monotonic();
    if (this.lastActivity_ms - this.used_ms < touch_ms) return;
    this.used_ms = this.lastActivity_ms;
    this.host.used(this);
  }
}
