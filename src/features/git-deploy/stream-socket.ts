import type { Http2Stream } from 'node:http2';
import { Duplex } from 'node:stream';

/**
 * An HTTP/2 stream as a socket for `node:http`, which must not get the stream itself: it ends a message with an empty chunk, and Node.js 20
 * then frees the chunks before it while they are still being sent.
 */
export class StreamSocket extends Duplex {
  constructor(private readonly stream: Http2Stream) {
    super();
    stream.on('data', (chunk) => this.push(chunk) || stream.pause());
    stream.on('end', () => this.push(null));
    stream.on('error', (error) => this.destroy(error));
    stream.on('close', () => (stream.readableEnded && this.writableEnded) || this.destroy());
  }

  override _read(): void {
    this.stream.resume();
  }

  override _write(chunk: Buffer, _: string, done: (error?: Error | null) => void): void {
    if (chunk.length === 0) done();
    else this.stream.write(chunk, done);
  }

  override _final(done: () => void): void {
    this.stream.end(done);
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.stream.close();
    done(error);
  }

  /** A run has one limit for all that it does. */
  setTimeout(): this {
    return this;
  }

  ref(): this {
    return this;
  }
}
