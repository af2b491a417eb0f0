import { once } from 'node:events';
import { chmodSync, chownSync, lstatSync, readdirSync, rmdirSync, unlinkSync } from 'node:fs';
import type http from 'node:http';
import net from 'node:net';
import type { Logger } from 'winston';
import { ShoalError } from '../../model/errors.js';

export const socketPath_bytes_max = 107;

/** PEM. With `ca` only clients are served that show a certificate from it, with `needsToken` those that have an access token. */
export interface ApiTLS {
  ca?: string;
  needsToken?: boolean;
  /** '' until `onRenewal` calls back. */
  cert: string;
  key: string;
  /** Calls back with each certificate that replaces the one before. */
  onRenewal?(call: (renewed: { cert: string; key: string }) => void): void;
}

/** A unix socket, of this group: where this process may not give it to the group it stays its owner's, unless it must have it. */
export interface UnixAddress {
  path: string;
  mode?: number;
  group?: number;
  mustHaveGroup?: boolean;
  /** The socket at that path, if another process has made it and keeps it. */
  descriptor?: number;
}

/** Where the API listens: a unix socket, or TCP (port 0: any free one). */
export type ApiAddress = UnixAddress | { host: string; port: number; tls?: ApiTLS };

/** Resolves with the address and the actual port. */
export async function listenTCP(server: http.Server, address: { host: string; port: number }): Promise<ApiAddress> {
  await once(server.listen(address.port, address.host), 'listening');
  const { address: host, port } = server.address() as net.AddressInfo;
  return { host, port };
}

/**
 * A socket that nobody answers on any more is replaced. Throws `failed-precondition` when somebody does or something else has that
 * name, `forbidden` when it must have a group it may not be given.
 */
export async function listenUnix(server: net.Server, address: UnixAddress, log: Logger): Promise<ApiAddress> {
  const { path, descriptor } = address;
  if (descriptor === undefined) await bind(server, path);
  else await once(server.listen({ fd: descriptor }), 'listening');
  setSocketAccess(address, log);
  return address;
}

async function bind(server: net.Server, path: string): Promise<void> {
  // Beyond that the kernel would take the first part of the path alone.
  if (Buffer.byteLength(path) > socketPath_bytes_max) {
    throw new ShoalError(
      'invalid-argument',
      `${path}: the path of a unix socket has at most ${socketPath_bytes_max} bytes`,
    );
  }
  await removeStaleSocket(path);
  const before = process.umask(0o177); // nobody else may connect between the bind and the chmod
  try {
    await once(server.listen(path), 'listening');
  } finally {
    process.umask(before);
  }
}

/** Gives an existing socket the group and mode of the address. Throws as `listenUnix` does. */
export function setSocketAccess(address: UnixAddress, log: Logger): void {
  setSocketGroup(address, log);
  chmodSync(address.path, address.mode ?? 0o660);
}

function setSocketGroup({ path, group = process.getegid?.(), mustHaveGroup = false }: UnixAddress, log: Logger): void {
  if (group === undefined) return;
  try {
    chownSync(path, process.geteuid?.() ?? 0, group);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EPERM') throw error;
    if (mustHaveGroup) {
      throw new ShoalError('forbidden', `${path}: this user may not change the socket's group to ${group}`, {
        cause: error,
      });
    }
    log.warn('could not change the group of the API socket; only its owner can use it', { path, group });
  }
}

/** Makes room for a socket. Throws as `listenUnix` does. */
export async function removeStaleSocket(path: string): Promise<void> {
  const existing = lstatSync(path, { throwIfNoEntry: false });
  if (existing === undefined) return;
  // The engine makes a folder of a path that a container mounts and that is missing.
  if (existing.isDirectory() && readdirSync(path).length === 0) return rmdirSync(path);
  if (!existing.isSocket()) {
    throw new ShoalError('failed-precondition', `${path}: exists and is not a socket; choose another path`);
  }
  const error = await connectionError(path);
  if (error === undefined) {
    throw new ShoalError('failed-precondition', `${path}: another daemon is listening on this socket`);
  }
  if (error.code === 'ENOENT') return; // its daemon has just ended
  if (error.code !== 'ECONNREFUSED') {
    throw new ShoalError(
      'failed-precondition',
      `${path}: exists, and cannot be checked for a daemon that uses it: ${error.message}`,
      {
        cause: error,
      },
    );
  }
  unlinkSync(path);
}

/** Whether a process accepts connections at the path. */
export async function isListenedOn(path: string): Promise<boolean> {
  return lstatSync(path, { throwIfNoEntry: false }) !== undefined && (await connectionError(path)) === undefined;
}

/** Why no process accepts connections at a socket; undefined when one does. */
function connectionError(path: string): Promise<NodeJS.ErrnoException | undefined> {
  return new Promise((resolve) => {
    const socket = net.connect(path);
    socket.once('connect', () => {
      socket.destroy();
      resolve(undefined);
    });
    socket.once('error', resolve);
  });
}
