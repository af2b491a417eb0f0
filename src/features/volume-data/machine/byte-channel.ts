import { Duplex } from 'node:stream';

/** What carries the bytes of a ByteChannel. */
export interface ByteCarrier {
  /** Calls back when it can take more, also if it has failed: the reason comes with the end of what is read. */
  write(data: Buffer, done: () => void): void;
  end(): void;
  pause(): void;
  resume(): void;
  close(): void;
}

/** Large enough that the cost of a message does not count, and well below what the cluster port takes from a worker. */
const piece_bytes_max = 1024 * 1024;

/** The bytes to and from a copier, with back-pressure both ways. A failure comes after the data before it, in which the copier may say why. */
export class ByteChannel extends Duplex {
  #failure: Error | undefined;
  #hasEnded = false;

  constructor(private readonly carrier: ByteCarrier) {
    super({ highWaterMark: piece_bytes_max });
    this.on('error', () => {}); // it may fail before its user listens
  }

  deliver(data: Buffer): void {
    if (data.length > 0 && !this.#hasEnded && !this.push(data)) this.carrier.pause();
  }

  /** Nothing more will be delivered. */
  conclude(failure?: Error): void {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    this.#failure = failure;
    if (failure === undefined) this.push(null);
    else this.#failOnceRead();
  }

  override read(size?: number): Buffer | null {
    const data = super.read(size);
    this.#failOnceRead();
    return data;
  }

  #failOnceRead(): void {
    if (this.#failure !== undefined && this.readableLength === 0) setImmediate(() => this.destroy(this.#failure));
  }

  override _read(): void {
    this.carrier.resume();
  }

  override _writev(chunks: { chunk: Buffer }[], done: () => void): void {
    const data = chunks.length === 1 ? chunks[0]!.chunk : Buffer.concat(chunks.map(({ chunk }) => chunk));
    const writeFrom = (at: number) => {
      if (at >= data.length || this.#hasEnded) done();
      else this.carrier.write(data.subarray(at, at + piece_bytes_max), () => writeFrom(at + piece_bytes_max));
    };
    writeFrom(0);
  }

  override _final(done: () => void): void {
    this.carrier.end();
    done();
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.#hasEnded = true;
    this.carrier.close();
    done(error);
  }
}
