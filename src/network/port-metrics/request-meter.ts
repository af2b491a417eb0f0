import type { PortMetrics } from './port-metrics.js';

/**
 * Counts and times the requests of one TCP connection. A request begins with the client's first data, and again after each final HTTP/1 response. So
 * a connection of any other protocol, TLS included, is one request. Its time ends with the task's next data.
 */
export class RequestMeter {
  /** Whether a request has had no final response yet. */
  isRequested = false;
  private began_ms: number | undefined;

  constructor(private readonly metrics: PortMetrics) {}

  fromClient(now_ms: number): void {
    if (this.isRequested || !this.metrics.isWatched) return;
    this.isRequested = true;
    this.began_ms = now_ms;
    this.metrics.requested();
  }

  /** `statusClass`: the first digit of the status, if the data begin a final HTTP/1 response. */
  fromTask(statusClass: string | undefined, now_ms: number): void {
    if (this.began_ms !== undefined) this.metrics.timed(now_ms - this.began_ms);
    this.began_ms = undefined;
    if (!this.isRequested || statusClass === undefined) return;
    this.isRequested = false;
    this.metrics.responded(statusClass);
  }
}
