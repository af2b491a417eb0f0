import { connect, type Socket } from 'node:net';

export interface SocketResponse {
  statusCode: number;
  statusMessage: string;
  body: string;
}

interface SocketRequest {
  method: string;
  /** With the query. */
  path: string;
  headers: Readonly<Record<string, string | number>>;
  payload: string | undefined;
  /** Without an answer, or a part of it, for so long, the request fails. */
  timeout_ms: number | undefined;
}

/**
 * A request to a unix socket without `node:http`, which takes a command a quarter of its processor time to load. HTTP/1.0: the response is not
 * in chunks, and ends with the connection. `opened` gets the socket. Rejects with the errors that `node:http` has.
 */
export function requestOnSocket(
  socketPath: string,
  { method, path, headers, payload, timeout_ms }: SocketRequest,
  opened: (socket: Socket) => void,
): Promise<SocketResponse> {
  const lines = Object.entries(headers).map(([name, value]) => `${name}: ${value}`);
  const head = [`${method} ${path} HTTP/1.0`, 'Host: localhost', ...lines];
  if (head.some((line) => /[^\t\x20-\x7e]/.test(line))) throw new TypeError('Invalid character in the request');
  return new Promise((resolve, reject) => {
    const socket = connect(socketPath);
    opened(socket);
    const chunks: Buffer[] = [];
    const finish = (error?: Error) => {
      const response = parseResponse(Buffer.concat(chunks), error !== undefined);
      if (response !== undefined) resolve(response);
      else reject(error ?? Object.assign(new Error('socket hang up'), { code: 'ECONNRESET' }));
    };
    socket.on('data', (chunk) => chunks.push(chunk));
    socket.on('end', () => finish());
    // The daemon may answer, and close the connection, before it has read all: its answer counts.
    socket.on('error', finish);
    socket.on('close', () => finish());
    if (timeout_ms !== undefined) socket.setTimeout(timeout_ms, () => socket.destroy(new Error('no response')));
    socket.write(`${head.join('\r\n')}\r\n\r\n${payload ?? ''}`);
  });
}

/** Undefined for less than a whole response. One without a length ends with the connection, unless that broke. */
function parseResponse(response: Buffer, isBroken: boolean): SocketResponse | undefined {
  const end = response.indexOf('\r\n\r\n');
  const head = response.toString('latin1', 0, Math.max(0, end));
  const status = /^HTTP\/1\.\d (\d{3}) ?(.*)/.exec(head);
  if (end < 0 || status === null) return undefined;
  const body = response.subarray(end + 4);
  const length = /\r\ncontent-length: *(\d+)/i.exec(head)?.[1];
  if (length === undefined ? isBroken : body.length < Number(length)) return undefined;
  return { statusCode: Number(status[1]), statusMessage: status[2]!, body: body.toString('utf8') };
}
