import { connect, createServer } from 'node:net';
import type { Logger } from 'winston';
import { messageOf, ShoalError } from '../../model/errors.js';
import { type HostPort, joinHostPort, splitHostPort, unmappedIPv4 } from './node-addresses.js';

const connectTimeout_ms = 5_000;
const portInUseAdvice =
  "Another program has that port, such as Docker's own Swarm mode: choose another with --listen-addr";

/** Throws `invalid-argument` if this machine cannot listen on the address. Call it before anything irreversible. */
export function checkPortFree({ host, port }: HostPort): Promise<void> {
  return new Promise((resolve, reject) => {
    const server = createServer();
    server.once('error', (error: NodeJS.ErrnoException) => {
      const advice = error.code === 'EADDRINUSE' ? `. ${portInUseAdvice}` : '';
      const message = `cannot listen on ${joinHostPort({ host, port })}: ${messageOf(error)}${advice}`;
      reject(new ShoalError('invalid-argument', message, { cause: error }));
    });
    server.listen({ host, port, exclusive: true }, () => server.close(() => resolve()));
  });
}

/** Connects to `host:port` once and resolves with the local address of that connection. Throws `unavailable`. */
export function localAddressTowards({ host, port }: HostPort): Promise<string> {
  return new Promise((resolve, reject) => {
    const socket = connect({ host, port });
    const fail = (error: unknown) => {
      socket.destroy();
      const where = joinHostPort({ host, port });
      reject(new ShoalError('unavailable', `${where} cannot be reached: ${messageOf(error)}`, { cause: error }));
    };
    socket.setTimeout(connectTimeout_ms, () => fail(new Error('no answer')));
    socket.once('error', fail);
    socket.once('connect', () => {
      const own = unmappedIPv4(socket.localAddress ?? '');
      socket.destroy();
      resolve(own);
    });
  });
}

/** Whether something on this machine can listen on the address. */
export function isLocalAddress(host: string): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once('error', (error: NodeJS.ErrnoException) => resolve(error.code !== 'EADDRNOTAVAIL'));
    server.listen({ host, port: 0, exclusive: true }, () => server.close(() => resolve(true)));
  });
}

/** Warns of an advertised address (host:port) that is not this machine's: that is found out by others only, and late. */
export async function checkAdvertisedAddress(address: string, log: Logger): Promise<void> {
  const { host } = splitHostPort(address, 0, '');
  if (await isLocalAddress(host)) return;
  log.warn(
    'the advertised address does not belong to this machine: published ports cannot bind to it. Restart the daemon with another --advertise-addr',
    { advertised: host },
  );
}
