import { once } from 'node:events';
import { createServer, type Server, type Socket } from 'node:net';
import type { ProcessStatus } from './control-messages.js';
import type { ListeningHandle } from './handover.js';

/** The kernel lowers it to net.core.somaxconn. */
const backlog = 4096;

/** Without an address Node listens at all, of IPv6 too where the machine has it. */
const placeOf = (address: string, port: number) => ({ port, backlog, ...(address !== '' && { host: address }) });

export interface PublicListeners {
  servers: Server[];
  failedPorts: ProcessStatus['failedPorts'];
}

/** Listens at the ports, with the `inherited` sockets where there is one; the others of these are closed. */
export async function listenAtPorts(
  { address, ports }: { address: string; ports: readonly number[] },
  inherited: readonly ListeningHandle[],
  accept: (socket: Socket, port: number) => void,
): Promise<PublicListeners> {
  const unused = new Set(inherited);
  const listeners: PublicListeners = { servers: [], failedPorts: [] };
  for (const port of ports) {
    const options = {
      pauseOnConnect: true,
      allowHalfOpen: true,
      noDelay: true,
      keepAlive: true,
      keepAliveInitialDelay: 30_000,
    };
    const server = createServer(options, (socket) => accept(socket, port));
    const handle = inherited.find((one) => portOf(one) === port);
    if (handle === undefined) server.listen(placeOf(address, port));
    else server.listen(handle, backlog);
    unused.delete(handle!);
    const code = await failureOf(server);
    server.on('error', () => {}); // of accept(2), without descriptors: the client is turned away
    if (code === undefined) listeners.servers.push(server);
    else listeners.failedPorts.push({ port, code });
  }
  for (const handle of unused) handle.close();
  return listeners;
}

/** The system's error code if this process cannot listen at the port. */
export async function listeningFailure(address: string, port: number): Promise<string | undefined> {
  const server = createServer().listen(placeOf(address, port));
  const code = await failureOf(server);
  server.close();
  return code;
}

function failureOf(server: Server): Promise<string | undefined> {
  return once(server, 'listening').then(
    () => undefined,
    (error: NodeJS.ErrnoException) => error.code ?? error.message,
  );
}

function portOf(handle: ListeningHandle): number | undefined {
  const name: { port?: number } = {};
  (handle as { getsockname?: (out: object) => number }).getsockname?.(name);
  return name.port;
}
