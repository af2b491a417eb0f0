import { ShoalError } from '../errors.js';

/** The data behind its length in four bytes. */
export function framed(data: Uint8Array): Buffer {
  const length = Buffer.alloc(4);
  length.writeUInt32BE(data.length);
  return Buffer.concat([length, data]);
}

/** Gives out bytes of a stream in the lengths that are asked for. */
export class StreamReader {
  #rest: Buffer = Buffer.alloc(0);
  readonly #chunks: AsyncIterator<Uint8Array>;

  constructor(stream: AsyncIterable<Uint8Array>) {
    this.#chunks = stream[Symbol.asyncIterator]();
  }

  /** Whether the stream has that many more bytes. */
  async #fill(length: number): Promise<boolean> {
    const parts: Uint8Array[] = [this.#rest];
    for (let size = this.#rest.length; size < length;) {
      const { done, value } = await this.#chunks.next();
      if (done === true) break;
      parts.push(value);
      size += value.length;
    }
    if (parts.length > 1) this.#rest = Buffer.concat(parts);
    return this.#rest.length >= length;
  }

  /** Undefined at the end of the stream. */
  async take(length: number): Promise<Buffer | undefined> {
    if (!(await this.#fill(length))) return undefined;
    const taken = this.#rest.subarray(0, length);
    this.#rest = this.#rest.subarray(length);
    return taken;
  }

  async line(length_max: number): Promise<Buffer | undefined> {
    for (;;) {
      const end = this.#rest.indexOf(0x0a);
      if (end >= 0) return this.take(end + 1);
      if (this.#rest.length > length_max || !(await this.#fill(this.#rest.length + 1))) return undefined;
    }
  }

  /** Reads what `framed` has written. Throws `invalid-argument`. */
  async frame(length_max = Number.POSITIVE_INFINITY): Promise<Buffer> {
    const length = (await this.take(4))?.readUInt32BE();
    if (length !== undefined && length > length_max)
      throw new ShoalError('invalid-argument', `a frame has ${length} bytes, above the limit of ${length_max}`);
    const data = length === undefined ? undefined : await this.take(length);
    if (data === undefined) throw new ShoalError('invalid-argument', 'the stream is truncated');
    return data;
  }

  async isAtEnd(): Promise<boolean> {
    return !(await this.#fill(1));
  }
}
