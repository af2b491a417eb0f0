import { createHash } from 'node:crypto';
import { connect, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import type { Clock } from '../../../../model/async/clock.js';
import { joinHostPort } from '../../../../model/network/host-port.js';
import type { ExternalServer } from '../configuration.js';
import type { ProxyLimits } from '../limits.js';
import { ConnectionPool } from './connection-pool.js';
import { tlsOptionsFor } from './tls-options.js';

/** After a failed connect a task gets no requests for this long, as long as there are others. */
const avoided_ms = 3000;
/** Node gives up on each address of a name after this time. Its default is too short for a distant server. */
const perAddress_ms = 1000;

/** One port of one task or external server, and the connections to it. Its requests may outlast its time in rotation. */
export class TaskEndpoint {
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
  readonly sharedPool: ConnectionPool = new ConnectionPool(this);
  readonly privatePools = new Set<ConnectionPool>();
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

  avoid(now_ms: number): void {
    this.avoidedUntil_ms = now_ms + avoided_ms;
  }

  /** As `ConnectionPool.closeIdle`. */
  closeIdle(now_ms?: number): void {
    this.sharedPool.closeIdle(now_ms);
    for (const pool of this.privatePools) pool.closeIdle(now_ms);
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
}
