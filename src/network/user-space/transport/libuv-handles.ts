/** Node's internal TCP handle, on which lib/net.js is built: the part that LibuvStream uses. */
export interface TcpHandle {
  /** Negative without a descriptor. */
  readonly fd: number;
  onread: (this: TcpHandle) => Uint8Array | undefined;
  onconnection: (status: number, handle: TcpHandle | undefined) => void;
  readStart(): number;
  readStop(): number;
  useUserBuffer(buffer: Uint8Array): void;
  writeBuffer(request: Request, bytes: Uint8Array): number;
  shutdown(request: Request): number;
  connect(request: Request, address: string, port: number): number;
  connect6(request: Request, address: string, port: number): number;
  setNoDelay(on: boolean): number;
  setKeepAlive(on: boolean, delay_s: number): number;
  getpeername(out: object): number;
  reset(done: () => void): number;
  close(done?: () => void): void;
}

/** An asynchronous operation, with its callback. */
export interface Request {
  oncomplete: (this: Request, status: number) => void;
  /** Keeps the bytes from being collected until the kernel has accepted them. */
  bytes?: Uint8Array;
}

export interface LibuvHandles {
  newHandle(): TcpHandle;
  newConnect(): Request;
  newWrite(): Request;
  newShutdown(): Request;
  /** Result of the last read, inside `onread`: bytes, or a negative error number. */
  lastRead(): number;
  /** Whether part of the last `writeBuffer` is still to be written. */
  lastWriteWaits(): boolean;
}

const methods = [
  'readStart',
  'readStop',
  'useUserBuffer',
  'writeBuffer',
  'shutdown',
  'connect',
  'connect6',
  'setNoDelay',
  'setKeepAlive',
  'getpeername',
  'reset',
  'close',
];

/**
 * The handles that `net` is built on; undefined if this version of Node does not expose them, or has changed them. They save at least 60 µs of CPU
 * time per connection compared with `net.Socket`.
 */
export function libuvHandles(): LibuvHandles | undefined {
  try {
    const { binding } = process as unknown as { binding?: (name: string) => Record<string, unknown> };
    if (binding === undefined) return undefined;
    const tcp = binding('tcp_wrap') as {
      TCP: new (type: number) => TcpHandle;
      TCPConnectWrap: new () => Request;
      constants: { SOCKET: number };
    };
    const stream = binding('stream_wrap') as {
      WriteWrap: new () => Request;
      ShutdownWrap: new () => Request;
      streamBaseState: Int32Array;
      kReadBytesOrError: number;
      kLastWriteWasAsync: number;
    };
    const known =
      methods.every((name) => typeof Reflect.get(tcp.TCP.prototype as object, name) === 'function') &&
      [tcp.TCPConnectWrap, stream.WriteWrap, stream.ShutdownWrap].every((one) => typeof one === 'function') &&
      [tcp.constants.SOCKET, stream.kReadBytesOrError, stream.kLastWriteWasAsync].every(Number.isInteger) &&
      ArrayBuffer.isView(stream.streamBaseState);
    if (!known) return undefined;
    const { streamBaseState, kReadBytesOrError, kLastWriteWasAsync } = stream;
    return {
      newHandle: () => new tcp.TCP(tcp.constants.SOCKET),
      newConnect: () => new tcp.TCPConnectWrap(),
      newWrite: () => new stream.WriteWrap(),
      newShutdown: () => new stream.ShutdownWrap(),
      lastRead: () => streamBaseState[kReadBytesOrError]!,
      lastWriteWaits: () => streamBaseState[kLastWriteWasAsync] !== 0,
    };
  } catch {
    return undefined;
  }
}
