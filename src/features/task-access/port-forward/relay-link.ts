import type { Http2Session, Http2Stream } from 'node:http2';
import type { Socket } from 'node:net';
import { Duplex, type Readable, type Writable } from 'node:stream';
import type { Clock } from '../../../model/async/clock.js';

// What the client and the relay do alike. They speak HTTP/2 to each other, with a CONNECT stream for each TCP connection.

export const forwardProtocol = 'shoal-port-forward';

/** The relay's response to GET /ports. */
export interface ListeningPorts {
  TaskName: string;
  Ports: number[];
}

export const forwardedConnections_max = 1_000;
/** What a connection whose reader has stalled keeps in memory. */
const streamWindow_bytes = 256 * 1024;
/** What is in transit for all connections. */
const sessionWindow_bytes = 2 * 1024 * 1024;
/** Also keeps NAT routers and load balancers from dropping an idle forward. */
const pingInterval_ms = 10_000;
/** Counted, not timed: a process that was stalled does not blame its peer. */
const silentIntervals_max = 6;

export const relaySessionOptions = {
  settings: { initialWindowSize: streamWindow_bytes, enablePush: false },
  maxSessionMemory: 512, // megabytes; the windows are the real limit
};

/**
 * The byte stream below an HTTP/2 session. It closes when the peer has been silent for a minute.
 *
 * Writes complete at once. Node.js does not read a session while a write is pending, so two ends that both send would block each other.
 * The session's window bounds what is queued.
 */
export class RelayLink extends Duplex {
  #session: Http2Session | undefined;
  #silentIntervals = 0;
  #cancelTimer = () => {};

  constructor(
    private readonly input: Readable,
    private readonly output: Writable,
    private readonly clock: Clock,
  ) {
    super();
    input.on('data', (chunk: Buffer) => {
      this.#silentIntervals = 0;
      if (!this.push(chunk)) input.pause();
    });
    const close = () => this.destroy();
    input.on('end', close).on('close', close).on('error', close).resume();
    output.on('error', close);
    this.#keepAlive();
  }

  /** From now on, the session and the link end together. */
  carry(session: Http2Session): void {
    this.#session = session;
    session.once('remoteSettings', () => session.destroyed || session.setLocalWindowSize(sessionWindow_bytes));
    for (const event of ['error', 'goaway', 'close']) session.on(event, () => this.destroy());
  }

  #keepAlive(): void {
    this.#cancelTimer = this.clock.after(pingInterval_ms, () => {
      if (++this.#silentIntervals > silentIntervals_max) return void this.destroy();
      if (this.#session?.destroyed === false) this.#session.ping(() => {});
      this.#keepAlive();
    });
  }

  override _read(): void {
    this.input.resume();
  }

  override _writev(pieces: { chunk: Buffer }[], done: () => void): void {
    this.output.write(Buffer.concat(pieces.map(({ chunk }) => chunk)));
    done();
  }

  override _destroy(_error: Error | null, done: () => void): void {
    this.#cancelTimer();
    this.#session?.destroy(new Error('the connection was lost'));
    this.input.destroy();
    this.output.destroy();
    done();
  }
}

/** A reset tells the peer that its data is incomplete, which an orderly close would not. */
export function resetSocket(socket: Socket): void {
  // libuv cannot reset a socket while it shuts it down.
  if (socket.destroyed || (socket.writableEnded && !socket.writableFinished)) socket.destroy();
  else socket.resetAndDestroy();
}

/** Passes bytes, half-closes and resets both ways. The socket must allow half-open connections. */
export function spliceConnection(socket: Socket, stream: Http2Stream): void {
  let hasEnded = false;
  socket.on('error', (error) => stream.destroy(error));
  socket.pipe(stream);
  stream.pipe(socket, { end: false });
  stream.on('end', () => {
    hasEnded = !stream.rstCode; // a stream that was reset emits it too
    if (hasEnded) socket.end();
  });
  stream.on('close', () => {
    if (!hasEnded || !socket.readableEnded) resetSocket(socket);
  });
}
