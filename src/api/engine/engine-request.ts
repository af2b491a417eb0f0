import http from 'node:http';
import type { Duplex } from 'node:stream';
import { parseJSON } from '../../model/encoding/exact-json.js';
import { messageOf, ShoalError } from '../../model/errors.js';
import { KeepAliveAgent } from './keep-alive-agent.js';

/** Opens a byte stream to an engine's API. */
export type Connect = () => Promise<Duplex>;

/** How to connect: a new stream per request, or reused connections. */
export type EngineTransport = Connect | KeepAliveAgent;

export interface EngineRequest {
  method: string;
  path: string;
  headers?: http.OutgoingHttpHeaders;
  /** Aborts the request and its response, with the signal's reason. */
  signal?: AbortSignal;
  /** The connection may be upgraded; the caller then owns its stream. Not possible with reused connections. */
  mayUpgrade?: boolean;
}

/** Maximum size of a JSON response from an engine. */
const responseMax_bytes = 64 * 1024 * 1024;
/** An engine that takes longer for a short request counts as hanging. */
const responseTimeout_ms = 10_000;

/**
 * Opens a request to an engine, on a new or a reused connection; the caller writes the body and ends it. Throws `unavailable`; with reused
 * connections the request emits `error` instead.
 */
export async function openRequest(transport: EngineTransport, request: EngineRequest): Promise<http.ClientRequest> {
  const { method, path, signal } = request;
  const headers = { ...request.headers, Host: 'docker' };
  let opened: http.ClientRequest;
  if (transport instanceof KeepAliveAgent) opened = http.request({ agent: transport, method, path, headers });
  else {
    let stream: Duplex;
    try {
      stream = await transport();
    } catch (thrown) {
      throw engineUnavailable(thrown);
    }
    opened = http.request({ createConnection: () => stream, method, path, headers });
    let isUpgraded = false;
    if (request.mayUpgrade) opened.once('upgrade', () => (isUpgraded = true));
    opened.once('close', () => {
      if (!isUpgraded) stream.destroy();
    });
  }
  opened.on('error', () => {}); // `waitForResponse` reports the first error; another one may follow the response
  const abort = () => opened.destroy(signal?.reason instanceof ShoalError ? signal.reason : undefined);
  if (signal?.aborted) abort();
  else signal?.addEventListener('abort', abort);
  return opened;
}

/** Resolves with the response once its headers have arrived. Throws `unavailable` when the stream breaks before. */
export function waitForResponse(request: http.ClientRequest): Promise<http.IncomingMessage> {
  return new Promise((resolve, reject) => {
    request.once('response', resolve);
    request.once('error', (thrown) => reject(engineUnavailable(thrown)));
    // Node emits neither `response` nor `error` for an upgrade that was not requested.
    request.once('close', () => reject(engineUnavailable(new Error('it closed the connection without a response'))));
  });
}

/**
 * Sends a request that has no body and changes nothing, and resolves with the response once its headers have arrived. If the engine closes a reused
 * connection at that moment, the request is repeated on a new one. Throws `unavailable`.
 */
export async function sendSafeRequest(
  transport: EngineTransport,
  options: EngineRequest,
): Promise<http.IncomingMessage> {
  const request = await openRequest(transport, options);
  const answered = waitForResponse(request);
  request.end();
  try {
    return await answered;
  } catch (thrown) {
    const mayBeStale = transport instanceof KeepAliveAgent && request.reusedSocket && !options.signal?.aborted;
    if (mayBeStale) return sendSafeRequest(transport.connect, options);
    throw thrown;
  }
}

/** Sends a short GET request and returns the response with its parsed JSON body. Throws `unavailable` if the engine disconnects, hangs, or sends no JSON. */
export async function getJSON(
  transport: EngineTransport,
  path: string,
  timeout_ms = responseTimeout_ms,
): Promise<{ response: http.IncomingMessage; body: unknown }> {
  const call = new AbortController();
  const timer = setTimeout(() => call.abort(engineUnavailable(new Error('it does not respond'))), timeout_ms);
  try {
    const response = await sendSafeRequest(transport, { method: 'GET', path, signal: call.signal });
    const text = (await readResponse(response)).toString('utf8');
    return { response, body: text.startsWith('{') || text.startsWith('[') ? JSON.parse(text) : text };
  } catch (thrown) {
    throw call.signal.aborted ? call.signal.reason : engineUnavailable(thrown);
  } finally {
    clearTimeout(timer);
    call.abort();
  }
}

/** The whole body of a response. Throws `unavailable` if it breaks off, or is too large. */
export async function readResponse(response: http.IncomingMessage): Promise<Buffer> {
  const chunks: Buffer[] = [];
  let size = 0;
  try {
    for await (const chunk of response as AsyncIterable<Buffer>) {
      size += chunk.length;
      if (size > responseMax_bytes) throw new Error('its response is too large');
      chunks.push(chunk);
    }
  } catch (thrown) {
    throw engineUnavailable(thrown);
  }
  return Buffer.concat(chunks);
}

/** JSON from or for an engine, whose large integers stay exact. Undefined for what is no JSON. */
export function tryParseExactJSON(text: string): unknown {
  try {
    return parseJSON(text);
  } catch {
    return undefined;
  }
}

function engineUnavailable(thrown: unknown): ShoalError {
  if (thrown instanceof ShoalError) return thrown;
  return new ShoalError('unavailable', `Cannot reach the Docker Engine: ${messageOf(thrown)}`, { cause: thrown });
}
