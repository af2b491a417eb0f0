import { IncomingMessage, ServerResponse } from 'node:http';
import { Socket } from 'node:net';
import { Router } from '../../../api/http/router.js';
import { secretOrConfigRoutes } from '../../../api/objects/secrets-and-configs.js';
import { serviceRoutes } from '../../../api/services/services.js';
import { stringifyJSON } from '../../../model/encoding/exact-json.js';
import type { Rehearsal } from './rehearsal.js';

/** All of them write to the store alone, and need the role that a deployment needs. */
const router = new Router([...serviceRoutes, ...secretOrConfigRoutes('Secret'), ...secretOrConfigRoutes('Config')]);

interface InnerRequest {
  query?: Record<string, string>;
  body?: unknown;
  registryAuth?: string;
}

class RecordedResponse extends ServerResponse {
  text = '';

  override end(text?: unknown): this {
    if (typeof text === 'string') this.text = text;
    return this;
  }
}

/** Has a handler answer a request to the copy. Returns the answer's warnings, and throws what the handler throws. */
export async function answerInner(
  { api, context }: Rehearsal,
  method: string,
  path: string,
  { query = {}, body, registryAuth = '' }: InnerRequest = {},
): Promise<string[]> {
  const { handle, params } = router.match(method, path)!;
  const request = new IncomingMessage(new Socket());
  request.method = method;
  request.headers = { 'content-type': 'application/json', 'x-registry-auth': registryAuth };
  request.complete = true;
  if (body !== undefined) request.push(stringifyJSON(body));
  request.push(null);
  const response = new RecordedResponse(request);
  const minor = Number.POSITIVE_INFINITY; // no field is dropped for a client that is too old for it
  await handle(api, { ...context, request, response, minor, path, query: new URLSearchParams(query), params });
  return JSON.parse(response.text || '{}').Warnings ?? [];
}
