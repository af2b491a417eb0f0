import type { EventEmitter } from 'node:events';
import http from 'node:http';
import https from 'node:https';
import type net from 'node:net';
import type { Duplex } from 'node:stream';
import type { Logger } from 'winston';
import type { EventStore } from '../manager/event-store/event-store.js';
import { type Clock, systemClock } from '../model/async/clock.js';
import { codeOf, messageOf, ShoalError } from '../model/errors.js';
import { parseClaims } from '../model/events/claims.js';
import { withRawUpgrades } from '../model/network/raw-upgrades.js';
import { type Random, systemRandom } from '../model/random.js';
import { AccessControl } from './access/access-control.js';
import { type AddressAccess, connectedCaller, describeCaller } from './access/caller.js';
import { authorizeRequest } from './access/permissions.js';
import { restrictBackend } from './access/restricted-backend.js';
import type { Backend } from './backend.js';
import { admitBuildRequest } from './builds/build-requests.js';
import { ReplicaHistory } from './dashboard/replica-history.js';
import { EngineRouter } from './engine/engine-router.js';
import { proxyRequest } from './engine/proxy.js';
import { RegistryLookups } from './engine/registry-lookups.js';
import { proxyUpgrade } from './engine/upgrade.js';
import { parseVersionPrefix } from './http/api-version.js';
import { type ApiAddress, type ApiTLS, listenTCP, listenUnix } from './http/listen.js';
import { OpenCalls } from './http/open-calls.js';
import type { Api, RequestContext } from './http/request-context.js';
import {
  type ApiLimits,
  ConcurrencyLimit,
  defaultApiLimits,
  IdleConnectionLimit,
  PipelineLimit,
} from './http/request-limits.js';
import { sendError, setEngineHeaders } from './http/response.js';
import { type RouteMatch, Router } from './http/router.js';
import { MetricsRegistry } from './metrics/metrics-registry.js';
import { Monitoring } from './metrics/monitoring.js';
import { createMonitoringServer } from './metrics/monitoring-server.js';
import { isDryRun, rejectUnsupportedDryRun } from './objects/dry-run.js';
import { routes } from './routes.js';
import { serveImageLookup } from './services/image-lookup.js';
import { EventLog } from './system/event-log.js';

export interface ApiServerOptions {
  log: Logger;
  clock?: Clock;
  random?: Random;
  /** Where the cluster's events are copied to, opened each time this node becomes a manager. */
  newHistory?: () => EventStore | undefined;
  limits?: Partial<ApiLimits>;
  /** What the process counts, for GET /shoal/metrics. */
  metrics?: MetricsRegistry;
  /** What a request for the path has to wait for before it is looked at. */
  waitFor?: (path: string) => Promise<void> | undefined;
}

export interface ApiServer {
  /** Listens at one more address; resolves with what it became. A unix socket that nobody answers on any more is replaced. */
  listen(address: ApiAddress): Promise<ApiAddress>;
  /** Serves metrics and health alone, to everyone who reaches the address; resolves with what it became. */
  listenForMonitoring(address: { host: string; port: number }): Promise<ApiAddress>;
  /** Stops listening for the API, and resolves once the requests under way are answered or `limit_ms` have passed. Streams go on. */
  drain(limit_ms: number): Promise<void>;
  /** Stops listening, ends every open request and stream, and removes the unix sockets. */
  close(): Promise<void>;
}

type ServedApi = Api & { waitFor: ApiServerOptions['waitFor'] };

/** The Docker Engine API of this node: the cluster's part is answered here, the rest by the node's own engine. */
export function createApiServer(backend: Backend, options: ApiServerOptions): ApiServer {
  const clock = options.clock ?? systemClock;
  const engines = new EngineRouter(backend, clock);
  const metrics = options.metrics ?? new MetricsRegistry();
  const { log } = options;
  const random = options.random ?? systemRandom;
  const api: ServedApi = {
    waitFor: options.waitFor,
    backend,
    log,
    clock,
    random,
    access: new AccessControl({ backend, clock, random, log }),
    serve(connection, grant) {
      api.access.grants.set(connection, grant);
      helperServer ??= createServer('token');
      helperServer.emit('connection', connection);
    },
    engines,
    registries: new RegistryLookups(engines.local.connect, clock),
    events: new EventLog(clock, options.newHistory),
    replicas: new ReplicaHistory(() => clock.now()),
    limits: { ...defaultApiLimits, ...options.limits },
    metrics,
    monitoring: new Monitoring({ backend, clock, engines, metrics }),
  };
  backend.onManagerChange(() => {
    api.events.attachTo(backend.manager());
    api.replicas.attachTo(backend.manager());
    for (const route of routes) route.attachTo?.(backend.manager(), api);
  });
  const router = new Router(routes);
  const servers: http.Server[] = [];
  const calls: OpenCalls[] = [];
  const upgraded = new Set<Duplex>();
  let helperServer: http.Server | undefined;

  function createServer(access: AddressAccess, tls?: ApiTLS): http.Server {
    const admission = new ConcurrencyLimit(api.limits.requests);
    const silent = new IdleConnectionLimit(api.limits.idleConnections);
    const pipelines = new PipelineLimit(api.limits.pipelined);
    const server = newServer(api.limits, tls, (request, response) => {
      silent.remove(request.socket);
      if (!pipelines.tryAcquire(request.socket, response)) return;
      const context = createRequestContext(api, request, response, access);
      if (admission.tryAcquire(response)) void handleRequest(api, router, context, access);
      else sendError(api, context, new ShoalError('overloaded', tooManyRequests));
    });
    server.on('connection', (socket) => silent.add(socket));
    server.on('tlsClientError', (error, socket) => {
      const refused: unknown = socket.authorizationError; // OpenSSL's code; the error itself is a hang-up then
      const reason = refused ? `client certificate rejected: ${refused}` : messageOf(error);
      options.log.warn('TLS handshake with an API client failed', { from: socket.remoteAddress, reason });
      socket.destroy();
    });
    server.on('upgrade', (request: http.IncomingMessage, socket: Duplex, head: Buffer) => {
      silent.remove(request.socket);
      upgraded.add(socket);
      socket.once('close', () => upgraded.delete(socket));
      socket.on('error', () => socket.destroy());
      if (admission.tryAcquire(socket)) void handleUpgrade(api, router, request, socket, head, access);
      else socket.end('HTTP/1.1 503 Service Unavailable\r\nConnection: close\r\nContent-Length: 0\r\n\r\n');
    });
    return server;
  }

  return {
    async listen(address) {
      const tls = 'path' in address ? undefined : address.tls;
      const server = createServer('path' in address ? 'socket' : tls?.needsToken ? 'token' : 'open', tls);
      tls?.onRenewal?.((renewed) => (server as https.Server).setSecureContext({ ...renewed, minVersion }));
      servers.push(server);
      calls.push(new OpenCalls(server));
      return 'path' in address ? listenUnix(server, address, options.log) : listenTCP(server, address);
    },
    async listenForMonitoring(address) {
      const server = createMonitoringServer(api);
      servers.push(server);
      return listenTCP(server, address);
    },
    async drain(limit_ms) {
      await Promise.all(calls.splice(0).map((open) => open.drain(limit_ms)));
    },
    async close() {
      api.events.attachTo(undefined);
      api.replicas.attachTo(undefined);
      for (const route of routes) route.attachTo?.(undefined, api);
      api.engines.close();
      api.registries.close();
      await Promise.all(
        servers.splice(0).map((server) => {
          const closed = new Promise<void>((resolve) => server.close(() => resolve()));
          server.closeAllConnections();
          for (const socket of upgraded) socket.destroy();
          return closed;
        }),
      );
    },
  };
}

const minVersion = 'TLSv1.2'; // dockerd's

function newServer(limits: ApiLimits, tls: ApiTLS | undefined, listener: http.RequestListener): http.Server {
  const bounds = {
    maxHeaderSize: limits.headers_bytes,
    headersTimeout: limits.headers_ms,
    requestTimeout: 0, // an image may be uploaded for hours; readBody bounds what we read ourselves
    keepAliveTimeout: limits.idle_ms,
    connectionsCheckingInterval: limits.headers_ms / 2,
  };
  const server =
    tls === undefined
      ? http.createServer(bounds, listener)
      : https.createServer(
          {
            ...bounds,
            ...(tls.cert !== '' && { cert: tls.cert, key: tls.key }),
            ca: tls.ca,
            minVersion,
            handshakeTimeout: limits.headers_ms,
            requestCert: tls.ca !== undefined,
            rejectUnauthorized: tls.ca !== undefined,
          },
          listener,
        );
  server.maxConnections = limits.connections;
  return withRawUpgrades(server);
}

const tooManyRequests = 'too many concurrent requests on this daemon. Try again later.';

/**
 * Finds out who sends the request, and checks that they may. The result is the API as they may use it. `lifetime` closes with the request, or with
 * the connection that it becomes.
 */
async function admit(
  api: ServedApi,
  context: RequestContext,
  route: RouteMatch | undefined,
  access: AddressAccess,
  lifetime: EventEmitter,
): Promise<Api> {
  const { request, response, path } = context;
  const { method = 'GET' } = request;
  await api.waitFor?.(path);
  if (request.socket.destroyed) throw new ShoalError('unavailable', 'the client has gone');
  try {
    context.caller = await api.access.identify(request, access).catch((error) => {
      if (route?.access === 'everyone') return context.caller; // such as a login when the last session has ended
      throw error;
    });
    authorizeRequest(context.caller, method, path, route?.access);
  } catch (error) {
    if (codeOf(error) === 'unauthorized') response.setHeader('WWW-Authenticate', 'Bearer realm="shoal"');
    throw error;
  }
  context.caller = { ...context.caller, claims: parseClaims(request.headers) };
  api.access.endWithAccess(context.caller, request.socket, lifetime);
  await admitBuildRequest(api, context);
  if (
    (route === undefined || route.isProxied) &&
    method !== 'GET' &&
    method !== 'HEAD' &&
    context.caller.kind !== 'socket'
  ) {
    api.log.info('request to an engine through the API', { by: describeCaller(context.caller), method, path });
  }
  return { ...api, backend: restrictBackend(api.backend, context.caller, api.log) };
}

async function handleRequest(
  api: ServedApi,
  router: Router,
  context: RequestContext,
  access: AddressAccess,
): Promise<void> {
  try {
    const match = resolveRoute(context, router);
    const admitted = await admit(api, context, match, access, context.response);
    // Not for tokens of stacks, which could use up what the owner needs.
    if (match?.freesDisk && context.caller.stack === '' && !isDryRun(context))
      await api.backend.manager()?.openReserve?.();
    if (match !== undefined) return await match.handle(admitted, context);
    if (await serveImageLookup(admitted, context)) return;
    await proxyRequest(admitted, context, context.builder ?? (await api.engines.engineFor(context.path)));
  } catch (thrown) {
    sendError(api, context, thrown);
  }
}

/** Handles a request for a protocol upgrade. Only the engine's endpoints and shells of tasks support that. */
async function handleUpgrade(
  api: ServedApi,
  router: Router,
  request: http.IncomingMessage,
  socket: Duplex,
  head: Buffer,
  access: AddressAccess,
): Promise<void> {
  const response = new http.ServerResponse(request);
  response.shouldKeepAlive = false;
  response.assignSocket(socket as net.Socket);
  response.once('finish', () => socket.end());
  const context = createRequestContext(api, request, response, access);
  try {
    const match = resolveRoute(context, router);
    const admitted = await admit(api, context, match, access, socket);
    if (match === undefined || match.isProxied) {
      await proxyUpgrade(context, context.builder ?? (await api.engines.engineFor(context.path)), socket, head);
    } else if (request.method === 'GET' || request.method === 'HEAD') {
      context.upgrade = { socket, head };
      await match.handle(admitted, context); // most ignore the offer: curl --http2 offers HTTP/2 with every request
    } else {
      throw new ShoalError('invalid-argument', 'Upgrade: this endpoint does not support protocol upgrades');
    }
  } catch (thrown) {
    sendError(api, context, thrown);
  }
}

function createRequestContext(
  api: Api,
  request: http.IncomingMessage,
  response: http.ServerResponse,
  access: AddressAccess,
): RequestContext {
  setEngineHeaders(response, api.engines.local.version.lastPing);
  response.setHeader('Ostype', 'linux');
  response.setHeader('Server', `Shoal/${api.backend.version} (linux)`);
  response.on('error', () => response.destroy());
  const over = new AbortController();
  response.once('close', () => over.abort());
  return {
    request,
    response,
    caller: connectedCaller(request, access),
    closed: over.signal,
    minor: 0,
    hasExplicitVersion: false,
    path: '',
    query: new URLSearchParams(),
    params: {},
  };
}

/** Reads the request's target into the context; the result is who answers, undefined the engine. Throws ShoalError. */
function resolveRoute(context: RequestContext, router: Router): RouteMatch | undefined {
  const target = context.request.url ?? '/';
  const mark = target.indexOf('?');
  const { minor, path, hasExplicitVersion: explicit } = parseVersionPrefix(mark < 0 ? target : target.slice(0, mark));
  context.minor = minor;
  context.hasExplicitVersion = explicit;
  context.path = path;
  context.query = new URLSearchParams(mark < 0 ? '' : target.slice(mark + 1));
  const match = router.match(context.request.method ?? 'GET', path);
  rejectUnsupportedDryRun(context, match?.supportsDryRun === true);
  if (match !== undefined) context.params = match.params;
  return match;
}
