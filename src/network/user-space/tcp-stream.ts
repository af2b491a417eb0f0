import { Socket } from 'node:net';

/** Events of a stream. None follow after `failed`, or after the stream was closed. */
export interface TcpStreamEvents {
  /** To forward the bytes, pause the stream until that write has drained: the buffer may be reused for the next read. */
  data(bytes: Uint8Array): void;
  /** The other end has sent its FIN. */
  ended(): void;
  /** The kernel has accepted everything written. */
  drained(): void;
  /** Everything written was sent, and our FIN after it. */
  finished(): void;
  /** The connection broke, or was never established; `code` is the system's error code. The stream must still be closed. */
  failed(code: string): void;
}

export const noEvents: TcpStreamEvents = { data() {}, ended() {}, drained() {}, finished() {}, failed() {} };

/** Without TCP keep-alive, a vanished peer would hold descriptors forever. */
export const tcpOptions = { allowHalfOpen: true, noDelay: true, keepAlive: true, keepAliveInitialDelay: 30_000 };

/** Idle connections hold a read buffer, so only a stream that fills the small one gets a large one. */
const [smallBuffer_bytes, largeBuffer_bytes] = [8 * 1024, 64 * 1024];

/** A socket that tells a reset from an orderly end, and that can be reset in any state. It is paused at first. */
export class TcpStream {
  events = noEvents;
  private isAddressCached = false;

  constructor(private readonly socket: Socket) {
    socket.pause();
    socket.on('data', (bytes: Buffer) => this.events.data(bytes));
    socket.on('end', () => (this.wasReset() ? this.fail('ECONNRESET') : this.events.ended()));
    socket.on('finish', () => this.events.finished());
    socket.on('error', (error: NodeJS.ErrnoException) => this.fail(error.code ?? 'UNKNOWN'));
  }

  /** Calls `done` asynchronously, with the system's error code if it fails. Not called if the stream is closed before. */
  static connect(address: string, port: number, done: (code?: string) => void): TcpStream {
    // `onread` saves an allocation for each read. Node does not offer it for accepted sockets.
    let buffer = Buffer.allocUnsafe(smallBuffer_bytes);
    const callback = (count: number) => {
      stream.events.data(buffer.subarray(0, count));
      if (count === buffer.length && count < largeBuffer_bytes) buffer = Buffer.allocUnsafe(largeBuffer_bytes);
      return true;
    };
    const options = { ...tcpOptions, onread: { buffer: () => buffer, callback } };
    const stream = new TcpStream(new Socket(options));
    stream.events = { ...noEvents, failed: done };
    stream.socket.connect({ host: address, port }, () => {
      stream.events = noEvents;
      done();
    });
    return stream;
  }

  resume(): void {
    this.socket.resume();
  }

  pause(): void {
    this.socket.pause();
  }

  /** True if the kernel accepted everything; otherwise nothing more may be written until `drained`. */
  write(bytes: Uint8Array): boolean {
    this.socket.write(bytes, this.written);
    return this.socket.writableLength === 0;
  }

  /** Sends FIN after what was written; reading goes on. */
  end(): void {
    this.socket.end();
  }

  /** Closes the descriptor; the kernel still sends what it has accepted, then FIN. May be called twice. */
  close(): void {
    this.events = noEvents;
    this.socket.destroy();
  }

  /** Closes the descriptor and resets the connection (RST), so that the other end does not mistake the stream for complete. */
  reset(): void {
    const { destroyed, connecting, writableEnded, writableLength, writableFinished } = this.socket;
    // libuv refuses a reset while a FIN is pending, and Node then leaks the descriptor. A connecting socket would be reset only once connected.
    const isFinPending = writableEnded && writableLength === 0 && !writableFinished;
    if (!destroyed && !connecting && !isFinPending) this.socket.resetAndDestroy();
    this.close();
  }

  /** The other end's address; '' if the connection has ended. */
  remoteAddress(): string {
    this.isAddressCached = true;
    return this.socket.remoteAddress ?? '';
  }

  /** The callback of a complete write can come after the next write has blocked. */
  private readonly written = (error?: Error | null) => {
    if (!error && this.socket.writableLength === 0) this.events.drained();
  };

  /**
   * When data and RST arrive together, libuv reports an end of file (`uv__stream_io`, after a partial read). But a connection that was reset has no
   * peer address any more, and refuses even an empty write. Once both sides have closed, the two cases look the same.
   */
  private wasReset(): boolean {
    if (this.socket.writableEnded) return false;
    if (!this.isAddressCached) return this.socket.remoteAddress === undefined;
    this.write(Buffer.alloc(0));
    return this.socket.errored !== null;
  }

  private fail(code: string): void {
    const { events } = this;
    this.events = noEvents;
    events.failed(code);
  }
}

/** A placeholder where there is no stream yet. */
export const closedStream = new TcpStream(new Socket().destroy());
