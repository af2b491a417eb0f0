import { get } from 'node:http';
import { connect as connectHttp2 } from 'node:http2';
import { isIP, type Socket } from 'node:net';
import type { Readable } from 'node:stream';
import { connect as connectTls } from 'node:tls';
import type { CheckRequest, CheckResponse } from './port-probe.js';

/** Servers log an error if their response is cut off, but an endless one must not keep the daemon busy. */
const response_bytes_max = 1 << 20;

/** Sends a GET request over the socket, and closes it after the response. */
export function sendCheckRequest(
  socket: Socket,
  { Protocol, Host, Path, Headers }: CheckRequest,
): Promise<CheckResponse> {
  return new Promise((resolve, reject) => {
    socket.on('error', reject);
    const headers: Record<string, string> = { 'user-agent': 'shoal-http-check' };
    for (let at = 0; at < Headers.length; at += 2) headers[Headers[at]!] = Headers[at + 1]!;
    const discard = (body: Readable) => {
      let read_bytes = 0;
      body.on('data', ({ length }: Buffer) => {
        read_bytes += length;
        if (read_bytes > response_bytes_max) body.destroy();
      });
    };
    const onClose = () => reject(new Error('no HTTP response'));
    if (Protocol === 'h2c') {
      const session = connectHttp2('http://task', { createConnection: () => socket }).on('error', reject);
      const stream = session.request({ ...headers, ':path': Path, ':authority': Host });
      stream.on('response', (received) => resolve({ status: received[':status'] ?? 0, headers: received }));
      stream
        .on('error', reject)
        .on('close', onClose)
        .on('close', () => session.close());
      return discard(stream);
    }
    const createConnection = () => (Protocol === 'https' ? withTls(socket, Host) : socket);
    get({ path: Path, headers: { Host, ...headers, Connection: 'close' }, createConnection }, (response) => {
      discard(response);
      resolve({ status: response.statusCode ?? 0, headers: response.headers });
    })
      .on('error', reject)
      .on('close', onClose);
  });
}

/** As the proxy does, this accepts any certificate: a task is known by its address. */
function withTls(socket: Socket, host: string): Socket {
  const name = host.replace(/:\d+$/, '');
  const isName = !isIP(name) && !name.startsWith('[');
  return connectTls({ socket, ca: [], rejectUnauthorized: false, ...(isName && { servername: name }) });
}
