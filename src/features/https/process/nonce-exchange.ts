import { randomBytes } from 'node:crypto';
import type { Socket } from 'node:net';

// A node that forwards begins each connection by asking for a nonce, which the signature of its PROXY header then covers. So a recorded header is
// worthless on any other connection, whatever the clocks say and however addresses are translated on the way.

/** Neither HTTP, TLS nor a PROXY header. The response repeats it before the nonce. */
export const nonceRequest = Buffer.from('\0SHOAL NONCE\r\n', 'latin1');
const nonce_bytes = 16;

/** Responds to `nonceRequest`, and returns the nonce. */
export function sendNonce(socket: Socket): Buffer {
  const nonce = randomBytes(nonce_bytes);
  socket.write(Buffer.concat([nonceRequest, nonce]));
  return nonce;
}

/** Calls `done` once; without a nonce if the connection brings something else or ends. There is no time limit: a busy proxy responds late. */
export function requestNonce(socket: Socket, done: (nonce: Buffer | undefined) => void): void {
  let bytes = Buffer.alloc(0);
  const finish = (nonce?: Buffer) => {
    socket.pause().off('data', read).off('end', fail).off('close', fail);
    done(nonce);
  };
  const fail = () => finish();
  const read = (more: Buffer) => {
    bytes = Buffer.concat([bytes, more]);
    const nonce = bytes.subarray(nonceRequest.length);
    if (nonce.length < nonce_bytes) return;
    finish(nonce.length === nonce_bytes && bytes.indexOf(nonceRequest) === 0 ? nonce : undefined);
  };
  socket.on('data', read).on('end', fail).on('close', fail).write(nonceRequest);
}
