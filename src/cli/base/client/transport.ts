import type { Agent, ClientRequest, ClientRequestArgs, IncomingMessage } from 'node:http';
import { connect, isIP } from 'node:net';
import type { Duplex } from 'node:stream';
import type { ClientTLS } from './client-tls.js';
import type { HostAddress } from './host-address.js';
import type { RemoteProgram, SSHDialer } from './ssh/ssh-dialer.js';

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
  close(): void;
}

/** To a unix socket or a TCP port; `tls` applies to the latter only. */
export function socketTransport(
  address: Exclude<HostAddress, { ssh: unknown }>,
  tls: ClientTLS | undefined,
): ClientTransport {
  const isSecure = tls !== undefined && 'host' in address;
  let agent: Agent | undefined;
  return {
    request(options, onResponse) {
      const http = isSecure ? process.getBuiltinModule('node:https') : process.getBuiltinModule('node:http');
      agent ??= new http.Agent({ keepAlive: true, ...(isSecure && tls) });
      return http.request({ ...address, agent, ...options }, onResponse);
    },
    connect(timeout_ms = 0) {
      const options = 'socketPath' in address ? { path: address.socketPath } : address;
      const socket = isSecure
        ? process
            .getBuiltinModule('node:tls')
            .connect({ ...options, ...(isIP(address.host) === 0 && { servername: address.host }), ...tls })
        : connect(options);
      return new Promise((resolve, reject) => {
        socket.setTimeout(timeout_ms, () => socket.destroy(new Error('the connection timed out')));
        socket.once('error', reject);
        socket.once(isSecure ? 'secureConnect' : 'connect', () => resolve(socket.setTimeout(0).off('error', reject)));
      });
    },
    close: () => agent?.destroy(),
  };
}

export function sshTransport(url: string, program: RemoteProgram): ClientTransport {
  let loading: Promise<SSHDialer> | undefined;
  let dialer: SSHDialer | undefined;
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
        // In place of those for sockets.
        keepSocketAlive: (stream: { setTimeout(idle_ms: number): unknown }) => Boolean(stream.setTimeout(0)),
        reuseSocket() {},
      });
      return http.request({ agent, ...options }, onResponse);
    },
    connect: () => dial(),
    close: () => dialer?.close(),
  };
}
