import { createServer, Socket } from 'node:net';
import { startListening } from './libuv-transport.js';
import {
  keepAlive_s,
  noEvents,
  type TcpListener,
  type TcpStream,
  type TcpStreamEvents,
  type TcpTransport,
} from './tcp-transport.js';

/** TCP streams based on `net.Socket`, which every version of Node has. */
export class SocketTransport implements TcpTransport {
  async listen(host: string, port: number, accepted: (wire: TcpStream) => void): Promise<TcpListener> {
    const server = createServer(
      {
        allowHalfOpen: true,
        pauseOnConnect: true,
        noDelay: true,
        keepAlive: true,
        keepAliveInitialDelay: keepAlive_s * 1000,
      },
      (socket) => accepted(new SocketStream(socket)),
    );
    await startListening(server, host, port);
    // `server.close` calls back only after all connections have ended; the port is free before.
    return {
      async close() {
        server.close();
      },
    };
  }

  connect(host: string, port: number, done: (code: string | undefined) => void): TcpStream {
    const socket = new Socket({ allowHalfOpen: true });
    const wire = new SocketStream(socket);
    const failed = (error: NodeJS.ErrnoException) => {
      if (!wire.closed) done(error.code ?? 'UNKNOWN');
    };
    socket.once('error', failed);
    socket.connect({ host, port, noDelay: true, keepAlive: true, keepAliveInitialDelay: keepAlive_s * 1000 }, () => {
      socket.off('error', failed);
      if (!wire.closed) done(undefined);
    });
    socket.pause();
    return wire;
  }
}

class SocketStream implements TcpStream {
  events: TcpStreamEvents = noEvents;
  closed = false;
  private failure = false;
  private ending = false;

  constructor(private readonly socket: Socket) {
    socket.on('data', (bytes) => this.events.data(bytes));
    socket.pause();
    socket.on('end', () => {
      // See LibuvStream.wasReset. The socket caches its address, so this works only if nobody has read it before.
      if (!this.ending && socket.remoteAddress === undefined) this.fail('ECONNRESET');
      else this.events.ended();
    });
    socket.on('error', (error: NodeJS.ErrnoException) => this.fail(error.code ?? 'UNKNOWN'));
    socket.on('close', () => this.fail('ECONNRESET')); // closed without another event before
  }

  resume(): void {
    this.socket.resume();
  }

  pause(): void {
    this.socket.pause();
  }

  write(bytes: Uint8Array): boolean {
    if (this.closed) return true;
    this.socket.write(bytes, (error) => {
      if (error === undefined || error === null) this.events.drained();
    });
    return this.socket.writableLength === 0;
  }

  end(): void {
    this.ending = true;
    this.socket.end(() => {
      if (!this.closed && !this.failure) this.events.finished();
    });
  }

  close(): void {
    if (this.release()) this.socket.destroy();
  }

  reset(): void {
    if (!this.release()) return;
    // See LibuvStream.reset. A socket that is connecting would be reset only once it has connected.
    const isFinPending = this.ending && this.socket.writableLength === 0 && !this.socket.writableFinished;
    if (this.socket.connecting || isFinPending) this.socket.destroy();
    else this.socket.resetAndDestroy();
  }

  /** The socket caches the address: after this call, a reset that arrives together with data looks like an end (see above). */
  remoteAddress(): string {
    return this.socket.remoteAddress ?? '';
  }

  private fail(code: string): void {
    if (this.failure) return;
    this.failure = true;
    this.events.failed(code);
  }

  private release(): boolean {
    if (this.closed) return false;
    this.closed = true;
    this.events = noEvents;
    return true;
  }
}
