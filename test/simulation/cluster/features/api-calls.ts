import { IncomingMessage, ServerResponse } from 'node:http';
import { Socket } from 'node:net';
import winston from 'winston';
import { type Caller, connectedCaller } from '../../../../src/api/access/caller.js';
import { authorizeRequest } from '../../../../src/api/access/permissions.js';
import { restrictBackend } from '../../../../src/api/access/restricted-backend.js';
import type { Backend } from '../../../../src/api/backend.js';
import { EngineRouter } from '../../../../src/api/engine/engine-router.js';
import type { Api } from '../../../../src/api/http/request-context.js';
import { defaultApiLimits } from '../../../../src/api/http/request-limits.js';
import { Router } from '../../../../src/api/http/router.js';
import { routes } from '../../../../src/api/routes.js';
import { parseJSON, stringifyJSON } from '../../../../src/model/encoding/exact-json.js';
import { ShoalError } from '../../../../src/model/errors.js';
import { processClock, type World } from '../../world.js';
import type { Host } from '../hosts/host.js';

const router = new Router(routes);
const log = winston.createLogger({ silent: true });

class RecordedResponse extends ServerResponse {
  text = '';

  override write(text: unknown): boolean {
    this.text += String(text ?? '');
    return true;
  }

  override end(text?: unknown): this {
    this.write(text);
    return this;
  }
}

/** What the handlers of the cluster's objects need. No node is asked for its images. */
export function apiOf(world: World, { manager, nodeID, connectEngine }: Host): Api {
  const clock = processClock(world, 1, () => true);
  const withoutImages =
    manager && new Proxy(manager, { get: (all, name) => (name === 'images' ? undefined : bound(all, name)) });
  const backend = {
    manager: () => withoutImages,
    local: () => ({ state: 'active', nodeID }),
    containerNetworks: () => undefined,
    connectEngine,
  } as unknown as Backend;
  return {
    backend,
    clock,
    log,
    random: world.random,
    limits: defaultApiLimits,
    engines: new EngineRouter(backend, clock),
  } as Api;
}

function bound(object: object, name: string | symbol): unknown {
  const member: unknown = Reflect.get(object, name);
  return typeof member === 'function' ? member.bind(object) : member;
}

/** Has the API's own handler answer a request on the socket of a manager, without HTTP. Returns the answer's body, and throws what the handler throws. */
export async function callApi(
  world: World,
  host: Host,
  method: string,
  target: string,
  body: unknown,
  headers: Readonly<Record<string, string>> = {},
  token?: Caller,
): Promise<unknown> {
  const [path = '', query] = target.split('?');
  if (method === 'GET' && path === '/networks') return []; // its handler asks the engine; simulated nodes have no overlay networks
  const route = router.match(method, path);
  if (route === undefined) throw new ShoalError('not-found', `a simulated engine has no ${path}`);
  const request = new IncomingMessage(new Socket());
  Object.assign(request, {
    method,
    url: target,
    headers: { 'content-type': 'application/json', ...headers },
    complete: true,
  });
  if (body !== undefined) request.push(stringifyJSON(body));
  request.push(null);
  const response = new RecordedResponse(request);
  const caller = token ?? connectedCaller(request, 'socket');
  authorizeRequest(caller, method, path, route.access);
  const api = apiOf(world, host);
  await route.handle(
    { ...api, backend: restrictBackend(api.backend, caller, log) },
    {
      request,
      response,
      caller,
      closed: new AbortController().signal,
      minor: 47,
      hasExplicitVersion: true,
      path,
      query: new URLSearchParams(query),
      params: route.params,
    },
  );
  return response.text === '' ? undefined : parseJSON(response.text);
}
