import type { EventEmitter } from 'node:events';
import type { Socket } from 'node:net';

/** Limits on what clients can use. */
export interface ApiLimits {
  /** How long request headers may take to arrive. */
  headers_ms: number;
  headers_bytes: number;
  /** How long a JSON body may take to arrive, and its size. What passes through to the engine is not bounded. */
  body_ms: number;
  body_bytes: number;
  /** How long an idle connection is kept open. */
  idle_ms: number;
  connections: number;
  /** Connections among them that have not sent a request yet. */
  idleConnections: number;
  /** Concurrent requests, including streams. */
  requests: number;
  /** Concurrent requests on one connection, from a client that does not wait for responses. */
  pipelined: number;
  /** How long a listing of volumes waits for the nodes' engines to measure them. */
  volumeUsage_ms: number;
}

export const defaultApiLimits: ApiLimits = {
  headers_ms: 10_000,
  headers_bytes: 128 * 1024, // X-Registry-Config of a client that is logged in to many registries
  body_ms: 30_000, // the largest body still fits at 140 KB/s
  body_bytes: 4 * 1024 * 1024, // the largest config is 1000 KB, a third more in base64
  idle_ms: 75_000,
  connections: 4096,
  idleConnections: 1024,
  requests: 1024,
  pipelined: 32,
  volumeUsage_ms: 10_000,
};

/** Limits concurrent requests: more are rejected before they use memory. */
export class ConcurrencyLimit {
  private count = 0;

  constructor(private readonly max: number) {}

  /** False at the limit. Otherwise the request counts until `lifetime` closes. */
  tryAcquire(lifetime: EventEmitter): boolean {
    if (this.count >= this.max) return false;
    this.count += 1;
    lifetime.once('close', () => {
      this.count -= 1;
    });
    return true;
  }
}

/**
 * Requests that a client sends on one connection without waiting for answers. No client of this API does; one that sends thousands in one
 * packet would have them all answered before anybody else's turn comes.
 */
export class PipelineLimit {
  private readonly pending = new WeakMap<Socket, number>();

  constructor(private readonly max: number) {}

  /** Whether the request may be answered; else its connection is cut. It counts until `until` closes. */
  tryAcquire(socket: Socket, lifetime: EventEmitter): boolean {
    if (socket.destroyed) return false; // of what came in the same packet
    const count = (this.pending.get(socket) ?? 0) + 1;
    if (count > this.max) {
      socket.destroy();
      return false;
    }
    this.pending.set(socket, count);
    lifetime.once('close', () => this.pending.set(socket, (this.pending.get(socket) ?? 1) - 1));
    return true;
  }
}

/**
 * Connections that have not asked for anything yet. Above the limit the one that has been silent longest goes, so that a client which
 * opens thousands and says nothing leaves room for one that comes to ask.
 */
export class IdleConnectionLimit {
  private readonly idle = new Map<unknown, Socket>();

  constructor(private readonly max: number) {}

  add(socket: Socket): void {
    const key = connectionKey(socket);
    this.idle.set(key, socket);
    socket.once('close', () => {
      if (this.idle.get(key) === socket) this.idle.delete(key);
    });
    if (this.idle.size <= this.max) return;
    const [oldest] = this.idle.values();
    oldest?.destroy();
  }

  /** The connection has sent a request, so it no longer counts. */
  remove(socket: Socket): void {
    this.idle.delete(connectionKey(socket));
  }
}

/** The same of a TLS connection as of the TCP connection below it. A unix socket has no address: it is itself. */
function connectionKey(socket: Socket): unknown {
  return socket.remotePort === undefined ? socket : `${socket.remoteAddress} ${socket.remotePort}`;
}
