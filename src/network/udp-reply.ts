import type { RemoteInfo, Socket } from 'node:dgram';

const ignored = () => {};

/** Answers a datagram. An answer that cannot be sent is lost, as any datagram may be. */
export function replyTo(
  socket: Socket,
  { address, port }: Pick<RemoteInfo, 'address' | 'port'>,
  bytes: Uint8Array,
): void {
  try {
    socket.send(bytes, port, address, ignored);
  } catch {
    // The socket was closed while the answer was prepared, or the sender has port 0.
  }
}
