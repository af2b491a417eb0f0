import { once } from 'node:events';
import { connect } from 'node:http2';
import { Duplex } from 'node:stream';
import { json } from 'node:stream/consumers';
import { apiStream, type DaemonCalls, window_bytes } from '../protocol.js';
import { StreamSocket } from '../stream-socket.js';

/** The program's end of protocol.ts. */
export class DaemonConnection {
  readonly #session = connect('http://daemon', {
    // @ts-expect-error The types omit that Node.js takes a pair of its own streams.
    createConnection: () => Duplex.from({ readable: process.stdin, writable: process.stdout }),
    settings: { initialWindowSize: window_bytes },
  }).on('error', () => process.exit(1));

  async call<Name extends keyof DaemonCalls>(
    name: Name,
    ...args: Parameters<DaemonCalls[Name]>
  ): Promise<Awaited<ReturnType<DaemonCalls[Name]>>> {
    const stream = this.#open(name).end(JSON.stringify(args));
    const { result, error } = (await json(stream)) as {
      result: Awaited<ReturnType<DaemonCalls[Name]>>;
      error?: string;
    };
    if (error !== undefined) throw new Error(error);
    return result;
  }

  async connectToAPI(): Promise<StreamSocket> {
    const stream = this.#open(apiStream);
    await once(stream, 'response');
    return new StreamSocket(stream);
  }

  #open(name: string) {
    return this.#session.request({ ':method': 'POST', ':path': `/${name}` });
  }
}
