import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import http from 'node:http';
import type { AddressInfo } from 'node:net';
import type { Duplex } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { isFromOwnPage } from '../../model/access/own-page.js';
import { messageOf } from '../../model/errors.js';
import { withRawUpgrades } from '../../model/network/raw-upgrades.js';
import { isSameSecret } from '../../model/same-secret.js';
import type { ManagerConnections } from './connection.js';
import { messagePage } from './message-page.js';

// Forwards what a browser on this machine requests to the daemon. Whoever gets through has the rights of the API socket, or of the access token that the
// command was started with, so each request must come from a page that was opened with the key, which is random and valid once.

interface Refusal {
  status: number;
  message: string;
}

export interface LocalServer {
  port: number;
  /** Opens the dashboard; valid once. */
  url: string;
  close(): Promise<void>;
}

const startPage = '/shoal/ui/';
const sessionPath = '/shoal/session';
/** Names by which a browser reaches this machine. Another one means that a page made its own name point here (DNS rebinding). */
const localNames: ReadonlySet<string> = new Set(['localhost', '127.0.0.1', '[::1]']);
const runAgain = 'This session of the dashboard has ended. Run "shoal dashboard" for a new one.';
/** They concern one connection only. */
const connectionHeaders: ReadonlySet<string> = new Set(['connection', 'keep-alive', 'transfer-encoding', 'upgrade']);

/** Serves on 127.0.0.1. Port 0: any free one. */
export async function startLocalServer(connections: ManagerConnections, port: number): Promise<LocalServer> {
  let key = newSecret();
  let session = newSecret();
  let cookieName = '';
  const streams = new Set<Duplex>();

  function hasSession({ headers: { cookie = '' } }: http.IncomingMessage): boolean {
    const given = cookie.split('; ').find((pair) => pair.startsWith(`${cookieName}=`));
    return isSameSecret(given?.slice(cookieName.length + 1) ?? '', session);
  }

  /** Why the request is refused; undefined if it comes from a page of the dashboard. */
  function refusal(request: http.IncomingMessage): Refusal | undefined {
    const foreign = foreignNameRefusal(request) ?? foreignPageRefusal(request);
    return foreign ?? (hasSession(request) ? undefined : { status: 401, message: runAgain });
  }

  /** Links to here come from anywhere, such as a terminal or a chat: the key alone says whether they are good. */
  function open(request: http.IncomingMessage, response: http.ServerResponse, given: string): void {
    const foreign = foreignNameRefusal(request);
    if (foreign !== undefined) {
      sendMessage(response, foreign);
      return;
    }
    if (isSameSecret(given, key)) {
      key = newSecret(); // known to nobody
      response.setHeader('Set-Cookie', `${cookieName}=${session}; HttpOnly; SameSite=Strict; Path=/`);
    } else if (!hasSession(request)) {
      sendPage(response, 403, messagePage('This address was opened before, or is incomplete', 'It works once.'));
      return;
    }
    // Not a redirect: after one the browser would withhold the cookie if another site's page had the link.
    sendPage(
      response,
      200,
      `<!doctype html><meta http-equiv="refresh" content="0;url=${startPage}"><title>Shoal</title>`,
    );
  }

  async function forward(request: http.IncomingMessage, response: http.ServerResponse): Promise<void> {
    const upstream = await openRequest(connections, request);
    response.once('close', () => upstream.destroy());
    upstream.once('response', (answer) => {
      response.writeHead(answer.statusCode ?? 502, answer.statusMessage, endToEndHeaders(answer.rawHeaders));
      response.flushHeaders(); // a page waits for the headers of a stream, not for its first bytes
      answer.once('error', () => response.destroy());
      answer.pipe(response);
    });
    upstream.once('error', (error) => {
      if (response.headersSent) response.destroy();
      else sendMessage(response, unreachable(error));
    });
    request.pipe(upstream);
  }

  /** Ends what still runs, such as streams and shells. */
  function closeConnections(): void {
    server.closeAllConnections();
    for (const stream of streams) stream.destroy();
  }

  const server = http.createServer((request, response) => {
    response.on('error', () => response.destroy());
    const [path, query] = (request.url ?? '/').split('?', 2);
    if (path === '/' && request.method === 'GET') {
      open(request, response, new URLSearchParams(query).get('key') ?? '');
      return;
    }
    const error = refusal(request);
    if (error !== undefined) {
      // Somebody who opened a bookmark, or an address that another browser showed.
      if (error.status === 401 && path === startPage) {
        sendPage(
          response,
          401,
          messagePage('This browser has no session', 'The session has ended, or belongs to another browser.'),
        );
      } else sendMessage(response, error);
      return;
    }
    if (path === sessionPath && request.method === 'DELETE') {
      session = newSecret();
      response.setHeader('Set-Cookie', `${cookieName}=; Max-Age=0; HttpOnly; SameSite=Strict; Path=/`);
      response.once('finish', closeConnections);
      response.writeHead(204).end();
      return;
    }
    forward(request, response).catch((failure) => sendMessage(response, unreachable(failure)));
  });

  withRawUpgrades(server).on('upgrade', (request: http.IncomingMessage, socket: Duplex, head: Buffer) => {
    streams.add(socket);
    socket.once('close', () => streams.delete(socket)).on('error', () => socket.destroy());
    const error = refusal(request);
    if (error !== undefined) {
      endUpgrade(socket, error);
      return;
    }
    forwardUpgrade(connections, request, socket, head).catch((failure) => endUpgrade(socket, unreachable(failure)));
  });

  await once(server.listen(port, '127.0.0.1'), 'listening');
  server.on('error', () => {}); // of a single accept
  const { port: actual } = server.address() as AddressInfo;
  cookieName = `shoal-dashboard-${actual}`; // browsers send cookies to all ports of a host
  return {
    port: actual,
    url: `http://127.0.0.1:${actual}/?key=${key}`,
    close() {
      const closed = new Promise<void>((resolve) => server.close(() => resolve()));
      closeConnections();
      return closed;
    },
  };
}

const pageHeaders = {
  'Cache-Control': 'no-store',
  'Referrer-Policy': 'no-referrer', // the address has the key
  'X-Content-Type-Options': 'nosniff',
};

function newSecret(): string {
  return randomBytes(32).toString('base64url');
}

function foreignNameRefusal({ headers: { host = '' } }: http.IncomingMessage): Refusal | undefined {
  if (localNames.has(host.replace(/:\d+$/, ''))) return undefined;
  return { status: 403, message: 'Open the dashboard as http://127.0.0.1 or http://localhost.' };
}

function foreignPageRefusal(request: http.IncomingMessage): Refusal | undefined {
  if (isFromOwnPage(request, 'http')) return undefined;
  return { status: 403, message: 'This request does not come from the dashboard.' };
}

function unreachable(error: unknown): Refusal {
  return { status: 502, message: `No manager responds: ${messageOf(error)}` };
}

function sendPage(response: http.ServerResponse, status: number, page: string): void {
  response.writeHead(status, { 'Content-Type': 'text/html; charset=utf-8', ...pageHeaders });
  response.end(page);
}

function sendMessage(response: http.ServerResponse, { status, message }: Refusal): void {
  const text = `${JSON.stringify({ message })}\n`;
  response.writeHead(status, {
    'Content-Type': 'application/json',
    'Content-Length': Buffer.byteLength(text),
    ...pageHeaders,
  });
  response.end(text);
}

function endUpgrade(socket: Duplex, { status, message }: Refusal): void {
  const text = `${JSON.stringify({ message })}\n`;
  const head = `HTTP/1.1 ${status} ${http.STATUS_CODES[status]}\r\nConnection: close\r\nContent-Type: application/json\r\n`;
  socket.end(`${head}Content-Length: ${Buffer.byteLength(text)}\r\n\r\n${text}`);
}

/** Names and values in turn, as Node.js has them. */
function endToEndHeaders(raw: readonly string[]): string[] {
  return raw.filter((_, at) => !connectionHeaders.has(raw[at - (at % 2)]!.toLowerCase()));
}

/** The browser's request to a manager, without its cookies, and with the access token if there is one. */
async function openRequest(
  connections: ManagerConnections,
  request: http.IncomingMessage,
  extra: readonly string[] = [],
): Promise<http.ClientRequest> {
  const connection = await connections.connect();
  const { method, url: path, rawHeaders } = request;
  const headers = endToEndHeaders(rawHeaders);
  const authorization = Object.entries(connection.authorization).flat();
  const replaced = new Set(['cookie', ...(authorization.length > 0 ? ['authorization'] : [])]);
  const kept = headers.filter((_, at) => !replaced.has(headers[at - (at % 2)]!.toLowerCase()));
  if (request.headers['transfer-encoding'] !== undefined) kept.push('Transfer-Encoding', 'chunked');
  return http.request({
    createConnection: () => connection.stream,
    method,
    path,
    headers: [...kept, ...authorization, ...extra],
    setHost: false,
  });
}

async function forwardUpgrade(
  connections: ManagerConnections,
  request: http.IncomingMessage,
  socket: Duplex,
  head: Buffer,
): Promise<void> {
  const upgrade = ['Connection', 'Upgrade', 'Upgrade', request.headers.upgrade ?? ''];
  const upstream = await openRequest(connections, request, upgrade);
  socket.once('close', () => upstream.destroy());
  upstream.once('upgrade', (answer, stream, firstBytes) => {
    const lines = [`HTTP/1.1 101 ${answer.statusMessage}`];
    for (let at = 0; at < answer.rawHeaders.length; at += 2) {
      lines.push(`${answer.rawHeaders[at]}: ${answer.rawHeaders[at + 1]}`);
    }
    socket.write(`${lines.join('\r\n')}\r\n\r\n`);
    socket.write(firstBytes);
    stream.write(head);
    stream.once('error', () => socket.destroy()).once('close', () => socket.destroy());
    socket.once('close', () => stream.destroy());
    socket.pipe(stream).pipe(socket);
  });
  upstream.once('response', async (answer) => {
    const body = await buffer(answer).catch(() => undefined);
    if (body === undefined) return socket.destroy();
    const { statusCode = 502, statusMessage, headers } = answer;
    const type = headers['content-type'] ?? 'text/plain';
    socket.write(`HTTP/1.1 ${statusCode} ${statusMessage}\r\nConnection: close\r\nContent-Type: ${type}\r\n`);
    socket.write(`Content-Length: ${body.length}\r\n\r\n`);
    socket.end(body);
  });
  upstream.once('error', (error) => endUpgrade(socket, unreachable(error)));
  upstream.end();
}
