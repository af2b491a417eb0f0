import { on } from 'node:events';
import { performServerHandshake, type ServerHttp2Stream } from 'node:http2';
import type { Duplex } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { decode, encode, type MessageName } from '../../../../model/encoding/codec.js';
import { messageOf } from '../../../../model/errors.js';
import type { MessageTypes } from '../../../../model/types.js';

// gRPC on one connection that the server has opened itself. BuildKit takes one message for each file, and names paths in repeated headers.
// @grpc/grpc-js writes each message by itself, and joins such headers with commas, which file names can contain.

/** Messages come and go in batches. `header`: all values of one. */
export type GrpcHandler<Request> = (
  requests: AsyncIterable<Request[]>,
  header: (name: string) => string[],
) => AsyncIterable<readonly object[]>;

export type GrpcMethod = (stream: ServerHttp2Stream, rawHeaders: readonly string[]) => void;

/** A flag and the length. */
const prefixSize = 5;
const statusCodes = { ok: 0, notFound: 5 };
/** BuildKit sends a header for each line of .dockerignore. */
const headers_max = 100_000;

/** Serves the methods, by their paths, until the result is called. */
export function serveGrpc(socket: Duplex, methods: Readonly<Record<string, GrpcMethod>>): () => void {
  const settings = { maxHeaderListSize: 2 ** 24 };
  const session = performServerHandshake(socket, { maxHeaderListPairs: headers_max, maxSessionMemory: 100, settings });
  session.on('error', () => {}); // the build reports it
  session.on('stream', (stream, headers, _flags, rawHeaders) => {
    stream.on('error', () => {});
    const method = methods[headers[':path'] ?? ''];
    if (method) method(stream, rawHeaders);
    else stream.respond({ ':status': 404 }, { endStream: true });
  });
  return () => session.destroy();
}

/** An error of the handler ends the call with the status "not found". */
export function grpcMethod<N extends MessageName>(
  request: N,
  response: MessageName,
  handle: GrpcHandler<MessageTypes[N]>,
): GrpcMethod {
  return (stream, rawHeaders) => {
    // Without a limit: the builder requests files while it is still being told of others.
    const chunks = on(stream, 'data', { close: ['end', 'close'] }) as AsyncIterable<[Buffer]>;
    const header = (name: string) => rawHeaders.filter((_, at) => at % 2 === 1 && rawHeaders[at - 1] === name);
    let trailers: Record<string, string | number> = { 'grpc-status': statusCodes.ok };
    async function* frames(): AsyncIterable<Buffer> {
      try {
        for await (const messages of handle(readMessages(request, chunks), header))
          yield Buffer.concat(messages.flatMap((message) => frameOf(encode(response, message))));
      } catch (error) {
        trailers = { 'grpc-status': statusCodes.notFound, 'grpc-message': encodeURIComponent(messageOf(error)) };
      }
    }
    stream.once('wantTrailers', () => stream.sendTrailers(trailers));
    stream.respond({ ':status': 200, 'content-type': 'application/grpc' }, { waitForTrailers: true });
    pipeline(frames(), stream).catch(() => {});
  };
}

export function unaryMethod<N extends MessageName>(
  request: N,
  response: MessageName,
  handle: (request: MessageTypes[N]) => Promise<object>,
): GrpcMethod {
  return grpcMethod(request, response, async function* (requests) {
    for await (const [first] of requests) yield [await handle(first!)];
  });
}

function frameOf(message: Uint8Array): Uint8Array[] {
  const prefix = Buffer.allocUnsafe(prefixSize).fill(0);
  prefix.writeUInt32BE(message.length, 1);
  return [prefix, message];
}

async function* readMessages<N extends MessageName>(name: N, chunks: AsyncIterable<[Buffer]>) {
  let rest = Buffer.alloc(0);
  for await (const [chunk] of chunks) {
    rest = Buffer.concat([rest, chunk]);
    const messages: MessageTypes[N][] = [];
    while (rest.length >= prefixSize && rest.length >= prefixSize + rest.readUInt32BE(1)) {
      const end = prefixSize + rest.readUInt32BE(1);
      messages.push(decode(name, rest.subarray(prefixSize, end)));
      rest = rest.subarray(end);
    }
    if (messages.length > 0) yield messages;
  }
}
