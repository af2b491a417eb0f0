import type { Duplex } from 'node:stream';
import { ShoalError } from '../../model/errors.js';
import type { RequestContext } from './request-context.js';

/** Accepts a request's upgrade, and returns its connection, which may be half-closed. Throws `invalid-argument` if it asks for no upgrade to `protocol`. */
export function switchProtocols({ request, response, upgrade }: RequestContext, protocol: string): Duplex {
  if (upgrade === undefined || request.headers.upgrade?.toLowerCase() !== protocol) {
    throw new ShoalError(
      'invalid-argument',
      `this endpoint needs the headers "Connection: Upgrade" and "Upgrade: ${protocol}"; a proxy must pass them on`,
    );
  }
  const { socket, head } = upgrade;
  if (socket.destroyed || socket.readableEnded) throw new ShoalError('unavailable', 'the client has gone');
  response.writeHead(101, { Connection: 'Upgrade', Upgrade: protocol }).flushHeaders();
  socket.allowHalfOpen = true;
  if (head.length > 0) socket.unshift(head);
  return socket;
}
