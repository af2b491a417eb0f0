import { type ClientRequest, type IncomingMessage, request as plainRequest } from 'node:http';
import { request as secureRequest } from 'node:https';
import type { Socket } from 'node:net';
import { messageOf } from '../model/errors.js';
import type { WebAnswer, WebRequest } from '../model/web-request.js';
import {
  connectOutbound,
  proxyAuthorization,
  proxyOf,
  proxyRefusal,
  type WebConnectionOptions,
} from './outbound-connection.js';

/** A streamed response may take hours, so its timeout does not notice a dead connection. */
const streamIdle_ms_max = 120_000;

/** The HTTP client for all servers outside the cluster: see `AskWeb`. `options.path` is sent instead of the URL's, and is not normalized. */
export async function askWeb(
  { method, url, headers, body, rootsPEM = [], timeout_ms, answer_bytes_max, read, signal: cancelled }: WebRequest,
  options: WebConnectionOptions & { path?: string } = {},
): Promise<WebAnswer> {
  const target = new URL(url);
  const isPlain = target.protocol === 'http:';
  if (!isPlain && target.protocol !== 'https:') throw new Error('only http:// and https:// URLs are supported');
  const proxy = proxyOf(target, options);
  const forwarder = isPlain ? proxy : null;
  const tls = { ...(rootsPEM.length > 0 && { ca: [...rootsPEM] }), ...options.tls };
  const timeout = AbortSignal.timeout(timeout_ms);
  const signal = cancelled ? AbortSignal.any([timeout, cancelled]) : timeout;
  let socket: Socket | undefined;
  try {
    socket = await connectOutbound(target, { ...options, proxy, tls }, signal);
    const request = (isPlain ? plainRequest : secureRequest)(target, {
      method,
      signal,
      createConnection: () => socket,
      path: (forwarder ? target.origin : '') + (options.path ?? target.pathname + target.search),
      headers: {
        host: target.host,
        'user-agent': 'shoal',
        ...headers,
        ...(forwarder && proxyAuthorization(forwarder)),
      },
    });
    if (read) request.setTimeout(streamIdle_ms_max, () => request.destroy(new Error('the download has stalled')));
    const response = await responseTo(request.end(body));
    const status = response.statusCode ?? 0;
    if (forwarder && status === 407) throw proxyRefusal(forwarder, status);
    const texts = Object.entries(response.headers).map(([name, value]) => [name, String(value)]);
    const text = await (read && status === 200 ? read(response) : limitedText(response, answer_bytes_max));
    return { status, headers: Object.fromEntries(texts), body: text };
  } catch (cause) {
    const timedOut = `no response within ${timeout_ms / 1000} s${proxy ? ` through the proxy ${proxy.host}` : ''}`;
    throw new Error(timeout.aborted ? timedOut : messageOf(cause), { cause });
  } finally {
    socket?.destroy();
  }
}

function responseTo(request: ClientRequest): Promise<IncomingMessage> {
  return new Promise((resolve, reject) => {
    request.on('response', resolve).on('error', reject);
    // Without a listener, Node.js ends the request with neither a response nor an error, and the timeout no longer applies.
    request.on('upgrade', () => reject(new Error('the server switched protocols (status 101)')));
  });
}

async function limitedText(answer: IncomingMessage, bytes_max: number): Promise<string> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of answer) {
    bytes += chunk.length;
    if (bytes > bytes_max) throw new Error(`the response is larger than ${bytes_max} bytes`);
    chunks.push(chunk);
  }
  return Buffer.concat(chunks).toString('utf8');
}
