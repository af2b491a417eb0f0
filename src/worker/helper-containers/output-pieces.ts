import { errorStream, type LogFrame } from '../../model/encoding/log-frames.js';

const header_bytes = 8;

/** Splits a container's multiplexed output as LogFrameDecoder does, but gives parts of frames as they arrive, and so copies nothing. */
export class OutputPieces {
  readonly #header = Buffer.alloc(header_bytes);
  #filled = 0;
  /** Of the present frame's payload. */
  #left = 0;

  /** Throws if these are no frames. */
  *push(chunk: Buffer): Generator<LogFrame> {
    for (let at = 0; at < chunk.length;) {
      if (this.#left > 0) {
        const payload = chunk.subarray(at, at + this.#left);
        at += payload.length;
        this.#left -= payload.length;
        yield { stream: this.#header[0]!, payload };
        continue;
      }
      const copied = chunk.copy(this.#header, this.#filled, at);
      at += copied;
      this.#filled = (this.#filled + copied) % header_bytes;
      if (this.#filled > 0) return;
      if (this.#header.readUInt32LE() > errorStream) throw new Error('the engine sent its output in an unknown format');
      this.#left = this.#header.readUInt32BE(4);
    }
  }
}
