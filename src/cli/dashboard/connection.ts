import type { Duplex } from 'node:stream';
import type { Client } from '../base/client/client.js';

/** A manager that does not accept a connection for so long is taken for lost, and the next one is tried. */
const connect_ms_max = 3_000;

export interface ManagerConnection {
  stream: Duplex;
  /** The headers that requests on it need, such as the one with an access token. */
  authorization: Readonly<Record<string, string>>;
}

/** Connects to the first daemon that responds, beginning with the one that did last. */
export class ManagerConnections {
  #last = 0;

  constructor(private readonly clients: readonly Client[]) {}

  /** Throws the error of the daemon that was tried first when none accepts. */
  async connect(): Promise<ManagerConnection> {
    let failure: unknown;
    const first = this.#last;
    for (let offset = 0; offset < this.clients.length; offset++) {
      const at = (first + offset) % this.clients.length;
      const client = this.clients[at]!;
      try {
        const stream = await client.connect(connect_ms_max);
        this.#last = at;
        return { stream, authorization: client.authorization ?? {} };
      } catch (error) {
        failure ??= error;
      }
    }
    throw failure;
  }
}
