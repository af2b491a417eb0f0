import { type ClientHttp2Session, type ClientHttp2Stream, connect } from 'node:http2';
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { text } from 'node:stream/consumers';
import type { Clock } from '../../../model/async/clock.js';
import { joinedNames } from '../../../model/text.js';
import { type ListeningPorts, RelayLink, relaySessionOptions, resetSocket, spliceConnection } from './relay-link.js';

/** The client's end of a forward to one task. */
export class RelayClient {
  /** Known after the first `describeClosed`. */
  taskName = '';
  readonly closed: Promise<void>;
  readonly #link: RelayLink;
  readonly #session: ClientHttp2Session;

  constructor(connection: Duplex, clock: Clock) {
    this.#link = new RelayLink(connection, connection, clock);
    this.#session = connect('http://task', { ...relaySessionOptions, createConnection: () => this.#link });
    this.#link.carry(this.#session);
    this.closed = new Promise((resolve) => this.#link.once('close', resolve));
  }

  /** Says which of `ports` are closed, and which others listen. Undefined if all listen. */
  async describeClosed(ports: readonly number[]): Promise<string | undefined> {
    const { TaskName, Ports: listening }: ListeningPorts = JSON.parse(
      await readText(await this.#request({ ':path': '/ports' })),
    );
    this.taskName = TaskName;
    const closed = ports.filter((port) => !listening.includes(port)).map(String);
    if (closed.length === 0) return undefined;
    const others = listening.length === 0 ? 'no TCP port' : joinedNames(listening.map(String), 'and');
    return `${this.taskName} does not listen on port ${joinedNames(closed, 'or')}; it listens on ${others}`;
  }

  /** Connects a local socket to the task's port. Throws why that failed, and has not read from the socket then. */
  async forward(socket: Socket, port: number): Promise<void> {
    const stream = await this.#request({ ':method': 'CONNECT', ':authority': `task:${port}` }).catch(async (error) => {
      const closed = await this.describeClosed([port]).catch(() => undefined);
      throw new Error(closed ?? `cannot connect to port ${port} of ${this.taskName}: ${error.message}`);
    });
    if (socket.destroyed) stream.destroy(new Error('the local client has gone'));
    else if (stream.destroyed) resetSocket(socket);
    else spliceConnection(socket, stream);
  }

  close(): void {
    this.#link.destroy();
  }

  #request(headers: Record<string, string>): Promise<ClientHttp2Stream> {
    return new Promise((resolve, reject) => {
      const stream = this.#session.request(headers);
      const lost = () => reject(new Error('the connection was lost'));
      stream.on('error', lost).on('close', lost);
      stream.on('response', (response) => {
        stream.off('close', lost);
        if (response[':status'] === 200) resolve(stream);
        else readText(stream.end()).then((reason) => reject(new Error(reason)), lost);
      });
    });
  }
}

const readText = (stream: ClientHttp2Stream): Promise<string> =>
  text(stream).catch((cause) => Promise.reject(new Error('the connection was lost', { cause })));
