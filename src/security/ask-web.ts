import { type IncomingMessage, request as plainRequest } from 'node:http';
import { type RequestOptions, request as secureRequest } from 'node:https';
import { messageOf } from '../model/errors.js';
import type { WebAnswer, WebRequest } from '../model/web-request.js';

/** The HTTP client for all servers outside the cluster: see `AskWeb`. `options`: how to connect, such as through a proxy. */
export const askWeb = (
  { method, url, headers, body, rootsPEM = [], timeout_ms, answer_bytes_max }: WebRequest,
  options: RequestOptions = {},
): Promise<WebAnswer> =>
  new Promise((resolve, reject) => {
    const signal = AbortSignal.timeout(timeout_ms);
    const fail = (error: unknown) =>
      reject(new Error(signal.aborted ? `no answer within ${timeout_ms / 1000} s` : reasonOf(error), { cause: error }));
    const request = new URL(url).protocol === 'http:' ? plainRequest : secureRequest;
    const ca = rootsPEM.length === 0 ? undefined : [...rootsPEM];
    request(
      url,
      { method, ca, signal, ...options, headers: { 'user-agent': 'shoal', ...headers, ...options.headers } },
      (answer) => {
        const texts = Object.entries(answer.headers).map(([name, value]) => [name, String(value)]);
        limitedText(answer, answer_bytes_max).then(
          (text) => resolve({ status: answer.statusCode ?? 0, headers: Object.fromEntries(texts), body: text }),
          fail,
        );
      },
    )
      .on('error', fail)
      // Without a listener, Node.js ends the request with neither a response nor an error, and the timeout no longer applies.
      .on('upgrade', (_, socket) => {
        socket.destroy();
        fail(new Error('the server switched protocols (status 101)'));
      })
      .end(body);
  });

/** The failure of connections to several addresses has no message of its own. */
const reasonOf = (error: unknown) => messageOf(error instanceof AggregateError ? error.errors[0] : error);

async function limitedText(answer: IncomingMessage, bytes_max: number): Promise<string> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of answer) {
    bytes += chunk.length;
    if (bytes > bytes_max) throw new Error(`the answer has more than ${bytes_max} bytes`);
    chunks.push(chunk);
  }
  return Buffer.concat(chunks).toString('utf8');
}
