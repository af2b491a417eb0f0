import type { ServerHttp2Session } from 'node:http2';
import type { Socket } from 'node:net';
import type { ProxyLimits } from '../limits.js';
import { PrivatePools } from '../tasks/private-pools.js';
import type { ProxyShare } from './shares.js';

export interface OpenRequest {
  /** The client has the whole answer, or has gone. */
  close(): void;
  /** The configuration has changed. */
  reconsider(): void;
  /** Twice a second. */
  check(now_ms: number): void;
}

/** A client's connection, from before its handshake, and its time limits. */
export class ClientConnection {
  readonly requests: OpenRequest[] = [];
  readonly privatePools: PrivatePools = new PrivatePools(this);
  session: ServerHttp2Session | undefined;
  isTrusted = false;
  /** A request was refused whose end is not certain, so what follows it is not served. */
  isSpoiled = false;
  private hasServed = false;

  /** `socket` is replaced by the one with TLS. */
  constructor(
    public socket: Socket,
    readonly address: string,
    readonly isSecure: boolean,
    readonly share: ProxyShare,
    private idleSince_ms: number,
  ) {}

  remove(request: OpenRequest, now_ms: number): void {
    const last = this.requests.pop()!;
    if (last !== request) this.requests[this.requests.indexOf(request)] = last;
    this.hasServed = true;
    this.idleSince_ms = now_ms;
  }

  /** HTTP/2: the client opens no more streams here, and those that are open go on. */
  goAway(): void {
    if (this.session && !this.session.closed && !this.session.destroyed) this.session.close();
  }

  check(now_ms: number, limits: ProxyLimits, retiredAt_ms: number | undefined): void {
    const isDue = retiredAt_ms !== undefined && now_ms - retiredAt_ms >= limits.retiredIdle_ms;
    if (isDue) this.goAway();
    if (this.requests.length > 0) {
      for (const request of [...this.requests]) request.check(now_ms);
      return;
    }
    const idle_ms = now_ms - this.idleSince_ms;
    const limit_ms = this.hasServed ? limits.idle_ms : limits.firstHead_ms;
    if (idle_ms >= limit_ms + limits.retiredIdle_ms || (idle_ms >= limit_ms && !this.session)) this.socket.destroy();
    else if (idle_ms >= limit_ms) this.goAway();
    else if (isDue && idle_ms >= limits.retiredIdle_ms && this.hasServed) {
      if (!this.session) this.socket.destroySoon();
      else if (idle_ms >= 2 * limits.retiredIdle_ms) this.session.destroy();
    }
  }
}
