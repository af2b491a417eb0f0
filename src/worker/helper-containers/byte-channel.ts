import { Duplex } from 'node:stream';

/** What carries the bytes of a ByteChannel. */
export interface ByteCarrier {
  /** Takes `batch_bytes_max` at most. Calls back when it can take more, also if it has failed: the reason comes with the end of what is read. */
  write(pieces: readonly Buffer[], done: () => void): void;
  end(): void;
  pause(): void;
  resume(): void;
  close(): void;
}

/** Large enough that the cost of a message does not count, and well below what the cluster port takes from a worker. */
export const batch_bytes_max = 256 * 1024;
const buffered_bytes_max = 1024 * 1024;

/** The bytes to and from a copier, with back-pressure both ways. A failure comes after the data before it, in which the copier may say why. */
export class ByteChannel extends Duplex {
  #failure: Error | undefined;
  #hasEnded = false;

  constructor(private readonly carrier: ByteCarrier) {
    super({ highWaterMark: buffered_bytes_max });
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
    const batches = inBatches(chunks.map(({ chunk }) => chunk));
    const writeNext = () => {
      const batch = batches.next().value;
      if (batch === undefined || this.#hasEnded) done();
      else this.carrier.write(batch, writeNext);
    };
    writeNext();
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

/** Without a copy: for every 64 MB of buffers that a daemon allocates, V8 may collect its whole heap. */
function* inBatches(chunks: readonly Buffer[]): Generator<Buffer[], undefined> {
  let [batch, room]: [Buffer[], number] = [[], batch_bytes_max];
  for (const chunk of chunks) {
    for (let at = 0; at < chunk.length;) {
      const piece = chunk.subarray(at, at + room);
      batch.push(piece);
      at += piece.length;
      room -= piece.length;
      if (room > 0) continue;
      yield batch;
      [batch, room] = [[], batch_bytes_max];
    }
  }
  if (batch.length > 0) yield batch;
}
