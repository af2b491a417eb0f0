import type { ServerResponse } from 'node:http';
import { waitForDrain } from '../../model/async/wait-for-drain.js';
import { yieldToEventLoop } from '../../model/async/yield-to-event-loop.js';
import { stringifyJSON } from '../../model/encoding/exact-json.js';
import { toJSON } from '../../model/encoding/message-json.js';
import { codeOf, messageOf, ShoalError } from '../../model/errors.js';
import type { EnginePing } from '../engine/engine-version.js';
import { supportedMinor } from './api-version.js';
import type { Api, RequestContext } from './request-context.js';

/** Characters of an error's message: it may quote what the client sent. */
const errorMessageMax = 1500;
/** How long the rest of a rejected request is read and discarded. */
const linger_ms = 1_000;

/** The headers by which clients learn what this node's engine supports, as of its last ping. */
export function setEngineHeaders(response: ServerResponse, engine: EnginePing | undefined): void {
  response.setHeader('Api-Version', `1.${supportedMinor(engine?.minor)}`);
  response.setHeader('Docker-Experimental', String(engine?.experimental ?? false));
}

/** As Docker's encoder writes it: with a line feed at the end. */
export function sendJSON(context: RequestContext, status: number, body: unknown): void {
  const text = `${stringifyJSON(body)}\n`;
  context.response.writeHead(status, {
    'Content-Type': 'application/json',
    'Content-Length': Buffer.byteLength(text),
  });
  context.response.end(text);
}

export function sendEmpty(context: RequestContext, status: number): void {
  context.response.writeHead(status, status === 204 ? {} : { 'Content-Length': 0 });
  context.response.end();
}

/** For requests that Docker answers without a body, which its client ignores. */
export function sendWarnings(context: RequestContext, Warnings: readonly string[]): void {
  if (Warnings.length > 0) sendJSON(context, 200, { Warnings });
  else sendEmpty(context, 200);
}

/** About a millisecond's work. */
const itemsPerChunk = 100;
/** For items that cost more: the status of a service reads all its tasks. */
const chunk_ms_max = 10;

/**
 * Sends a long list in chunks, no faster than the client reads, and yields to the event loop in between: a hundred thousand tasks at once
 * would block this manager for seconds.
 */
export async function sendJSONList<T>(
  context: RequestContext,
  items: readonly T[],
  toJSON: (item: T) => object,
): Promise<void> {
  let at = 0;
  const nextChunk = () => {
    const chunk: object[] = [];
    const until_ms = performance.now() + chunk_ms_max;
    while (at < items.length && chunk.push(toJSON(items[at++] as T)) < itemsPerChunk)
      if (performance.now() > until_ms) break;
    return chunk;
  };
  const first = nextChunk();
  if (at === items.length) return sendJSON(context, 200, first);
  const { response } = context;
  response.writeHead(200, { 'Content-Type': 'application/json' });
  for (let chunk = first; chunk.length > 0 && !response.destroyed; chunk = nextChunk()) {
    const hasRoom = response.write(`${chunk === first ? '[' : ','}${chunk.map((one) => stringifyJSON(one)).join(',')}`);
    await (hasRoom ? yieldToEventLoop() : waitForDrain(response));
  }
  response.end(']\n');
}

/**
 * Sends a body no faster than the client reads, and stops if it disconnects. Unlike `pipeline`, this stays within the response's listener limit,
 * and sends the many small chunks that a readable stream has buffered as one.
 */
export async function streamBody(response: ServerResponse, body: AsyncIterable<Uint8Array>): Promise<void> {
  response.flushHeaders(); // clients of a stream wait for its headers, not for its first bytes
  for await (const bytes of body) {
    if (!response.write(bytes)) await waitForDrain(response);
    if (response.destroyed) return;
  }
  response.end();
}

/** Makes every exception of a handler an API error: `{"message": …, "code": …}` with the status of its code, 500 for what is no ShoalError. */
export function sendError(api: Api, context: RequestContext, thrown: unknown): void {
  const { request, response } = context;
  const status = thrown instanceof ShoalError ? thrown.status : 500;
  if (status === 500) api.log.warn('request failed', { method: request.method, path: context.path, error: thrown });
  if (response.headersSent || response.destroyed) {
    response.destroy();
    return;
  }
  const message = messageOf(thrown).slice(0, errorMessageMax);
  const reasons = thrown instanceof ShoalError && message === thrown.message ? thrown.reasons : []; // facts may quote as much
  const body = {
    message,
    code: codeOf(thrown),
    ...(reasons.length > 0 && { Reasons: reasons.map((one) => toJSON('Reason', one)) }),
  };
  if (request.complete) sendJSON(context, status, body);
  else sendEarlyError(api, context, status, body);
}

/**
 * Responds before the whole request has arrived. The rest of it is read and discarded for a moment: a client that is still writing when the
 * connection closes would not see the response.
 */
function sendEarlyError(api: Api, { request, response }: RequestContext, status: number, body: object): void {
  const text = `${JSON.stringify(body)}\n`;
  response.writeHead(status, {
    Connection: 'close',
    'Content-Type': 'application/json',
    'Content-Length': Buffer.byteLength(text),
  });
  response.write(text);
  const end = () => {
    cancel();
    response.end();
  };
  const cancel = api.clock.after(linger_ms, end);
  request.once('end', end);
  request.once('close', end);
  request.resume();
}
