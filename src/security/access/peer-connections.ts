import type { TLSSocket } from 'node:tls';
import type { Clock } from '../../model/async/clock.js';
import { ShoalError } from '../../model/errors.js';
import { verifyPeerChain } from '../certificates/peer-chain.js';
import type { Credentials } from '../credentials.js';
import { type Identity, identityFrom, type Subject } from '../identity.js';
import type { RateLimitedLog } from './rate-limited-log.js';

/** A connection after its TLS handshake. */
export interface PeerConnection {
  socket: TLSSocket;
  identity?: Identity; // undefined for anonymous callers
  isShortLived: boolean; // closed after a short time: anonymous callers, removed nodes, and nodes that must renew their certificate
  expires_ms: number; // of its certificate
  managerCalls: Set<object>; // open calls of methods for managers only
}

export interface PeerConnectionsOptions {
  credentials: Credentials;
  clock: Clock;
  warnings: RateLimitedLog;
  /** Maximum number of connections without a client certificate. */
  anonymous_max: number;
}

/** The lifetime of a connection without a valid client certificate. */
const anonymousTimeout_ms = 30_000;
/** A worker needs only a few. Limits the damage if its key is stolen. */
const connectionsPerWorker_max = 32;

/** Identifies a connection; available from sockets and from gRPC calls. */
export interface SocketAddresses {
  localAddress?: string;
  localPort?: number;
  remoteAddress?: string;
  remotePort?: number;
}

export function connectionKey(addresses: SocketAddresses): string {
  return `${addresses.localAddress} ${addresses.localPort} ${addresses.remoteAddress} ${addresses.remotePort}`;
}

/** Identifies the peers of the cluster port's connections, and closes connections that are no longer authorized. */
export class PeerConnections {
  readonly #options: PeerConnectionsOptions;
  readonly #open = new Map<string, PeerConnection>();
  readonly #workerConnections = new Map<string, number>();
  #shortLivedCount = 0;

  constructor(options: PeerConnectionsOptions) {
    this.#options = options;
  }

  /** The connection of a call; undefined if it was closed. */
  of(addresses: SocketAddresses): PeerConnection | undefined {
    return this.#open.get(connectionKey(addresses));
  }

  /** Registers a connection. Throws `unauthorized` if it must be closed. */
  accept(socket: TLSSocket): PeerConnection {
    const connection = this.#identify(socket);
    this.#track(connection);
    return connection;
  }

  #identify(socket: TLSSocket): PeerConnection {
    if (socket.alpnProtocol !== 'h2') throw new ShoalError('unauthorized', 'it does not speak HTTP/2');
    const certificate = socket.getPeerCertificate();
    if (certificate?.raw === undefined) {
      this.#checkCapacity();
      return { socket, isShortLived: true, expires_ms: Number.POSITIVE_INFINITY, managerCalls: new Set() };
    }
    const { credentials, clock } = this.#options;
    const { validity, isOutside } = verifyPeerChain(socket, credentials.keyPair.rootPEM, clock.now());
    const identity: Identity = {
      ...identityFrom(certificate.subject as Subject, certificate.subjectaltname),
      ...(isOutside && { outsideValidity: validity }),
    };
    if (identity.clusterID !== credentials.identity.clusterID) {
      throw new ShoalError('unauthorized', 'its certificate belongs to another cluster');
    }
    const isBrief = isOutside || credentials.authorizer.removalReason(identity) !== undefined;
    if (isBrief) this.#checkCapacity();
    if (identity.role === 'worker' && (this.#workerConnections.get(identity.nodeID) ?? 0) >= connectionsPerWorker_max) {
      throw new ShoalError(
        'unauthorized',
        `node ${identity.nodeID} has ${connectionsPerWorker_max} connections already`,
      );
    }
    return { socket, identity, isShortLived: isBrief, expires_ms: validity.to_ms, managerCalls: new Set() };
  }

  #checkCapacity(): void {
    if (this.#shortLivedCount < this.#options.anonymous_max) return;
    throw new ShoalError('unauthorized', 'too many connections without a valid certificate');
  }

  #track(connection: PeerConnection): void {
    const { socket, identity, isShortLived: isBrief } = connection;
    const key = connectionKey(socket);
    this.#open.set(key, connection);
    const worker = identity?.role === 'worker' ? identity.nodeID : undefined;
    if (worker !== undefined) this.#count(worker, 1);
    let cancel = () => {};
    if (isBrief) {
      this.#shortLivedCount += 1;
      cancel = this.#options.clock.after(anonymousTimeout_ms, () => socket.destroy());
    }
    socket.once('close', () => {
      cancel();
      if (isBrief) this.#shortLivedCount -= 1;
      if (worker !== undefined) this.#count(worker, -1);
      if (this.#open.get(key) === connection) this.#open.delete(key);
    });
  }

  #count(worker: string, change: number): void {
    const count = (this.#workerConnections.get(worker) ?? 0) + change;
    if (count > 0) this.#workerConnections.set(worker, count);
    else this.#workerConnections.delete(worker);
  }

  /** Whether the connection's certificate has expired since it was opened. The node may already have a new one. */
  hasExpired({ expires_ms }: PeerConnection): boolean {
    return !(this.#options.clock.now() < expires_ms);
  }

  /**
   * Closes connections of removed nodes and of expired certificates, and those on which a demoted manager has calls in progress that only
   * managers may make.
   */
  closeUnauthorized(): void {
    const { authorizer } = this.#options.credentials;
    for (const connection of this.#open.values()) {
      const { socket, identity, isShortLived: isBrief, managerCalls } = connection;
      if (identity === undefined || isBrief) continue;
      const refusal =
        (this.hasExpired(connection) ? 'its certificate has expired' : undefined) ??
        authorizer.removalReason(identity) ??
        (managerCalls.size > 0 ? authorizer.demotionReason(identity) : undefined);
      if (refusal === undefined) continue;
      const details = { node: identity.nodeID, from: socket.remoteAddress, reason: refusal };
      this.#options.warnings.warn('connection closed: its node is no longer authorized', details);
      socket.destroy();
    }
  }
}
