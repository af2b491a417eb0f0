import { Counter, Gauge, Registry } from 'prom-client';
import type { MetricLabels } from '../../model/metrics/metrics.js';
import { type ScrapedMetricName, scrapedMetrics } from './scraped-metrics.js';
import { SeriesLimit } from './series-limit.js';

interface Series {
  labels: MetricLabels;
  value: number;
}

/** The metrics that are computed for one request. */
export class Scrape {
  private readonly metrics = new Map<ScrapedMetricName, { limit: SeriesLimit; series: Map<string, Series> }>();

  add(name: ScrapedMetricName, value: number, given: MetricLabels = {}): void {
    const description = scrapedMetrics[name]!;
    const metric = this.metrics.getOrInsertComputed(name, () => ({
      limit: new SeriesLimit(description),
      series: new Map(),
    }));
    const labels = metric.limit.admit(given);
    const key = Object.values(labels).join('\0');
    const same = metric.series.get(key);
    if (same === undefined) metric.series.set(key, { labels, value });
    else same.value = description.combine === 'minimum' ? Math.min(same.value, value) : same.value + value;
  }

  /** In Prometheus' text format. */
  text(): Promise<string> {
    const registry = new Registry();
    for (const [name, { series }] of this.metrics) {
      const { type, help, labels = [] } = scrapedMetrics[name]!;
      const options = { name, help, labelNames: labels, registers: [registry] };
      const metric = type === 'counter' ? new Counter(options) : new Gauge(options);
      for (const one of series.values()) metric.inc(one.labels, one.value);
    }
    return registry.metrics();
  }
}
