/** Requests with a longer head are not changed; Node's own servers refuse longer ones. */
const headMax = 16 * 1024;
const requestLine = /^[A-Z]{1,32} \S{1,8192} HTTP\/1\.[01]\r\n/;
const headerLine = /^([!#$%&'*+.^_`|~0-9A-Za-z-]+):(.*)$/;
const interimStatus = /^HTTP\/1\.[01] 1(\d\d)/;

/**
 * Makes an HTTP/1 server whose endpoint has left rotation close a kept connection itself: one request gets `Connection: close`, the response
 * says so too (RFC 9112, 9.6), and the client sends its next request on a new connection. If the balancer closed the connection between two
 * requests, the next one might already be on its way and be lost.
 *
 * A request is recognized by its first bytes, and only where one may begin: since the endpoint left rotation the server has sent something, it
 * sent last, and that was no `100 Continue`. Everything else passes unchanged. Two cases cannot be told from a request without a cost for
 * connections in rotation: part of a body that is sent after the server began its final response, and data in a tunnel that was opened before.
 * They would be changed only if a chunk began with the complete head of a request.
 */
export class HttpConnectionClose {
  /** Who sent last since the endpoint left rotation. */
  private lastSender: 'nobody' | 'client' | 'server' = 'nobody';
  /** Whether parsing has ended: the server was asked to close, or the connection must not be changed. */
  private isDone = false;

  fromServer(bytes: Uint8Array): void {
    if (this.isDone) return;
    let rest = asBuffer(bytes);
    for (;;) {
      const status = interimStatus.exec(rest.toString('latin1', 0, 12))?.[1];
      if (status === undefined) break;
      const end = rest.indexOf('\r\n\r\n');
      if (status === '01' || end < 0) {
        this.isDone = true; // another protocol from here on; or an interim response in pieces, whose end could be mistaken for a final one
        return;
      }
      rest = rest.subarray(end + 4);
    }
    this.lastSender = rest.length > 0 ? 'server' : 'client';
  }

  /** The bytes to send to the server: `bytes`, or a copy that asks it to close the connection. */
  fromClient(bytes: Uint8Array): Uint8Array {
    if (this.isDone) return bytes;
    const { lastSender } = this;
    this.lastSender = 'client';
    if (lastSender === 'nobody') return bytes;
    const chunk = asBuffer(bytes);
    const text = isLetter(chunk[0]) ? chunk.toString('latin1', 0, headMax) : '';
    const line = requestLine.exec(text)?.[0];
    if (line === undefined) return bytes;
    if (lastSender === 'client') {
      this.isDone = true; // it pipelines: a request behind the one that closes would be lost
      return bytes;
    }
    const end = text.indexOf('\r\n\r\n');
    if (end < 0) return bytes;
    this.isDone = true;
    return withConnectionClose(line, text.slice(line.length, end + 2), chunk.subarray(end + 4)) ?? bytes;
  }
}

export const isHttpResponse = (bytes: Uint8Array): boolean => asBuffer(bytes).toString('latin1', 0, 7) === 'HTTP/1.';

/** The same request with `Connection: close`; undefined if it has that already, or cannot be changed safely. */
function withConnectionClose(line: string, headers: string, rest: Buffer): Buffer | undefined {
  if (line.startsWith('CONNECT ')) return undefined;
  const kept: string[] = [];
  let framing: string | undefined;
  for (const header of headers.split('\r\n').slice(0, -1)) {
    const [, name, value] = headerLine.exec(header) ?? [];
    // Especially a line that begins with a space: it continues the one before, which must not be our header.
    if (name === undefined || value === undefined) return undefined;
    const [field, content] = [name.toLowerCase(), value.trim().toLowerCase()];
    if (field === 'upgrade' || (field === 'connection' && /\b(close|upgrade)\b/.test(content))) return undefined;
    if (field === 'content-length' || field === 'transfer-encoding') {
      if (framing !== undefined) return undefined; // ambiguous: parsers disagree about where such a body ends
      framing = content;
    }
    if (field === 'keep-alive' || (field === 'connection' && content === 'keep-alive')) continue;
    kept.push(`${header}\r\n`);
  }
  if (!isBody(rest, framing ?? '0')) return undefined;
  return Buffer.concat([Buffer.from(`${line}Connection: close\r\n${kept.join('')}\r\n`, 'latin1'), rest]);
}

/** Whether `bytes` contain only the body or its beginning, and no further request. */
function isBody(bytes: Buffer, framing: string): boolean {
  if (/^\d{1,15}$/.test(framing)) return bytes.length <= Number(framing);
  if (framing !== 'chunked') return false;
  if (bytes.indexOf('0\r\n\r\n') === 0) return bytes.length === 5;
  const end = bytes.indexOf('\r\n0\r\n\r\n');
  return end < 0 || end + 7 === bytes.length;
}

function isLetter(byte: number | undefined): boolean {
  return byte !== undefined && byte >= 0x41 && byte <= 0x5a;
}

function asBuffer(bytes: Uint8Array): Buffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}
