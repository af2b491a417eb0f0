/** The streams of Docker's multiplexed log format. */
export const stdoutStream = 1;
export const stderrStream = 2;
/** Its payload is an error of the sender, with which clients exit. */
export const errorStream = 3;
/** Docker's number for stdin, which logs do not use. To Shoal's clients it carries warnings that do not end the log. */
export const noticeStream = 0;

export interface LogFrame {
  readonly stream: number;
  readonly payload: Buffer;
}

/** One byte for the stream, three zeros, the length of the payload as a big-endian number of 32 bits. */
const header_bytes = 8;

export function encodeLogFrame(stream: number, payload: Buffer): Buffer {
  const header = Buffer.alloc(header_bytes);
  header[0] = stream;
  header.writeUInt32BE(payload.length, 4);
  return Buffer.concat([header, payload]);
}

/** Splits a multiplexed log stream into its frames as it arrives. */
export class LogFrameDecoder {
  #rest: Buffer = Buffer.alloc(0);

  /** `payload_bytes_max`: more than that means that the stream is not multiplexed. `malformed` makes the error for a header that cannot be one. */
  constructor(
    private readonly payload_bytes_max: number,
    private readonly malformed: (header: Buffer) => Error,
  ) {}

  /** The frames that `chunk` completes. */
  *push(chunk: Buffer): Generator<LogFrame> {
    const bytes = this.#rest.length === 0 ? chunk : Buffer.concat([this.#rest, chunk]);
    let at = 0;
    try {
      while (bytes.length - at >= header_bytes) {
        const stream = bytes[at]!;
        const length = bytes.readUInt32BE(at + 4);
        const start = at + header_bytes;
        if (stream > errorStream || length > this.payload_bytes_max) throw this.malformed(bytes.subarray(at, start));
        if (bytes.length - start < length) return;
        at = start + length;
        yield { stream, payload: bytes.subarray(start, at) };
      }
    } finally {
      this.#rest = bytes.subarray(at);
    }
  }
}
