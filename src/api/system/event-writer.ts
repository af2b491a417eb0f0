import type { ServerResponse } from 'node:http';

/** Writes events to a client. One that does not read is disconnected before it fills the memory. */
export class EventWriter {
  #backlog_bytes_max = 4 * 1024 * 1024;

  constructor(private readonly response: ServerResponse) {}

  /** The history has a bound of its own, and may be larger than the backlog. */
  writePast(text: string): void {
    this.#backlog_bytes_max += Buffer.byteLength(text);
    this.write(text);
  }

  write(data: string | Buffer): void {
    const { response } = this;
    if (data.length === 0 || response.destroyed || response.writableEnded) return;
    response.write(data);
    if (response.writableLength > this.#backlog_bytes_max) response.destroy();
  }
}
