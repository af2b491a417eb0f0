import { linkSync } from 'node:fs';
import { connect, createServer, type Socket } from 'node:net';
import { dirname } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Logger } from 'winston';
import { isListenedOn, listenUnix, removeStaleSocket } from '../../api/http/listen.js';
import { restartWindow_ms } from '../../model/node/restart-window.js';
import { makeDirectory } from '../state/make-directory.js';
import { isSameFile } from './engine-path.js';

// A container that mounts a socket has its inode, and an inode serves only as long as the process that made it. Where systemd does not hold the API
// socket, a keeper does: a small process that stays while daemons come and go, and relays each connection to the current one.

/** Where the keeper listens. The API socket is a hard link to it, so that a keeper can start beside a daemon that has the API socket itself. */
export const keeperPath = (apiSocket: string) => `${apiSocket}.keeper`;
/** Where a daemon listens that has a keeper. */
export const relayedPath = (apiSocket: string) => `${apiSocket}.daemon`;

const connectInterval_ms = 50;

/** Makes the API socket the keeper's. Throws `failed-precondition` when another process listens there. */
export async function linkToKeeper(apiSocket: string): Promise<void> {
  if (isSameFile(apiSocket, keeperPath(apiSocket))) return;
  await removeStaleSocket(apiSocket);
  try {
    linkSync(keeperPath(apiSocket), apiSocket);
  } catch (error) {
    if (!isSameFile(apiSocket, keeperPath(apiSocket))) throw error; // else keeper and daemon have started at once
  }
}

/** Starts a keeper. A connection waits for a daemon for `wait_ms`. The result stops it. Throws when the socket cannot be made, or has a keeper. */
export async function keepSocket(apiSocket: string, log: Logger, wait_ms = restartWindow_ms): Promise<() => void> {
  const clients = new Set<Socket>();
  const server = createServer({ allowHalfOpen: true, pauseOnConnect: true }, (client) => {
    clients.add(client);
    client.on('error', () => {}); // 'close' follows
    client.once('close', () => clients.delete(client));
    void relay(client, apiSocket, wait_ms);
  });
  const stop = () => {
    server.close();
    for (const client of clients) client.destroy();
  };
  makeDirectory(dirname(apiSocket));
  await listenUnix(server, { path: keeperPath(apiSocket) }, log);
  server.on('error', (error) => log.warn('could not accept a connection', { reason: error.message }));
  try {
    if (await isListenedOn(apiSocket))
      log.info('a daemon has the socket; it is kept from its next start', { apiSocket });
    else await linkToKeeper(apiSocket);
  } catch (error) {
    stop();
    throw error;
  }
  return stop;
}

async function relay(client: Socket, apiSocket: string, wait_ms: number): Promise<void> {
  const end_ms = performance.now() + wait_ms;
  while (!client.destroyed) {
    const daemon = await tryConnect(relayedPath(apiSocket));
    if (daemon !== undefined) return join(client, daemon);
    if (performance.now() >= end_ms) return refuse(client, apiSocket, wait_ms);
    await sleep(connectInterval_ms);
  }
}

function tryConnect(path: string): Promise<Socket | undefined> {
  return new Promise((resolve) => {
    const socket = connect({ path, allowHalfOpen: true }, () => resolve(socket));
    socket.on('error', () => resolve(undefined));
  });
}

/** Each direction ends by itself: `docker exec -i` closes its input and reads on. */
function join(client: Socket, daemon: Socket): void {
  if (client.destroyed) return void daemon.destroy();
  client.once('close', () => daemon.destroySoon());
  daemon.once('close', () => client.destroySoon());
  client.pipe(daemon).pipe(client);
}

function refuse(client: Socket, apiSocket: string, wait_ms: number): void {
  const message = `No Shoal daemon has served unix://${apiSocket} for ${wait_ms / 1000} s. Is the daemon running?`;
  const body = `${JSON.stringify({ message, code: 'unavailable' })}\n`;
  const headers = ['Content-Type: application/json', `Content-Length: ${Buffer.byteLength(body)}`, 'Connection: close'];
  client.resume().end(`HTTP/1.1 503 Service Unavailable\r\n${headers.join('\r\n')}\r\n\r\n${body}`);
}
