import { once } from 'node:events';
import { createServer, type IncomingHttpHeaders, type ServerHttp2Stream } from 'node:http2';
import { connect, type Socket } from 'node:net';
import { messageOf } from '../../../model/errors.js';
import type { SocketTable } from '../../../worker/readiness/port-probe.js';
import { type ListeningPorts, type RelayLink, relaySessionOptions, spliceConnection } from './relay-link.js';

export interface RelayScope {
  taskName: string;
  /** The only ports that the client may connect to: those that the forward's event names. */
  ports: readonly number[];
  readSockets(): Promise<SocketTable>;
}

/** Serves a forward's client: `CONNECT task:PORT` opens a connection in this network namespace, and GET lists the listening ports. */
export function serveRelay(link: RelayLink, scope: RelayScope): void {
  // Aborted connections are no attack here. By default, a burst of 1,000 ends the session.
  const options = { ...relaySessionOptions, streamResetBurst: 1e6, streamResetRate: 1e6 };
  const server = createServer(options);
  server.on('session', (session) => link.carry(session));
  server.on('stream', (stream: ServerHttp2Stream, headers) => {
    stream.on('error', () => {}); // `close` follows
    serveStream(stream, headers, scope).catch((error) => respond(stream, 502, messageOf(error)));
  });
  // The engine drops what is written before the manager has attached.
  link.once('readable', () => link.destroyed || server.emit('connection', link));
}

async function serveStream(stream: ServerHttp2Stream, headers: IncomingHttpHeaders, scope: RelayScope): Promise<void> {
  if (headers[':method'] !== 'CONNECT') {
    const listening = new Set((await scope.readSockets()).map(({ port }) => port));
    const body: ListeningPorts = { TaskName: scope.taskName, Ports: [...listening].sort((a, b) => a - b) };
    return respond(stream, 200, JSON.stringify(body));
  }
  const port = scope.ports.find((one) => headers[':authority'] === `task:${one}`);
  if (port === undefined) return respond(stream, 403, `this forward is only for the ports ${scope.ports.join(', ')}`);
  const socket = await connectTo('127.0.0.1', port).catch(async (error) => {
    const other = (await scope.readSockets()).find((one) => one.port === port);
    if (other === undefined) throw error;
    return connectTo(other.address.replace(/[[\]]/g, ''), port);
  });
  if (stream.closed || stream.destroyed) return void socket.destroy();
  stream.respond({ ':status': 200 });
  spliceConnection(socket, stream);
}

async function connectTo(host: string, port: number): Promise<Socket> {
  const socket = connect({ host, port, allowHalfOpen: true, noDelay: true });
  await once(socket, 'connect');
  return socket;
}

function respond(stream: ServerHttp2Stream, status: number, body: string): void {
  if (stream.closed || stream.destroyed) return;
  stream.respond({ ':status': status });
  stream.resume().end(body);
}
