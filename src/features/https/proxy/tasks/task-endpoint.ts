import { createHash } from 'node:crypto';
import { connect, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import type { Clock } from '../../../../model/async/clock.js';
import { joinHostPort } from '../../../../model/network/host-port.js';
import type { ExternalServer } from '../configuration.js';
import { headerIn } from '../header-lists.js';
import type { ProxyLimits } from '../limits.js';
import type { CallListener, TaskCall, TaskRequest } from './call.js';
import { Http1Connection, type Http1Pool } from './http1-connection.js';
import { Http2Connection } from './http2-connection.js';
import { tlsOptionsFor } from './tls-options.js';

/** After a failed connect a task gets no requests for this long, as long as there are others. */
const avoided_ms = 3000;
const kept_ms = 30_000;
/** Servers close idle connections, some after two seconds. A request that cannot be sent again must not meet that. */
const surelyOpen_ms = 900;
/** Node gives up on each address of a name after this time. Its default is too short for a distant server. */
const perAddress_ms = 1000;

/** Over TLS only gRPC gets HTTP/2, which it cannot do without. */
export function usesHttp2(protocol: string, { upgrade, headers }: TaskRequest): boolean {
  if (protocol === 'http' || upgrade !== '') return false;
  return protocol === 'h2c' || /^application\/grpc(?:$|[+;])/i.test(headerIn(headers, 'content-type') ?? '');
}

/** One port of one task or external server, and the connections to it. Its requests may outlast its time in rotation. */
export class TaskEndpoint implements Http1Pool {
  /** Requests in progress. */
  open = 0;
  requests = 0;
  failed = 0;
  isRemoved = false;
  removedAt_ms = 0;
  avoidedUntil_ms = 0;
  /** When it last began an answer, or took a probe. */
  heardAt_ms = 0;
  probedAt_ms = Number.NEGATIVE_INFINITY;
  /** When the last probe began that got no answer. */
  silentAt_ms = Number.NEGATIVE_INFINITY;
  /** When it first refused a connection after its last response. */
  refusingSince_ms: number | undefined;
  /** Of an external server: the error code of the last connection, if that could not be established. */
  connectError: string | undefined;
  /** The value of sticky cookies: the same on every node, and it tells nothing of the cluster. */
  readonly cookie: string;
  /** The most recently used is last. */
  private idle: Http1Connection[] = [];
  private sessions: Http2Connection[] = [];
  private isProbing = false;

  constructor(
    readonly taskID: string,
    readonly host: string,
    readonly port: number,
    readonly clock: Clock,
    readonly limits: ProxyLimits,
    readonly server?: ExternalServer,
  ) {
    this.cookie = createHash('sha256').update(`sticky ${taskID}`).digest('hex').slice(0, 16);
  }

  get authority(): string {
    return joinHostPort({ host: this.server?.Host ?? this.host, port: this.port });
  }

  connect(tlsName?: string, more = {}): Socket {
    const { host, port, server, clock } = this;
    const options = { host, port, autoSelectFamilyAttemptTimeout: perAddress_ms, ...more };
    const socket =
      tlsName === undefined ? connect(options) : connectTls({ ...options, ...tlsOptionsFor(tlsName, server) });
    if (!server) return socket;
    const began_ms = clock.monotonic();
    const onClose = () => {
      // Without an error the proxy has closed it: after its time limit, or because the client has left.
      if (socket.errored) this.connectError = (socket.errored as NodeJS.ErrnoException).code ?? 'EPROTO';
      else if (clock.monotonic() - began_ms >= perAddress_ms) this.connectError = 'ETIMEDOUT';
    };
    return socket.once('close', onClose).once(tlsName === undefined ? 'connect' : 'secureConnect', () => {
      this.connectError = undefined;
      socket.off('close', onClose);
    });
  }

  call(protocol: string, request: TaskRequest, listener: CallListener, now_ms: number): TaskCall {
    const connect_ms = Math.max(request.connect_ms ?? 0, this.limits.connect_ms);
    const tlsName =
      protocol === 'https'
        ? this.server?.ServerName || this.server?.Host || request.authority.replace(/:\d*$/, '')
        : undefined;
    if (usesHttp2(protocol, request)) return this.session(tlsName, connect_ms).start(request, listener);
    const last = this.idle.at(-1);
    const fits =
      last && last.tlsName === tlsName && (request.isRepeatable || now_ms - last.idleSince_ms < surelyOpen_ms);
    if (last && !fits) last.abort(); // or each such request would add a connection
    return (fits ? this.idle.pop()! : new Http1Connection(this, tlsName, connect_ms)).start(request, listener);
  }

  keep(connection: Http1Connection): void {
    connection.idleSince_ms = this.clock.monotonic();
    if (this.isRemoved) connection.abort();
    else this.idle.push(connection);
  }

  forget(connection: Http1Connection): void {
    const at = this.idle.lastIndexOf(connection);
    if (at >= 0) this.idle.splice(at, 1);
  }

  avoid(now_ms: number): void {
    this.avoidedUntil_ms = now_ms + avoided_ms;
  }

  /** Closes the connections that have been idle for long; without `now_ms` all that are idle. */
  closeIdle(now_ms = Number.POSITIVE_INFINITY): void {
    const isOld = ({ idleSince_ms }: Http1Connection) => now_ms - idleSince_ms > kept_ms;
    if (this.idle[0] && isOld(this.idle[0])) {
      const old = this.idle.filter(isOld);
      this.idle = this.idle.slice(old.length);
      for (const connection of old) connection.abort();
    }
    if (this.sessions.length === 0 || now_ms - this.heardAt_ms <= kept_ms) return;
    for (const { session, calls } of this.sessions) if (calls === 0) session.destroy();
    this.sessions = this.sessions.filter(({ isOpen }) => isOpen);
  }

  /**
   * Tells a slow task from a dead machine, whose kept connections just stay silent: the kernel of a slow one still takes a connection, or refuses it.
   */
  probe(): void {
    if (this.isProbing) return;
    this.isProbing = true;
    const began_ms = this.clock.monotonic();
    let isEnded = false;
    this.probedAt_ms = began_ms;
    const end = (isSilent: boolean) => {
      if (isEnded) return;
      isEnded = true;
      this.isProbing = false;
      cancel();
      socket.destroy();
      if (isSilent) this.silentAt_ms = began_ms;
      else this.heardAt_ms = this.clock.monotonic();
    };
    const cancel = this.clock.after(this.limits.connect_ms, () => setImmediate(end, true));
    const socket = this.connect()
      .on('connect', () => end(false))
      .on('error', ({ code }: NodeJS.ErrnoException) => end(code === 'EHOSTUNREACH' || code === 'ENETUNREACH'));
  }

  private session(tlsName: string | undefined, connect_ms: number): Http2Connection {
    const found = this.sessions.find((one) => one.isOpen && one.hasRoom && one.tlsName === tlsName);
    if (found) return found;
    // Under a wildcard host, each new name would add a connection.
    this.sessions.find(({ isOpen, calls }) => isOpen && calls === 0)?.session.destroy();
    const added = new Http2Connection(this, tlsName, connect_ms);
    this.sessions = [...this.sessions.filter(({ isOpen }) => isOpen), added];
    return added;
  }
}
