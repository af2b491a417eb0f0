import type { IncomingMessage, Server } from 'node:http';
import type { Socket } from 'node:net';

interface RequestParser {
  onIncoming(request: IncomingMessage & { upgrade: boolean }, keepAlive: boolean): number;
}

/** llhttp's result of `on_headers_complete` for "no body, and stop parsing". */
const stopAfterHeaders = 2;

/**
 * Makes `upgrade` events deliver every byte after the headers, as before Node.js 26. From that version on, Node.js parses the body first and holds
 * the stream back until it ends, and has no option against that. But Docker clients may switch protocols without ever ending a chunked body.
 */
export function withRawUpgrades<S extends Server>(server: S): S {
  const wrapParser = ({ parser }: Socket & { parser?: RequestParser }) => {
    if (!parser) return; // the TCP socket below TLS
    const { onIncoming } = parser;
    parser.onIncoming = (request, keepAlive) => {
      const result = onIncoming.call(parser, request, keepAlive);
      return request.upgrade ? stopAfterHeaders : result;
    };
  };
  return server.on('connection', wrapParser).on('secureConnection', wrapParser);
}
