import type { MetricLabels, Metrics } from '../../model/metrics/metrics.js';

/** What is counted of one port. */
export class PortMetrics {
  private labels: MetricLabels = {};

  constructor(
    private readonly protocol: 'tcp' | 'udp',
    private readonly metrics: Metrics | undefined,
  ) {}

  /** See Metrics. */
  get isWatched(): boolean {
    return this.metrics?.isWatched === true;
  }

  setPort(port: number): void {
    this.labels = { protocol: this.protocol, port: String(port) };
  }

  opened(): void {
    const metrics = this.metrics?.child('port');
    metrics?.count('connections_total', this.labels);
    metrics?.count('open_connections', this.labels);
  }

  /** A task has accepted a connection, after this time. */
  accepted(after_ms: number): void {
    const metrics = this.metrics?.child('port');
    metrics?.count('accepted_total', this.labels);
    metrics?.count('connect_seconds_total', this.labels, Math.max(0, after_ms) / 1000);
  }

  requested(count = 1): void {
    this.metrics?.child('port').count('requests_total', this.labels, count);
  }

  /** `statusClass`: the first digit of the status of HTTP responses. */
  responded(statusClass: string, count = 1): void {
    this.metrics?.child('port').count('responses_total', { ...this.labels, code: `${statusClass}xx` }, count);
  }

  /** A response began this long after its request. */
  timed(after_ms: number): void {
    this.metrics?.child('port').observe('response_seconds', Math.max(0, after_ms) / 1000, this.labels);
  }

  closed(): void {
    this.metrics?.child('port').count('open_connections', this.labels, -1);
  }

  failed(): void {
    this.metrics?.child('port').count('errors_total', this.labels);
  }
}
