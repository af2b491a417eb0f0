import type { ExternalServer } from '../configuration.js';
import { headerIn } from '../header-lists.js';
import type { CallListener, TaskCall, TaskRequest } from './call.js';
import { Http1Connection, type Http1Pool, type TaskDialer } from './http1-connection.js';
import { Http2Connection } from './http2-connection.js';

export const kept_ms = 30_000;
/** Servers close idle connections, some after two seconds. A request that cannot be sent again must not meet that. */
const surelyOpen_ms = 900;
/** As many as a browser opens to one server. */
const privateIdle_max = 6;

/** Over TLS only gRPC gets HTTP/2, which it cannot do without. */
export function usesHttp2(protocol: string, { upgrade, headers }: TaskRequest): boolean {
  if (protocol === 'http' || upgrade !== '') return false;
  return protocol === 'h2c' || /^application\/grpc(?:$|[+;])/i.test(headerIn(headers, 'content-type') ?? '');
}

interface PooledEndpoint extends TaskDialer {
  readonly server?: ExternalServer | undefined;
  readonly isRemoved: boolean;
  readonly heardAt_ms: number;
}

/** Keep-alive connections to one endpoint: for all clients, or for only one if it is private. */
export class ConnectionPool implements Http1Pool {
  /** The most recently used is last. */
  #idle: Http1Connection[] = [];
  #sessions: Http2Connection[] = [];
  #isClosed = false;

  constructor(
    readonly endpoint: PooledEndpoint,
    readonly isPrivate = false,
  ) {}

  call(protocol: string, request: TaskRequest, listener: CallListener, now_ms: number): TaskCall {
    const { limits, server } = this.endpoint;
    const connect_ms = Math.max(request.connect_ms ?? 0, limits.connect_ms);
    const tlsName =
      protocol === 'https' ? server?.ServerName || server?.Host || request.authority.replace(/:\d*$/, '') : undefined;
    if (usesHttp2(protocol, request)) return this.#session(tlsName, connect_ms).start(request, listener);
    const last = this.#idle.at(-1);
    // A new connection cannot replace a private one: it is not authenticated.
    const takesAnyAge = request.isRepeatable || this.isPrivate;
    const fits = last && last.tlsName === tlsName && (takesAnyAge || now_ms - last.idleSince_ms < surelyOpen_ms);
    if (last && !fits) last.abort(); // or each such request would add a connection
    return (fits ? this.#idle.pop()! : new Http1Connection(this, tlsName, connect_ms)).start(request, listener);
  }

  keep(connection: Http1Connection): void {
    connection.idleSince_ms = this.endpoint.clock.monotonic();
    if (this.#isClosed || this.endpoint.isRemoved) connection.abort();
    else this.#idle.push(connection);
    if (this.isPrivate && this.#idle.length > privateIdle_max) this.#idle[0]!.abort();
  }

  forget(connection: Http1Connection): void {
    const at = this.#idle.lastIndexOf(connection);
    if (at >= 0) this.#idle.splice(at, 1);
  }

  /** Closes the connections that have been idle for long; without `now_ms` all that are idle. */
  closeIdle(now_ms = Number.POSITIVE_INFINITY): void {
    const isOld = ({ idleSince_ms }: Http1Connection) => now_ms - idleSince_ms > kept_ms;
    if (this.#idle[0] && isOld(this.#idle[0])) {
      const old = this.#idle.filter(isOld);
      this.#idle = this.#idle.slice(old.length);
      for (const connection of old) connection.abort();
    }
    if (this.#sessions.length === 0 || now_ms - this.endpoint.heardAt_ms <= kept_ms) return;
    for (const { session, calls } of this.#sessions) if (calls === 0) session.destroy();
    this.#sessions = this.#sessions.filter(({ isOpen }) => isOpen);
  }

  /** Requests in progress go on, and their connections close afterwards. */
  close(): void {
    this.#isClosed = true;
    for (const { session } of this.#sessions.splice(0)) session.close();
    this.closeIdle();
  }

  #session(tlsName: string | undefined, connect_ms: number): Http2Connection {
    const found = this.#sessions.find((one) => one.isOpen && one.hasRoom && one.tlsName === tlsName);
    if (found) return found;
    // Under a wildcard host, each new name would add a connection.
    this.#sessions.find(({ isOpen, calls }) => isOpen && calls === 0)?.session.destroy();
    const added = new Http2Connection(this.endpoint, tlsName, connect_ms);
    this.#sessions = [...this.#sessions.filter(({ isOpen }) => isOpen), added];
    return added;
  }
}
