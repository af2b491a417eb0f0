import type { IncomingMessage, OutgoingHttpHeaders } from 'node:http';
import type { Duplex } from 'node:stream';
import { ShoalError } from '../../model/errors.js';
import { tryParseJSON } from '../../model/text.js';
import { failureMessage } from '../../worker/engine/failure-message.js';
import { type Connect, openRequest, readResponse, waitForResponse } from './engine-request.js';

/** An error response of an engine, with its message. */
export class EngineRefusal extends ShoalError {
  constructor(
    readonly engineStatus: number,
    message: string,
  ) {
    super('unavailable', message);
  }
}

/** Sends a short request; resolves with the JSON of its response, if it has any. Throws `EngineRefusal`, or `unavailable`. */
export async function postJSON(connect: Connect, path: string, body?: object): Promise<unknown> {
  const text = JSON.stringify(body) ?? '';
  const request = await openRequest(connect, { method: 'POST', path, headers: jsonHeaders(text) });
  const response = await waitForResponse(request.end(text));
  if ((response.statusCode ?? 500) >= 300) return throwRefusal(response);
  return tryParseJSON(String(await readResponse(response)));
}

/** Starts an exec, or attaches to a container. The caller owns the stream, which may be half-closed. Throws as `postJSON`. */
export async function openUpgraded(connect: Connect, path: string, body?: object): Promise<Duplex> {
  const text = JSON.stringify(body) ?? '';
  const headers = { ...jsonHeaders(text), Connection: 'Upgrade', Upgrade: 'tcp' };
  const request = await openRequest(connect, { method: 'POST', path, headers, mayUpgrade: true });
  return new Promise((resolve, reject) => {
    request.once('upgrade', (_response, stream: Duplex, head: Buffer) => {
      if (head.length > 0) stream.unshift(head);
      resolve(stream.on('error', () => {})); // `stream.errored` keeps it for the caller
    });
    waitForResponse(request.end(text)).then(throwRefusal).catch(reject);
  });
}

function jsonHeaders(text: string): OutgoingHttpHeaders {
  return { 'Content-Type': 'application/json', 'Content-Length': Buffer.byteLength(text) };
}

async function throwRefusal(response: IncomingMessage): Promise<never> {
  throw new EngineRefusal(response.statusCode ?? 500, failureMessage(response, String(await readResponse(response))));
}
