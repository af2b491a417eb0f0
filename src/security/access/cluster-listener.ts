import { once } from 'node:events';
import type { AddressInfo, Socket } from 'node:net';
import { createServer, type Server as TLSServer, type TLSSocket } from 'node:tls';
import * as grpc from '@grpc/grpc-js';
import type { Logger } from 'winston';
import type { Clock } from '../../model/async/clock.js';
import { messageOf, ShoalError } from '../../model/errors.js';
import type { Credentials } from '../credentials.js';
import type { IdentityOf, PeerAuthorizer, ServiceHost } from '../identity.js';
import { CallAuthorization } from './call-authorization.js';
import { connectionKey, PeerConnections } from './peer-connections.js';
import { type CallerRole, mayCall } from './permissions.js';
import { RateLimitedLog } from './rate-limited-log.js';

export interface ListenerOptions {
  credentials: Credentials;
  clock: Clock;
  log: Logger;
  handshakeTimeout_ms?: number;
  /** Maximum number of TLS handshakes in progress. Above it the oldest is aborted. */
  handshakes_max?: number;
  /** Maximum number of connections without a client certificate. */
  anonymous_max?: number;
}

/** Further connections wait in the system's accept queue. */
const connections_max = 4_096;

// Maximum message size and concurrent calls per connection. Messages are buffered until they are complete, so a worker, with its 32
// connections, can use at most half a gigabyte of another node's memory.
const managerLimits = { bytes: 64 * 1024 * 1024, streams: 128 }; // a Raft batch, or a full set of assignments with secrets
const workerLimits = { bytes: 4 * 1024 * 1024, streams: 4 }; // a few hundred status reports; workers use a connection per call
const anonymousLimits = { bytes: 64 * 1024, streams: 4 };

/**
 * The node's cluster port: one TLS 1.3 listener for all gRPC services. What a peer may call depends on its client certificate:
 * - of this cluster and valid: the methods for its role (permissions.ts)
 * - of this cluster and expired: only the renewal
 * - none: only the methods for joining
 *
 * All other connections are closed.
 */
export class ClusterListener implements ServiceHost {
  readonly #options: Required<ListenerOptions>;
  readonly #tls: TLSServer;
  readonly #servers: Record<CallerRole, grpc.Server>;
  readonly #injectors: Record<CallerRole, grpc.ConnectionInjector>;
  readonly #warnings: RateLimitedLog;
  readonly #connections: PeerConnections;
  readonly #authorization: CallAuthorization;
  /** All open sockets, including those before their handshake. */
  readonly #sockets = new Set<Socket>();
  readonly #handshaking = new Map<string, Socket>();
  readonly #stopWatching: () => void;

  constructor(options: ListenerOptions) {
    this.#options = { handshakeTimeout_ms: 5_000, handshakes_max: 512, anonymous_max: 128, ...options };
    const { credentials, clock, log, anonymous_max } = this.#options;
    this.#warnings = new RateLimitedLog(log, clock);
    this.#connections = new PeerConnections({ credentials, clock, warnings: this.#warnings, anonymous_max });
    this.#authorization = new CallAuthorization(this.#connections, credentials, this.#warnings, clock);
    this.#servers = {
      manager: this.#server({ ...managerLimits, pingTimeout_ms: 10_000 }),
      worker: this.#server({ ...workerLimits, pingTimeout_ms: 30_000 }), // must not end a session before three long heartbeat periods do
      anonymous: this.#server(anonymousLimits),
    };
    const injector = (caller: CallerRole) =>
      this.#servers[caller].createConnectionInjector(grpc.ServerCredentials.createInsecure());
    this.#injectors = { manager: injector('manager'), worker: injector('worker'), anonymous: injector('anonymous') };
    this.#tls = createServer({
      ...this.#tlsOptions(),
      requestCert: true,
      rejectUnauthorized: false, // anonymous callers have no certificate; invalid ones are rejected below
      ALPNProtocols: ['h2'],
      handshakeTimeout: this.#options.handshakeTimeout_ms,
    });
    this.#tls.maxConnections = connections_max;
    this.#tls.on('connection', (socket) => {
      this.#sockets.add(socket);
      const key = connectionKey(socket);
      this.#handshaking.set(key, socket);
      socket.once('close', () => {
        this.#sockets.delete(socket);
        if (this.#handshaking.get(key) === socket) this.#handshaking.delete(key);
      });
      if (this.#handshaking.size <= this.#options.handshakes_max) return;
      const [oldest] = this.#handshaking.values(); // handshakes of nodes take milliseconds, so it is none of theirs
      oldest?.destroy();
    });
    this.#tls.on('secureConnection', (socket) => {
      this.#handshaking.delete(connectionKey(socket));
      this.#accept(socket);
    });
    this.#tls.on('tlsClientError', (error, socket) => {
      const details = { from: socket.remoteAddress, reason: messageOf(error) };
      // Closed without a handshake: a port check, such as joining nodes make.
      if ((error as NodeJS.ErrnoException).code === 'ECONNRESET') log.debug('TLS handshake failed', details);
      else this.#warnings.warn('TLS handshake failed', details);
      socket.destroy();
    });
    this.#stopWatching = credentials.onSwap(() => this.#tls.setSecureContext(this.#tlsOptions()));
  }

  #server({ bytes, streams, pingTimeout_ms }: typeof anonymousLimits & { pingTimeout_ms?: number }): grpc.Server {
    return new grpc.Server({
      interceptors: [this.#authorization.intercept],
      'grpc.enable_channelz': 0, // statistics of every message, which nothing reads
      'grpc.max_receive_message_length': bytes,
      'grpc.max_send_message_length': managerLimits.bytes,
      'grpc.max_concurrent_streams': streams,
      ...(pingTimeout_ms && { 'grpc.keepalive_time_ms': 60_000, 'grpc.keepalive_timeout_ms': pingTimeout_ms }),
    });
  }

  #tlsOptions() {
    const { keyPEM: key, certificatePEM: cert, rootPEM: ca } = this.#options.credentials.keyPair;
    return { key, cert, ca, minVersion: 'TLSv1.3' as const };
  }

  /** Resolves with the port. Throws `unavailable` if the address is in use or not available. */
  async listen(host: string, port: number): Promise<number> {
    await once(this.#tls.listen({ host, port }), 'listening').catch((cause: unknown) => {
      throw new ShoalError('unavailable', `cannot listen on ${host}:${port}: ${messageOf(cause)}`, { cause });
    });
    this.#tls.on('error', (error) => this.#options.log.error('cluster port failed', { reason: messageOf(error) }));
    return (this.#tls.address() as AddressInfo).port;
  }

  addService(definition: grpc.ServiceDefinition, handlers: grpc.UntypedServiceImplementation): void {
    const { manager, worker, anonymous } = this.#servers;
    for (const server of [manager, worker]) server.addService(definition, handlers);
    const open = Object.fromEntries(Object.entries(definition).filter(([, { path }]) => mayCall('anonymous', path)));
    if (Object.keys(open).length > 0) anonymous.addService(open, handlers);
  }

  removeService(definition: grpc.ServiceDefinition): void {
    for (const server of Object.values(this.#servers)) server.removeService(definition);
  }

  get identityOf(): IdentityOf {
    return this.#authorization.identityOf;
  }

  /**
   * Peers that the authorizer rejects are neither served nor called from now on, and their open connections are closed. Returns a function
   * that restores the previous authorizer.
   */
  setAuthorizer(authorizer: PeerAuthorizer): () => void {
    const restore = this.#options.credentials.setAuthorizer(authorizer);
    this.closeUnauthorized();
    return restore;
  }

  /** See `PeerConnections.closeUnauthorized`. */
  closeUnauthorized(): void {
    this.#connections.closeUnauthorized();
  }

  /** Stops listening and closes all connections. */
  async close(): Promise<void> {
    this.#stopWatching();
    const closed = new Promise<void>((resolve) => this.#tls.close(() => resolve()));
    for (const injector of Object.values(this.#injectors)) injector.destroy();
    for (const server of Object.values(this.#servers)) server.forceShutdown();
    for (const socket of this.#sockets) socket.destroy();
    await closed;
  }

  #accept(socket: TLSSocket): void {
    socket.on('error', (error) => this.#options.log.debug('connection failed', { reason: messageOf(error) }));
    try {
      const { identity } = this.#connections.accept(socket);
      // A manager whose certificate has expired gets only a worker's limits.
      const caller = identity?.outsideValidity === undefined ? (identity?.role ?? 'anonymous') : 'worker';
      this.#injectors[caller].injectConnection(socket);
    } catch (error) {
      this.#warnings.warn('connection refused', { from: socket.remoteAddress, reason: messageOf(error) });
      socket.destroy();
    }
  }
}
