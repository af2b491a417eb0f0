/** Events of a stream. None follow after `failed`, or after the stream was closed. */
export interface TcpStreamEvents {
  /** Received bytes. To forward them, pause the stream until that write has drained: the buffer is reused for the next read. */
  data(bytes: Uint8Array): void;
  /** The other end has sent its FIN. */
  ended(): void;
  /** The rest of an incomplete `write` was sent. */
  drained(): void;
  /** Everything written was sent, and our FIN after it. */
  finished(): void;
  /** The connection broke; `code` is the system's error code. The stream must still be closed. */
  failed(code: string): void;
}

/** A TCP connection without a queue: only one incomplete write may be pending. */
export interface TcpStream {
  events: TcpStreamEvents;
  /** Starts or continues reading. A new stream does not read. */
  resume(): void;
  pause(): void;
  /** True if the kernel accepted everything; otherwise nothing more may be written until `drained`. */
  write(bytes: Uint8Array): boolean;
  /** Sends FIN after what was written; reading goes on. */
  end(): void;
  /** Closes the descriptor; the kernel still sends what was written, then FIN. May be called twice. */
  close(): void;
  /**
   * Closes the descriptor and resets the connection (RST), so that the other end does not mistake the stream for complete. Between `end` and
   * `finished` it can only close.
   */
  reset(): void;
  /** The other end's address; '' if the connection has ended. */
  remoteAddress(): string;
}

export interface TcpListener {
  /** Resolves once the port is free. Accepted connections stay open. */
  close(): Promise<void>;
}

/** In place of an address to listen at: all addresses of IPv4 and, if the machine has it, of IPv6, with one socket. */
export const bothFamilies = '*';

/** Creates streams. `host` is always an address, never a name. */
export interface TcpTransport {
  /** Rejects with the system's error when the port cannot be bound. IPv6 addresses accept only IPv6. */
  listen(host: string, port: number, accepted: (wire: TcpStream) => void): Promise<TcpListener>;
  /** Calls `done` once, asynchronously: without an argument on success, else with the system's error code. Not called if the stream is closed before. */
  connect(host: string, port: number, done: (code: string | undefined) => void): TcpStream;
}

/** For streams that do not belong to a connection (yet): nothing is read from them. */
export const noEvents: TcpStreamEvents = { data() {}, ended() {}, drained() {}, finished() {}, failed() {} };

/** After this time without traffic TCP checks whether the other end still exists; otherwise a vanished peer would hold descriptors forever. */
export const keepAlive_s = 30;

/** Connections that wait to be accepted; the kernel's own limit (net.core.somaxconn) is 4096 too. */
export const backlog = 4096;

/** A placeholder where there is no stream (yet, or any more). */
export const closedStream: TcpStream = {
  events: noEvents,
  resume() {},
  pause() {},
  write: () => true,
  end() {},
  close() {},
  reset() {},
  remoteAddress: () => '',
};
