import type { IncomingMessage } from 'node:http';
import { ShoalError } from '../../model/errors.js';

/** Finds the body of an upgrade request in the bytes of its connection, which Node's parser has handed over after the headers. */
export interface BodyReader {
  /** The header that tells the engine where the body ends. */
  readonly framing: Readonly<Record<string, string | number>>;
  /** Returns the body's part of the next bytes and, once the body has ended, what follows it. Throws `invalid-argument`. */
  read(bytes: Buffer): { body: Buffer; rest?: Buffer };
}

const line_bytes_max = 4096;

export function bodyReaderOf({ headers }: IncomingMessage): BodyReader {
  const encoding = headers['transfer-encoding'];
  if (encoding === undefined) return fixedReader(Number(headers['content-length'] ?? 0));
  if (encoding.toLowerCase() === 'chunked') return new ChunkedReader();
  throw new ShoalError('invalid-argument', 'Transfer-Encoding: only chunked is supported');
}

function fixedReader(length: number): BodyReader {
  let missing = length;
  return {
    framing: { 'content-length': length },
    read(bytes) {
      const body = bytes.subarray(0, missing);
      missing -= body.length;
      return missing > 0 ? { body } : { body, rest: bytes.subarray(body.length) };
    },
  };
}

/** RFC 9112, 7.1. Extensions and trailers are dropped. */
class ChunkedReader implements BodyReader {
  readonly framing = { 'transfer-encoding': 'chunked' };
  #expected: 'size' | 'end of chunk' | 'trailer' | 'nothing' = 'size';
  /** Bytes of the current chunk that have yet to come. */
  #missing = 0;
  #line = '';

  read(bytes: Buffer): { body: Buffer; rest?: Buffer } {
    const parts: Buffer[] = [];
    let at = 0;
    while (at < bytes.length && this.#expected !== 'nothing') {
      if (this.#missing > 0) {
        const part = bytes.subarray(at, at + this.#missing);
        parts.push(part);
        this.#missing -= part.length;
        at += part.length;
        continue;
      }
      const end = bytes.indexOf('\n', at) + 1 || bytes.length;
      this.#line += bytes.toString('latin1', at, end);
      at = end;
      if (this.#line.length > line_bytes_max) throw malformed();
      if (this.#line.endsWith('\n')) this.#endLine();
    }
    return { body: Buffer.concat(parts), ...(this.#expected === 'nothing' && { rest: bytes.subarray(at) }) };
  }

  #endLine(): void {
    const line = this.#line;
    this.#line = '';
    if (this.#expected === 'trailer') {
      if (line === '\r\n') this.#expected = 'nothing';
    } else if (this.#expected === 'end of chunk') {
      if (line !== '\r\n') throw malformed();
      this.#expected = 'size';
    } else {
      const size = /^([0-9a-f]{1,12})(?:;.*)?\r\n$/i.exec(line)?.[1];
      if (size === undefined) throw malformed();
      this.#missing = Number.parseInt(size, 16);
      this.#expected = this.#missing === 0 ? 'trailer' : 'end of chunk';
    }
  }
}

function malformed(): ShoalError {
  return new ShoalError('invalid-argument', 'the chunks of the request body are malformed');
}
