import type { Clock } from '../../model/async/clock.js';
import { hold_ms_max } from '../../model/service/connection-hold.js';
import { StreamDetector } from '../stream-detector.js';
import type { PortMetrics } from '../traffic/port-metrics.js';
import type { HeldClient } from '../traffic/release-queue.js';
import { RequestMeter } from '../traffic/request-meter.js';
import type { BalancedEndpoint, EndpointSelector, EndpointSession } from './endpoint-selector.js';
import { HttpConnectionClose, isHttpResponse } from './http-connection-close.js';
import { closedStream, TcpStream, type TcpStreamEvents } from './tcp-stream.js';

/** What a connection needs from the port that accepted it. */
export interface ProxiedConnectionHost {
  readonly clock: Clock;
  readonly selector: EndpointSelector;
  readonly metrics: PortMetrics;
  /** A removed endpoint's connection counts as idle if the server sent last, and nothing was sent for this long. */
  readonly idle_ms: number;
  /** Has `expire` called regularly until it returns false. */
  watchDeadline(connection: ProxiedConnection): void;
  /** An endpoint did not answer; `code` is the system's error, ETIMEDOUT when it took too long. */
  unreachable(target: BalancedEndpoint, code: string): void;
  retryInTurn(client: HeldClient): void;
  closed(connection: ProxiedConnection): void;
}

/** How long an endpoint may take to answer a connect. Long enough for one lost SYN to be sent again (after 1 s). */
const connectTimeout_ms = 1500;
/** Endpoints tried for one client, within `connectTotal_ms`; then the client is reset. */
const attempts_max = 64;
const connectTotal_ms = 10_000;
/** A client that got our FIN has this long to close its side. */
const closeTimeout_ms = 5000;
/**
 * An HTTP/1 connection may be idle this many times as long: its next requests end it safely, whereas one that crosses our FIN is lost. No whole number, so
 * that the FIN does not coincide with clients that poll every few seconds.
 */
const httpIdleFactor = 2.5;

/** Errors caused by this machine, not the endpoint. */
const localErrors = new Set(['EMFILE', 'ENFILE', 'ENOBUFS', 'ENOMEM', 'EADDRNOTAVAIL', 'EAGAIN']);

/**
 * One client's TCP connection: finds an endpoint, then forwards bytes in both directions until both ends have closed their side, or
 * either breaks. Nothing is read from the client before an endpoint has accepted the connection, so trying the next one loses nothing.
 */
export class ProxiedConnection implements EndpointSession, HeldClient {
  private state: 'waiting' | 'dialing' | 'open' | 'leaving' | 'closed' = 'dialing';
  private readonly client: Side;
  private readonly server: Side;
  private endpoint: BalancedEndpoint | undefined;
  private readonly tried = new Set<BalancedEndpoint>();
  private began_ms = 0;
  /** When the client began to wait for a task to start. */
  private waitingSince_ms: number | undefined;
  private readonly requests: RequestMeter;
  /** When the state `dialing` or `leaving` times out. */
  private deadline_ms = 0;
  private lastActivity_ms = 0;
  /** The client sent last: it may be waiting for a response. */
  private isAwaitingResponse = false;
  /** By the server's first bytes. */
  private isHttp: boolean | undefined;
  /** Inspects the traffic; set once the endpoint has left rotation. */
  private httpClose: HttpConnectionClose | undefined;
  #detector: StreamDetector | undefined;

  constructor(
    private readonly host: ProxiedConnectionHost,
    accepted: TcpStream,
  ) {
    this.requests = new RequestMeter(
      host.metrics,
      () => this.endpoint && host.selector.traffic.of(this.endpoint.address.taskID),
    );
    this.client = new Side(this, accepted);
    this.server = new Side(this, closedStream);
    this.client.other = this.server;
    this.server.other = this.client;
  }

  start(): void {
    this.began_ms = this.host.clock.monotonic();
    this.host.watchDeadline(this);
    this.connectToNext();
  }

  /** Times out a pending connect or close. False if nothing is pending any more. */
  expire(now_ms: number): boolean {
    if (this.state === 'waiting') this.host.retryInTurn(this);
    else if (now_ms >= this.deadline_ms) {
      if (this.state === 'dialing') this.handleConnectFailure('ETIMEDOUT');
      else if (this.state === 'leaving') this.close();
    }
    return this.state !== 'open' && this.state !== 'closed';
  }

  isStream(now_ms: number): boolean {
    return this.#detector?.isStream(now_ms) ?? false;
  }

  endpointRemoved(): void {
    if (this.state === 'open') this.#detector = new StreamDetector(this.host.clock.monotonic());
    if (this.state === 'open' && !this.host.selector.keepsHttpUntouched) this.httpClose = new HttpConnectionClose();
    if (this.state !== 'dialing') return;
    this.releaseEndpoint();
    this.connectToNext();
  }

  /**
   * A client that waits for a response, or has closed its side and waits for the rest of one, is not idle. Otherwise the connection to the server is
   * closed at once, and the client gets a FIN, as from a server that closes an idle connection.
   */
  closeIfIdle(now_ms: number): void {
    if (this.state !== 'open' || this.isAwaitingResponse || this.client.readEnded) return;
    const idle_ms = this.host.idle_ms * (this.isHttp ? httpIdleFactor : 1);
    if (this.client.isBlocked || this.server.isBlocked || now_ms - this.lastActivity_ms < idle_ms) return;
    this.releaseEndpoint();
    if (this.client.writeFinished) {
      this.close();
      return;
    }
    this.state = 'leaving';
    this.deadline_ms = now_ms + closeTimeout_ms;
    this.host.watchDeadline(this);
    this.client.stream.end();
  }

  /** Resets both sides, so that neither mistakes a truncated stream for a complete one. */
  reset(): void {
    this.client.stream.reset();
    this.server.stream.reset();
    this.close();
  }

  private connectToNext(): void {
    const now = this.host.clock.monotonic();
    const mayTry = this.tried.size < attempts_max && now - this.began_ms < connectTotal_ms;
    const target = mayTry
      ? this.host.selector.select(now, this.tried, () => this.client.stream.remoteAddress())
      : undefined;
    if (target === undefined) {
      this.waitOrReset(now);
      return;
    }
    this.tried.add(target);
    this.endpoint = target;
    this.deadline_ms = now + connectTimeout_ms;
    const host = target.address.host();
    if (host === undefined) {
      this.handleConnectFailure('EHOSTUNREACH');
      return;
    }
    this.server.stream = TcpStream.connect(host, target.address.port, (code) => {
      if (code === undefined) this.startProxying();
      else this.handleConnectFailure(code);
    });
    target.attach(this);
  }

  /** No endpoint has taken the connection. */
  private waitOrReset(now_ms: number): void {
    this.waitingSince_ms ??= now_ms;
    if (now_ms - this.waitingSince_ms < hold_ms_max && this.host.selector.traffic.demandTask()) this.state = 'waiting';
    else this.reset();
  }

  retry(): void {
    if (this.state !== 'waiting') return;
    this.state = 'dialing';
    this.began_ms = this.host.clock.monotonic();
    this.tried.clear();
    this.connectToNext();
  }

  private handleConnectFailure(code: string): void {
    const target = this.endpoint;
    this.releaseEndpoint();
    // A task that was started for this client may not listen yet.
    if (target !== undefined && !localErrors.has(code) && this.waitingSince_ms === undefined) {
      this.host.selector.traffic.countConnection(target.address.taskID, { hasFailed: true });
      this.host.unreachable(target, code);
    }
    this.connectToNext();
  }

  private startProxying(): void {
    this.state = 'open';
    this.lastActivity_ms = this.host.clock.monotonic();
    this.host.metrics.accepted(this.lastActivity_ms - this.began_ms);
    this.host.selector.traffic.countConnection(this.endpoint!.address.taskID);
    this.client.start();
    this.server.start();
  }

  private releaseEndpoint(): void {
    this.server.stream.close();
    this.endpoint?.detach(this);
    this.endpoint = undefined;
  }

  private close(): void {
    if (this.state === 'closed') return;
    this.state = 'closed';
    this.client.stream.close();
    this.releaseEndpoint();
    this.host.closed(this);
  }

  /** A side sent bytes; returns what to send to the other. Undefined if they are dropped: we have already sent the client our FIN. */
  forward(side: Side, bytes: Uint8Array): Uint8Array | undefined {
    if (this.state !== 'open') return undefined;
    this.lastActivity_ms = this.host.clock.monotonic();
    this.isAwaitingResponse = side === this.client;
    const client_bytes = side === this.client ? bytes.length : 0;
    this.#detector?.record(client_bytes, bytes.length - client_bytes, this.lastActivity_ms);
    if (side === this.server) this.isHttp ??= isHttpResponse(bytes);
    if (side === this.server) this.requests.fromTask(bytes, this.lastActivity_ms);
    else this.requests.fromClient(bytes, this.lastActivity_ms);
    if (this.httpClose === undefined) return bytes;
    if (this.isAwaitingResponse) return this.httpClose.fromClient(bytes);
    this.httpClose.fromServer(bytes);
    return bytes;
  }

  /** A side has reset the connection, or is lost. */
  failed(side: Side): void {
    if (side === this.server) this.requests.endedByTask();
    this.reset();
  }

  /** A side has sent its FIN. */
  readEnded(side: Side): void {
    const { other } = side;
    if (side === this.server) this.requests.endedByTask();
    // If this was the last open direction, closing sends the FIN to the other side, too.
    const isLast = side.writeFinished && !other.isBlocked;
    if (this.state === 'open' && !isLast) other.stream.end();
    else this.close();
  }

  /** Everything was sent to a side, including our FIN. */
  writeFinished(): void {
    if (this.state === 'open' && this.client.writeFinished && this.server.writeFinished) this.close();
  }
}

/** One end of a connection. */
class Side implements TcpStreamEvents {
  other!: Side;
  /** Its FIN was received. */
  readEnded = false;
  /** Our FIN to it was sent, and so was everything before. */
  writeFinished = false;
  /** It has not accepted all of the last write; meanwhile the other side is not read. */
  isBlocked = false;

  constructor(
    private readonly connection: ProxiedConnection,
    public stream: TcpStream,
  ) {}

  start(): void {
    this.stream.events = this;
    this.stream.resume();
  }

  data(bytes: Uint8Array): void {
    const passed = this.connection.forward(this, bytes);
    if (passed === undefined || this.other.stream.write(passed)) return;
    this.other.isBlocked = true;
    this.stream.pause();
  }

  drained(): void {
    if (!this.isBlocked) return;
    this.isBlocked = false;
    if (!this.other.readEnded) this.other.stream.resume();
  }

  ended(): void {
    this.readEnded = true;
    this.connection.readEnded(this);
  }

  finished(): void {
    this.writeFinished = true;
    this.connection.writeFinished();
  }

  failed(): void {
    this.connection.failed(this);
  }
}
