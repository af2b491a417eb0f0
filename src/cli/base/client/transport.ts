import { once } from 'node:events';
import type { Agent, ClientRequest, ClientRequestArgs, IncomingMessage } from 'node:http';
import { connect, type Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { dialTCP, startTLS } from '../../../model/network/dial.js';
import type { ClientTLS } from './client-tls.js';
import type { HostAddress } from './host-address.js';
import type { RemoteProgram } from './ssh/ssh-dialer.js';
import type { SSHStream } from './ssh/ssh-stream.js';

export interface TransportRequest extends ClientRequestArgs {
  /** Nobody is there to answer a question of ssh. */
  isUnattended?: boolean | undefined;
}

/** How bytes get to a daemon. Modules are loaded on first use: Node's HTTP, and with TLS all of its cryptography, take longer than most commands. */
export interface ClientTransport {
  /** Sends a request on a connection that is kept for the next one. */
  request(options: TransportRequest, onResponse?: (response: IncomingMessage) => void): ClientRequest;
  /** Opens a connection that the caller owns. `timeout_ms` does not apply to ssh, which may wait for a password. */
  connect(timeout_ms?: number): Promise<Duplex>;
  noteInterrupt?(): void;
  close(): void;
}

/** As in the connections that an `Agent` opens itself. */
const keepAliveDelay_ms = 1_000;

/** To a unix socket or a TCP port; `tls` applies to the latter only. */
export function socketTransport(
  address: Exclude<HostAddress, { ssh: unknown }>,
  tls: ClientTLS | undefined,
): ClientTransport {
  const dialling = new Set<AbortController>();
  let agent: Agent | undefined;

  async function open(signal: AbortSignal): Promise<Socket> {
    if ('socketPath' in address) {
      const socket = connect({ path: address.socketPath, signal });
      return once(socket, 'connect').then(() => socket);
    }
    const socket = await dialTCP(address.host, address.port, signal);
    return tls === undefined ? socket : startTLS(socket, address.host, tls, signal);
  }

  async function dial(timeout_ms?: number): Promise<Socket> {
    const abort = new AbortController();
    const timer = timeout_ms && setTimeout(() => abort.abort(new Error('the connection timed out')), timeout_ms);
    dialling.add(abort);
    try {
      return await open(abort.signal);
    } catch (error) {
      throw abort.signal.reason ?? error;
    } finally {
      clearTimeout(timer);
      dialling.delete(abort);
    }
  }

  function createConnection(
    request: TransportRequest,
    done: (error: Error | null, stream?: Duplex) => void,
  ): undefined {
    dial(request.timeout).then((socket) => done(null, socket.setKeepAlive(true, keepAliveDelay_ms)), done);
  }

  return {
    request(options, onResponse) {
      const http = process.getBuiltinModule('node:http');
      agent ??= Object.assign(new http.Agent({ keepAlive: true }), 'host' in address && { createConnection });
      return http.request(
        { ...address, defaultPort: tls && 'host' in address ? 443 : 80, agent, ...options },
        onResponse,
      );
    },
    connect: dial,
    close() {
      for (const abort of dialling) abort.abort();
      agent?.destroy();
    },
  };
}

export interface StreamDialer {
  connect(isUnattended?: boolean): Promise<Duplex & { setTimeout(idle_ms: number): unknown; ref(): unknown }>;
  close(): void;
}

export function sshTransport(url: string, program: RemoteProgram, given?: StreamDialer): ClientTransport {
  let loading = given && Promise.resolve(given);
  let dialer: StreamDialer | undefined;
  let agent: Agent | undefined;

  async function dial(isUnattended?: boolean): Promise<Duplex> {
    loading ??= import('./ssh/ssh-dialer.js').then(({ SSHDialer }) => new SSHDialer(url, program));
    dialer = await loading;
    return dialer.connect(isUnattended);
  }

  return {
    request(options, onResponse) {
      const http = process.getBuiltinModule('node:http');
      agent ??= Object.assign(new http.Agent({ keepAlive: true }), {
        createConnection(request: TransportRequest, done: (error: Error | null, stream?: Duplex) => void): undefined {
          dial(request.isUnattended).then((stream) => done(null, stream), done);
        },
        // In place of those for sockets. An idle stream leaves the pool when it is destroyed.
        keepSocketAlive: (stream: SSHStream) => Boolean(stream.setTimeout(0).once('end', stream.destroy)),
        // The agent's own method removes the error listener that each idle period adds.
        reuseSocket: (stream: SSHStream, request: ClientRequest) =>
          http.Agent.prototype.reuseSocket.call(agent, stream.off('end', stream.destroy), request),
      });
      return http.request({ agent, ...options }, onResponse);
    },
    connect: () => dial(),
    noteInterrupt() {
      agent = undefined;
    },
    close: () => dialer?.close(),
  };
}
