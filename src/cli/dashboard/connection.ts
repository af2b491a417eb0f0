import net from 'node:net';
import tls from 'node:tls';
import type { ClientTLS } from '../base/client/client-tls.js';

/** Where a daemon serves its API. */
export type DaemonAddress = { socketPath: string } | { host: string; port: number };

/** A manager that does not accept a connection for so long is taken for lost, and the next one is tried. */
const connect_ms_max = 3_000;

/** Connects to the first daemon that responds, beginning with the one that did last. */
export class ManagerConnections {
  #addresses: readonly DaemonAddress[];
  #last = 0;

  /** `authorization`: headers for daemons over TLS, such as the one with an access token. */
  constructor(
    addresses: readonly DaemonAddress[],
    private readonly clientTLS: ClientTLS | undefined,
    private readonly authorization: Readonly<Record<string, string>> = {},
  ) {
    this.#addresses = addresses;
  }

  /** Adds addresses to those that are tried; known ones are ignored. */
  add(addresses: readonly DaemonAddress[]): void {
    const known = new Set(this.#addresses.map((address) => JSON.stringify(address)));
    this.#addresses = [...this.#addresses, ...addresses.filter((address) => !known.has(JSON.stringify(address)))];
  }

  /** Throws the error of the address that was tried first when none accepts. */
  async connect(): Promise<net.Socket> {
    let failure: unknown;
    const first = this.#last;
    for (let offset = 0; offset < this.#addresses.length; offset++) {
      const at = (first + offset) % this.#addresses.length;
      try {
        const socket = await this.#open(this.#addresses[at]!);
        this.#last = at;
        return socket;
      } catch (error) {
        failure ??= error;
      }
    }
    throw failure;
  }

  /** The headers that requests on a connection need; the token is never sent in plain text. */
  authorizationOn(connection: net.Socket): Readonly<Record<string, string>> {
    return connection instanceof tls.TLSSocket ? this.authorization : {};
  }

  #open(address: DaemonAddress): Promise<net.Socket> {
    const isSecure = this.clientTLS !== undefined && 'host' in address;
    const socket = isSecure
      ? tls.connect({
          ...address,
          ...(net.isIP(address.host) === 0 && { servername: address.host }),
          ...this.clientTLS,
        })
      : net.connect('socketPath' in address ? { path: address.socketPath } : address);
    return new Promise((resolve, reject) => {
      socket.setTimeout(connect_ms_max, () => socket.destroy(new Error('the connection timed out')));
      socket.once('error', reject);
      socket.once(isSecure ? 'secureConnect' : 'connect', () => {
        socket.setTimeout(0).off('error', reject);
        resolve(socket);
      });
    });
  }
}
