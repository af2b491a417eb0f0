/** A response that is no download is complete by then. */
const response_ms = 1_000;
/** After this silence, a client is more likely to be subscribed or blocked than to await a response. */
const silence_ms = 10_000;
/** A transfer is faster than this, and this many times larger than the traffic in the other direction. */
const transfer = { bytesPerSecond_min: 8_000, ratio_min: 100 };

/** Tells an endless stream or session from a request in progress, by the traffic of a TCP connection since its task left rotation. */
export class StreamDetector {
  readonly #began_ms: number;
  #active_ms: number;
  #responded_ms: number | undefined;
  #client_bytes = 0;
  #task_bytes = 0;

  constructor(now_ms: number) {
    this.#began_ms = this.#active_ms = now_ms;
  }

  record(client_bytes: number, task_bytes: number, now_ms: number): void {
    this.#client_bytes += client_bytes;
    this.#task_bytes += task_bytes;
    this.#active_ms = now_ms;
    if (task_bytes > 0) this.#responded_ms ??= now_ms;
  }

  isStream(now_ms: number): boolean {
    if (now_ms - this.#active_ms >= silence_ms) return true;
    if (now_ms - (this.#responded_ms ?? now_ms) < response_ms) return false;
    const more_bytes = Math.max(this.#client_bytes, this.#task_bytes);
    const isOneWay = more_bytes >= transfer.ratio_min * Math.min(this.#client_bytes, this.#task_bytes);
    return !isOneWay || more_bytes < (transfer.bytesPerSecond_min * (now_ms - this.#began_ms)) / 1000;
  }
}
