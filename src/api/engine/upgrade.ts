import type http from 'node:http';
import type { IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { readBuffered } from '../../model/async/read-buffered.js';
import type { RequestContext } from '../http/request-context.js';
import { openRequest, waitForResponse } from './engine-request.js';
import type { EngineConnections } from './engine-router.js';
import { copyResponseHead, forwardedHeaders, printableText } from './forwarded-headers.js';
import { engineRequestTarget } from './proxy.js';
import { type BodyReader, bodyReaderOf } from './upgrade-body.js';

/**
 * Forwards a request for a protocol upgrade (attach, exec, BuildKit's sessions). Once the engine has accepted it, bytes pass unchanged in both
 * directions, including half-closes. If the engine responds with HTTP instead, that response is forwarded.
 */
export async function proxyUpgrade(
  context: RequestContext,
  engine: EngineConnections,
  socket: Duplex,
  head: Buffer,
): Promise<void> {
  const { request, closed: over } = context;
  const reader = bodyReaderOf(request);
  const path = await engineRequestTarget(context, engine.version);
  const headers = {
    ...forwardedHeaders(request),
    ...reader.framing,
    Connection: 'Upgrade',
    Upgrade: request.headers.upgrade ?? 'tcp',
  };
  const upstream = await openRequest(engine.connectBuffered, {
    method: request.method ?? 'GET',
    path,
    headers,
    signal: over,
    mayUpgrade: true,
  });
  const stopBody = sendBody(upstream, socket, head, reader);
  const upgraded = new Promise<boolean>((resolve) => {
    upstream.once('upgrade', (answer: IncomingMessage, stream: Duplex, engineHead: Buffer) => {
      stopBody();
      joinStreams(socket, stream, answer, engineHead);
      resolve(true);
    });
    upstream.once('response', () => resolve(false));
    upstream.once('error', () => resolve(false));
  });
  const answered = waitForResponse(upstream);
  answered.catch(() => undefined); // of an upgrade it never comes
  if (await engine.watch.waitFor(upgraded)) return;
  copyResponseHead(context.response, await answered);
  await pipeline(await answered, context.response).catch(() => socket.destroy());
}

/**
 * Sends the request's body; what follows it belongs to the upgraded stream, and must not reach an engine that has not agreed. An engine may agree
 * before the body has ended, as to a BuildKit session: the result then leaves all further bytes to the stream.
 */
function sendBody(upstream: http.ClientRequest, socket: Duplex, head: Buffer, reader: BodyReader): () => void {
  const stop = () => void socket.off('data', take).pause();
  function take(bytes: Buffer): void {
    try {
      const { body, rest } = reader.read(bytes);
      const hasRoom = body.length === 0 || upstream.write(body);
      if (rest !== undefined) {
        stop();
        if (rest.length > 0) socket.unshift(rest);
        upstream.end();
      } else if (hasRoom) upstream.flushHeaders();
      else {
        socket.pause();
        upstream.once('drain', () => socket.resume());
      }
    } catch (thrown) {
      stop();
      upstream.destroy(thrown as Error);
    }
  }
  // What has arrived goes out with the headers, in one piece: the engine would take the end of a body that comes later for the start of the stream.
  const arrived = Buffer.concat([head, readBuffered(socket)]);
  socket.on('data', take);
  take(arrived);
  return stop;
}

function joinStreams(socket: Duplex, engine: Duplex, answer: IncomingMessage, engineHead: Buffer): void {
  const lines = [`HTTP/1.1 101 ${printableText(answer.statusMessage ?? '')}`];
  for (let at = 0; at + 1 < answer.rawHeaders.length; at += 2) {
    lines.push(`${answer.rawHeaders[at]}: ${printableText(answer.rawHeaders[at + 1]!)}`);
  }
  socket.write(`${lines.join('\r\n')}\r\n\r\n`);
  if (engineHead.length > 0) socket.write(engineHead);
  for (const [from, to] of [
    [socket, engine],
    [engine, socket],
  ] as const) {
    from.once('error', () => to.destroy());
    from.once('close', () => {
      if (from === socket) to.destroy();
      else to.end();
    });
    from.pipe(to);
  }
}
