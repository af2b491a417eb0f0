import type { Socket } from 'node:net';

type Written = (error?: NodeJS.ErrnoException | null) => void;

/**
 * Node destroys a socket whose write fails, and with it what the peer sent before it closed, which the kernel still has. Here such a write never
 * completes, so nothing more is sent, and the socket is read to its end.
 *
 * `onReset` gets EPIPE if the peer had ended its side in order, or else ECONNRESET. Reading no longer tells the two apart.
 */
export function readAfterReset(socket: Socket, onReset: (code: string) => void): void {
  const { _write, _writev } = socket;
  const unlessReset =
    (done: Written): Written =>
    (error) =>
      error?.code === 'EPIPE' || error?.code === 'ECONNRESET' ? onReset(error.code) : done(error);
  socket._write = (chunk, encoding, done) => _write.call(socket, chunk, encoding, unlessReset(done));
  socket._writev = (chunks, done) => _writev!.call(socket, chunks, unlessReset(done));
}
