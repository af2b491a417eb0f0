import type { MetricLabels, PartMetrics } from '../../../model/metrics/metrics.js';
import type { HttpRoute } from '../../../model/types.js';
import type { HostTraffic } from '../proxy/configuration.js';

const codes = ['1xx', '2xx', '3xx', '4xx', '5xx'];

const keyOf = (host: string, service: string) => `${host} ${service}`;

/** Turns what a node's proxy has counted into the metrics `shoal_http_*`. */
export class HostMetrics {
  /** By id of the service. */
  private names = new Map<string, string>();
  private served = new Set<string>();
  private readonly series = new Map<string, MetricLabels>();

  constructor(private readonly metrics: PartMetrics<'responses_total' | 'response_seconds_total'> | undefined) {}

  /** `routes`: the node's present ones. Series of hosts that have left them are forgotten, so that passing names do not use up the limit. */
  add(traffic: readonly HostTraffic[], routes: ReadonlyMap<string, HttpRoute>): void {
    const { metrics } = this;
    if (metrics === undefined) return;
    this.follow(routes);
    for (const { host, serviceID, answers, duration_s } of traffic) {
      const service = serviceID === '' ? '' : this.names.get(serviceID);
      if (service === undefined || !this.served.has(keyOf(host, service))) continue;
      const labels = { host, service };
      this.series.set(keyOf(host, service), labels);
      metrics.count('response_seconds_total', labels, Math.max(0, duration_s));
      for (const [at, code] of codes.entries()) {
        const count = answers[at] ?? 0;
        if (count > 0) metrics.count('responses_total', { ...labels, code }, count);
      }
    }
  }

  private follow(routes: ReadonlyMap<string, HttpRoute>): void {
    this.names = new Map();
    this.served = new Set([keyOf('', '')]);
    for (const { ServiceID, ServiceName, Hosts } of routes.values()) {
      this.names.set(ServiceID, ServiceName);
      for (const host of Hosts.length > 0 ? Hosts : ['']) this.served.add(keyOf(host, ServiceName));
    }
    for (const [key, labels] of this.series) {
      if (this.served.has(key)) continue;
      this.series.delete(key);
      this.metrics?.remove('response_seconds_total', labels);
      for (const code of codes) this.metrics?.remove('responses_total', { ...labels, code });
    }
  }
}
