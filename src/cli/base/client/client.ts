import type { ClientRequest, IncomingMessage, OutgoingHttpHeaders } from 'node:http';
import type { Duplex, Readable } from 'node:stream';
import { parseJSON, stringifyJSON } from '../../../model/encoding/exact-json.js';
import { withExactIntegers, withRoundedIntegers } from '../../../model/encoding/int64.js';
import { type ClientClaims, claimHeaders } from '../../../model/events/claims.js';
import { tryParseJSON } from '../../../model/text.js';
import { CliError, DaemonError, DaemonUnreachableError } from '../errors.js';
import type { ClientTLS } from './client-tls.js';
import { defaultPorts, parseHost } from './host-address.js';
import type { RemoteProgram } from './ssh/ssh-dialer.js';
import { type StreamDialer, socketTransport, sshTransport } from './transport.js';

export type Query = Readonly<Record<string, string | number | boolean | undefined>>;

export interface RequestOptions {
  query?: Query | undefined;
  body?: unknown;
  /** In place of `body`: sent as it is. */
  upload?: Readable;
  headers?: Readonly<Record<string, string>> | undefined;
  /** API version, if another one is needed: `v1.55`. '' for the requests that have none. */
  version?: string;
  /** No timeout by default. A login by ssh does not count. */
  timeout_ms?: number;
  /** Nobody is there to answer a question of ssh. */
  isUnattended?: boolean;
}

/** The Docker Engine API of a daemon. Methods throw `DaemonError` for status codes from 400 on. */
export interface Client {
  /** As given by the user: unix:///path, tcp://host:port or ssh://user@host. */
  readonly host: string;
  readonly tls?: ClientTLS | undefined;
  /** The headers that say who is calling: the claims, and over TLS the access token. */
  readonly authorization?: Readonly<Record<string, string>>;
  /** Sends these with all further requests. */
  claim?(claims: Partial<ClientClaims>): void;
  /** For all further requests. */
  setHeader?(name: string, value: string): void;
  get<T>(path: string, call?: RequestOptions): Promise<T>;
  post<T>(path: string, call?: RequestOptions): Promise<T>;
  delete<T>(path: string, call?: RequestOptions): Promise<T>;
  /** Returns the response as a stream. */
  stream(path: string, call?: RequestOptions & { method?: string }): Promise<IncomingMessage>;
  /** Changes the protocol of a new connection to `protocol`, and returns the connection. Shoal's own endpoints take GET, and allow a half-close. */
  upgrade(path: string, protocol: string, headers: OutgoingHttpHeaders, method?: 'GET' | 'POST'): Promise<Duplex>;
  /** Opens a connection for requests that the caller writes itself. */
  connect(timeout_ms?: number): Promise<Duplex>;
  /** Ctrl-C also ends each ssh, so further requests must not use the connections that were kept. */
  noteInterrupt?(): void;
  close(): void;
}

const apiVersion = 'v1.47';

interface ClientOptions {
  /** Sent over TLS only. '': none. */
  accessToken?: string | undefined;
  /** The person to record with changes. */
  user?: string;
  /** What an ssh:// address leads to; Shoal by default. */
  remoteProgram?: RemoteProgram;
  /** Added to the errors that show that no Shoal daemon is there. */
  advice?: (() => string) | undefined;
  /** Opens the connections to an ssh:// address, in place of a login of the client's own. */
  dialer?: StreamDialer;
}

/** Creates a client that connects on first use and keeps the connection alive. `tls` applies to TCP only. */
export function createClient(
  host: string,
  tls?: ClientTLS,
  { accessToken = '', user = '', remoteProgram = 'Shoal daemon', advice, dialer }: ClientOptions = {},
): Client {
  const target = parseHost(host, tls === undefined ? defaultPorts.plain : defaultPorts.tls);
  const sockets = new Set<Duplex>();
  const transport = 'ssh' in target ? sshTransport(host, remoteProgram, dialer) : socketTransport(target, tls);
  const authorization: Readonly<Record<string, string>> =
    accessToken !== '' && tls !== undefined && 'host' in target ? { Authorization: `Bearer ${accessToken}` } : {};
  const claim = (claims: Partial<ClientClaims>) => Object.assign(authorization, claimHeaders(claims));
  claim({ User: user });

  /** Closes the connection together with the client. */
  function own<T extends Duplex>(socket: T): T {
    sockets.add(socket);
    return socket.on('close', () => sockets.delete(socket));
  }

  function advised(error: CliError, path: string): CliError {
    // A Docker Engine knows none of Shoal's endpoints, and outside a swarm it refuses those of Swarm.
    const isOfEngine = error instanceof DaemonError && error.code === undefined && [404, 503].includes(error.status);
    if (advice && (isOfEngine || error instanceof DaemonUnreachableError)) error.message += `\n${advice()}`;
    else if (path.startsWith('/shoal/') && isUnknownEndpoint(error))
      error.message += `\nThe daemon at ${host} does not support this command: it is a Docker Engine, or another version of Shoal. To see which: shoal version`;
    return error;
  }

  function openRequest(method: string, path: string, call: RequestOptions = {}): Promise<IncomingMessage> {
    const { payload, ...message } = requestMessage(method, path, {
      ...call,
      headers: { ...authorization, ...call.headers },
    });
    const { timeout_ms: timeout, isUnattended } = call;
    return new Promise((resolve, reject) => {
      // This timeout includes connecting, unlike that of setTimeout().
      const outgoing = transport.request({ timeout, isUnattended, ...message }, resolve);
      outgoing.on('error', (error: NodeJS.ErrnoException) => reject(advised(connectionError(host, error), path)));
      outgoing.on('timeout', () => outgoing.destroy(new Error('no response')));
      if (call.upload === undefined) outgoing.end(payload);
      else sendFile(call.upload, outgoing, reject);
    });
  }

  async function requestJSON<T>(method: string, path: string, call: RequestOptions = {}): Promise<T> {
    // A new connection to a unix socket costs next to nothing, and a kept one may be closed just as it is used.
    const once = 'socketPath' in target && call.upload === undefined && { Connection: 'close' };
    const response = await openRequest(method, path, { ...call, headers: { ...once, ...call.headers } });
    const body = await readBody(response, host);
    if ((response.statusCode ?? 500) >= 400) throw advised(errorFrom(response, body), path);
    if (body === '') return undefined as T;
    try {
      return withRoundedIntegers(parseJSON(body)) as T;
    } catch {
      throw new CliError(`${host} does not serve the Docker Engine API: ${path} returned ${body.slice(0, 80)}`);
    }
  }

  return {
    host,
    tls,
    authorization,
    claim,
    setHeader: (name, value) => void Object.assign(authorization, { [name]: value }),
    get: (path, call) => requestJSON('GET', path, call),
    post: (path, call) => requestJSON('POST', path, call),
    delete: (path, call) => requestJSON('DELETE', path, call),
    async stream(path, call) {
      const response = await openRequest(call?.method ?? 'GET', path, call);
      if ((response.statusCode ?? 500) >= 400) throw advised(errorFrom(response, await readBody(response, host)), path);
      return response;
    },
    upgrade(path, protocol, headers, method = 'POST') {
      const message = { method, path: `/${apiVersion}${path}` };
      return new Promise((resolve, reject) => {
        const outgoing = transport.request({
          ...message,
          headers: { ...authorization, ...headers, Connection: 'Upgrade', Upgrade: protocol },
        });
        outgoing.on('upgrade', (_response, socket, head) => {
          if (head.length > 0) socket.unshift(head);
          if (method === 'GET') socket.allowHalfOpen = true;
          resolve(own(socket));
        });
        outgoing.on('response', (response) => {
          readBody(response, host).then((body) => reject(advised(errorFrom(response, body), path)), reject);
        });
        outgoing.on('error', (error: NodeJS.ErrnoException) => reject(connectionError(host, error)));
        outgoing.end();
      });
    },
    connect: (timeout_ms) =>
      transport.connect(timeout_ms).then(own, (error) => {
        throw connectionError(host, error);
      }),
    noteInterrupt: () => transport.noteInterrupt?.(),
    close() {
      transport.close();
      for (const socket of sockets) socket.destroy();
    },
  };
}

function requestMessage(method: string, path: string, call: RequestOptions) {
  const payload = call.body === undefined ? undefined : stringifyJSON(withExactIntegers(call.body));
  return {
    method,
    path: `${call.version === '' ? '' : `/${call.version ?? apiVersion}`}${path}${queryString(call.query)}`,
    headers: {
      ...call.headers,
      ...(payload !== undefined && {
        'Content-Type': 'application/json',
        'Content-Length': Buffer.byteLength(payload),
      }),
    },
    payload,
  };
}

/** The daemon may answer, and close the connection, before it has read all: its answer counts. */
function sendFile(file: Readable, outgoing: ClientRequest, failed: (error: Error) => void): void {
  file.on('error', (error) => {
    outgoing.destroy();
    failed(new CliError(error.message, { cause: error }));
  });
  file.pipe(outgoing);
}

export function queryString(query: Query = {}): string {
  const pairs = Object.entries(query).flatMap(([key, value]): [string, string][] =>
    value === undefined ? [] : [[key, typeof value === 'boolean' ? (value ? '1' : '0') : String(value)]],
  );
  return pairs.length === 0 ? '' : `?${new URLSearchParams(pairs)}`;
}

async function readBody(response: IncomingMessage, host: string): Promise<string> {
  const chunks = await response.toArray().catch((thrown) => {
    throw connectionError(host, thrown);
  });
  return Buffer.concat(chunks).toString('utf8');
}

function errorFrom(response: IncomingMessage, body: string): DaemonError {
  const status = response.statusCode ?? 500;
  const { message: given, code, Reasons } = (tryParseJSON(body) ?? {}) as Partial<DaemonError>;
  let message = typeof given === 'string' ? given : body.trim(); // not an error of the API: show the body
  if (message === '') message = `${status} ${response.statusMessage ?? ''}`.trim();
  const error = new DaemonError(status, message, `Error response from daemon: ${withShoalCommands(message)}`);
  return Object.assign(error, { code, Reasons });
}

/** Shoal's own errors have a code. An engine responds with 400 if it lacks the API version. */
function isUnknownEndpoint(error: CliError): boolean {
  return error instanceof DaemonError && error.code === undefined && [400, 404].includes(error.status);
}

/** Messages of the daemon mention `docker` commands; here the program is `shoal`. */
function withShoalCommands(message: string): string {
  return message.replace(/(["`])docker (?=(?:info|node|service|swarm)\b)/g, '$1shoal ');
}

/** Explains a connection error and how to fix it. */
function connectionError(host: string, error: NodeJS.ErrnoException): CliError {
  if (error instanceof CliError) return error;
  if (error.code === 'EACCES' || error.code === 'EPERM') {
    return new DaemonUnreachableError(
      `permission denied while trying to connect to the Shoal daemon at ${host}. Run the command as root, or ask for access to the socket.`,
      { cause: error },
    );
  }
  if (error.code === 'ECONNRESET' || error.code === 'EPIPE') {
    return new CliError(`the Shoal daemon at ${host} closed the connection without a response`, { cause: error });
  }
  if (/CERT|^ERR_(SSL|TLS|OSSL)_|^UNABLE_TO_|^EPROTO$/.test(error.code ?? '')) {
    return new DaemonUnreachableError(`TLS with the Shoal daemon at ${host} failed: ${error.message.trim()}`, {
      cause: error,
    });
  }
  if (error.code === undefined)
    return new CliError(`${error.message} from the Shoal daemon at ${host}`, { cause: error });
  const isHostResolved = error.syscall !== 'getaddrinfo';
  return new DaemonUnreachableError(
    `Cannot connect to the Shoal daemon at ${host}${isHostResolved ? '. Is the daemon running?' : ': host not found.'}\n` +
      'Start it with "shoal daemon", or specify another one with -H or SHOAL_HOST.',
    { cause: error },
  );
}

/**
 * The API path of an object or a part of it: `/services/web`, `/services/web/logs`. Throws `CliError` for
 * invalid names, whose path would be that of another object or of the collection.
 */
export function objectPath(collection: string, reference: string, part?: string): string {
  if (reference.trim() === '' || reference === '.' || reference === '..') {
    const what = reference.trim() === '' ? 'value is empty' : JSON.stringify(reference);
    throw new CliError(`invalid ${collection.replace(/s$/, '')} name or ID: ${what}`);
  }
  return `/${collection}/${encodeURIComponent(reference)}${part === undefined ? '' : `/${part}`}`;
}
