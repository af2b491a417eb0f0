import { IncomingMessage, ServerResponse } from 'node:http';
import { Socket } from 'node:net';
import winston from 'winston';
import type { ClusterSimulation } from '../../manager/dry-run/cluster-simulation.js';
import { parseJSON, stringifyJSON } from '../../model/encoding/exact-json.js';
import { restrictBackend } from '../access/restricted-backend.js';
import type { Backend, ManagerBackend } from '../backend.js';
import { type Api, type RequestContext, requireManager } from '../http/request-context.js';
import type { RouteMatch } from '../http/router.js';

// The API's own handlers answer requests to a copy of the cluster, so that a dry run cannot refuse, warn or fill in defaults otherwise than they do.

/** Nothing is changed, so the log must not say so. */
const silentLog = winston.createLogger({ silent: true });

/** The API over the simulation's store, with the rights of the context's caller. */
export function apiOfCopy(api: Api, { caller }: RequestContext, simulation: ClusterSimulation): Api {
  const { store } = simulation;
  const { images } = requireManager(api);
  const manager: ManagerBackend = {
    ...requireManager(api),
    images: images && { lookUp: (image) => images.lookUp(image), keep: async () => {} },
    view: store,
    read: async () => store,
    watch: (call) => store.watch(call),
    async propose({ Operations = [] }) {
      simulation.change(Operations);
      return { index: store.index };
    },
  };
  const replaced: Partial<Backend> = { manager: () => manager, containerNetworks: () => undefined };
  const backend = new Proxy(api.backend, {
    get: (target, name) => Reflect.get(Object.hasOwn(replaced, name) ? replaced : target, name),
  });
  return { ...api, backend: restrictBackend(backend, caller, silentLog) };
}

/** A request within the body of another. */
export interface InnerRequest {
  method: string;
  path: string;
  query: URLSearchParams;
  body: unknown;
  registryAuth: string;
}

class RecordedResponse extends ServerResponse {
  text = '';

  override end(text?: unknown): this {
    if (typeof text === 'string') this.text = text;
    return this;
  }
}

/** Has the route's handler answer the request for the caller of `outer`. Returns the answer's body, and throws what the handler throws. */
export async function answerInner(
  api: Api,
  outer: RequestContext,
  { handle, params }: RouteMatch,
  { method, path, query, body, registryAuth }: InnerRequest,
): Promise<unknown> {
  const request = new IncomingMessage(new Socket());
  request.method = method;
  request.headers = { 'content-type': 'application/json', 'x-registry-auth': registryAuth };
  request.complete = true;
  if (body !== undefined) request.push(stringifyJSON(body));
  request.push(null);
  const response = new RecordedResponse(request);
  await handle(api, { ...outer, request, response, path, query, params });
  return response.text === '' ? undefined : parseJSON(response.text);
}
