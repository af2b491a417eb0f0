import { once } from 'node:events';
import { createServer, isIPv6, type Server } from 'node:net';
import { getSystemErrorName } from 'node:util';
import type { LibuvHandles, Request, TcpHandle } from './libuv-handles.js';
import {
  backlog,
  bothFamilies,
  keepAlive_s,
  noEvents,
  type TcpListener,
  type TcpStream,
  type TcpStreamEvents,
  type TcpTransport,
} from './tcp-transport.js';

const endOfFile = -4095; // libuv's UV_EOF

/** Fits a small request or response; a stream that fills it gets a large one. Idle connections have two, so it must be small. */
const smallBuffer = 8 * 1024;
const largeBuffer = 64 * 1024;
/** Buffers kept for later connections: at most 8 MB. */
const spareSmall = 512;
const spareLarge = 64;

/** TCP streams directly on Node's TCP handles. */
export class LibuvTransport implements TcpTransport {
  private readonly small: Uint8Array[] = [];
  private readonly large: Uint8Array[] = [];
  /** The request of a write that completed at once, for reuse by the next one. */
  private spareWrite: Request | undefined;

  constructor(readonly node: LibuvHandles) {}

  async listen(host: string, port: number, accepted: (wire: TcpStream) => void): Promise<TcpListener> {
    const server = await startListening(createServer(), host, port);
    // Node's server binds, listens and reports errors; only its creation of a socket for each connection is bypassed.
    const handle = (server as unknown as { _handle: TcpHandle })._handle;
    // On Linux accepted sockets inherit both options, which saves five system calls per connection.
    handle.setNoDelay(true);
    handle.setKeepAlive(true, keepAlive_s);
    handle.onconnection = (status, connection) => {
      // A failed accept (out of descriptors, or closed by the client) affects only that connection.
      if (status !== 0 || connection === undefined) return;
      accepted(new LibuvStream(this, connection));
    };
    return { close: () => new Promise((resolve) => server.close(() => resolve())) };
  }

  connect(host: string, port: number, done: (code: string | undefined) => void): TcpStream {
    const handle = this.node.newHandle();
    const wire = new LibuvStream(this, handle);
    const request = this.node.newConnect();
    const finish = (status: number) => {
      if (wire.closed) return;
      if (status !== 0) return done(getSystemErrorName(status));
      handle.setNoDelay(true);
      handle.setKeepAlive(true, keepAlive_s);
      done(undefined);
    };
    request.oncomplete = finish;
    const status = isIPv6(host) ? handle.connect6(request, host, port) : handle.connect(request, host, port);
    if (status !== 0) setImmediate(finish, status);
    return wire;
  }

  writeRequest(): Request {
    const request = this.spareWrite ?? this.node.newWrite();
    this.spareWrite = undefined;
    return request;
  }

  unusedWrite(request: Request): void {
    this.spareWrite = request;
  }

  takeBuffer(size: 'small' | 'large'): Uint8Array {
    if (size === 'small') return this.small.pop() ?? Buffer.allocUnsafeSlow(smallBuffer);
    return this.large.pop() ?? Buffer.allocUnsafeSlow(largeBuffer);
  }

  giveBuffer(buffer: Uint8Array): void {
    if (buffer.length === smallBuffer) {
      if (this.small.length < spareSmall) this.small.push(buffer);
    } else if (this.large.length < spareLarge) this.large.push(buffer);
  }
}

/** Binds and listens. IPv6 addresses accept IPv6 alone, so that 0.0.0.0 and :: can both be bound. */
export async function startListening(server: Server, host: string, port: number): Promise<Server> {
  const at = host === bothFamilies ? {} : { host, ipv6Only: true };
  server.on('error', () => {}); // a failed accept affects only that connection
  await once(server.listen({ ...at, port, backlog, exclusive: true }), 'listening');
  return server;
}

class LibuvStream implements TcpStream {
  events: TcpStreamEvents = noEvents;
  closed = false;
  private buffer: Uint8Array | undefined;
  private ending = false;
  private isFinPending = false;

  constructor(
    private readonly transport: LibuvTransport,
    private readonly handle: TcpHandle,
  ) {
    handle.onread = () => this.onRead();
  }

  resume(): void {
    if (this.closed) return;
    if (this.buffer === undefined) {
      this.buffer = this.transport.takeBuffer('small');
      this.handle.useUserBuffer(this.buffer);
    }
    const status = this.handle.readStart();
    if (status !== 0) this.failLater(status);
  }

  pause(): void {
    if (!this.closed) this.handle.readStop();
  }

  write(bytes: Uint8Array): boolean {
    if (this.closed) return true;
    const request = this.transport.writeRequest();
    request.oncomplete = (status) => {
      request.bytes = undefined;
      if (this.closed) return;
      if (status !== 0) this.events.failed(getSystemErrorName(status));
      else this.events.drained();
    };
    const status = this.handle.writeBuffer(request, bytes);
    if (status !== 0) {
      this.failLater(status);
      return false;
    }
    if (this.transport.node.lastWriteWaits()) {
      request.bytes = bytes;
      return false;
    }
    this.transport.unusedWrite(request);
    return true;
  }

  end(): void {
    if (this.closed || this.ending) return;
    this.ending = true;
    const request = this.transport.node.newShutdown();
    request.oncomplete = (status) => {
      this.isFinPending = false;
      if (this.closed) return;
      if (status !== 0) this.events.failed(getSystemErrorName(status));
      else this.events.finished();
    };
    const status = this.handle.shutdown(request);
    this.isFinPending = status === 0;
    if (status !== 0) this.failLater(status);
  }

  close(): void {
    if (!this.release()) return;
    this.handle.close();
  }

  reset(): void {
    if (!this.release()) return;
    // libuv refuses to reset these, and Node never closes a handle after that.
    if (this.isFinPending || this.handle.fd < 0) this.handle.close();
    else this.handle.reset(() => {});
  }

  remoteAddress(): string {
    const peer: { address?: string } = {};
    return !this.closed && this.handle.getpeername(peer) === 0 ? (peer.address ?? '') : '';
  }

  /** Data was read into `buffer`. Returns the buffer for further reads if it changes. */
  private onRead(): Uint8Array | undefined {
    const count = this.transport.node.lastRead();
    const buffer = this.buffer;
    if (this.closed || count === 0 || buffer === undefined) return undefined;
    if (count < 0) {
      this.handle.readStop();
      if (count !== endOfFile) this.events.failed(getSystemErrorName(count));
      else if (this.wasReset()) this.events.failed('ECONNRESET');
      else this.events.ended();
      return undefined;
    }
    this.events.data(count === buffer.length ? buffer : buffer.subarray(0, count));
    if (this.closed || count < smallBuffer || buffer.length !== smallBuffer) return undefined;
    this.buffer = this.transport.takeBuffer('large'); // the small one may still be being written, so it is not reused
    return this.buffer;
  }

  /**
   * When data and RST arrive together, libuv reports an end of file (`uv__stream_io`, after a partial read). But a connection that was reset has no
   * peer address any more, unlike one that only the other side has closed. Once both sides have closed, the two cases look the same.
   */
  private wasReset(): boolean {
    return !this.ending && this.handle.getpeername({}) !== 0;
  }

  /** Reports the failure asynchronously, so that the connection is never closed during a call of its user. */
  private failLater(status: number): void {
    setImmediate(() => {
      if (!this.closed) this.events.failed(getSystemErrorName(status));
    });
  }

  private release(): boolean {
    if (this.closed) return false;
    this.closed = true;
    this.events = noEvents;
    if (this.buffer !== undefined) this.transport.giveBuffer(this.buffer);
    this.buffer = undefined;
    return true;
  }
}
