import { Counter, Gauge, Histogram, Registry } from 'prom-client';
import { eventMetrics, type MetricDescription, type MetricPart } from '../../model/metrics/event-metrics.js';
import type { MetricLabels, Metrics, PartMetrics } from '../../model/metrics/metrics.js';
import { SeriesLimit } from './series-limit.js';

/** Everything that this process has counted since its start (event-metrics.ts), for Prometheus. */
export class MetricsRegistry implements Metrics {
  isWatched = false;
  private readonly registry = new Registry();
  private readonly parts = new Map<string, PartMetrics>();
  private readonly collectors = new Map<MetricPart, () => Promise<void>>();

  constructor() {
    for (const [part, { prefix, metrics }] of Object.entries(eventMetrics)) {
      this.parts.set(part, new RegisteredMetrics(this.registry, prefix, metrics));
    }
  }

  child(part: MetricPart): PartMetrics {
    return this.parts.get(part)!;
  }

  onRead(part: MetricPart, collect: () => Promise<void>): void {
    this.collectors.set(part, collect);
  }

  /** In Prometheus' text format. */
  async text(): Promise<string> {
    this.isWatched = true;
    await Promise.all([...this.collectors.values()].map((collect) => collect()));
    return this.registry.metrics();
  }
}

interface RegisteredMetric {
  limit: SeriesLimit;
  add(labels: MetricLabels, value: number): void;
  remove(labels: MetricLabels): void;
}

class RegisteredMetrics implements PartMetrics {
  private readonly metrics: ReadonlyMap<string, RegisteredMetric>;

  constructor(registry: Registry, prefix: string, descriptions: Readonly<Record<string, MetricDescription>>) {
    this.metrics = new Map(
      Object.entries(descriptions).map(([name, description]) => [
        name,
        registerMetric(registry, `${prefix}${name}`, description),
      ]),
    );
  }

  count(name: string, labels: MetricLabels = {}, by = 1): void {
    const metric = this.metrics.get(name)!;
    metric.add(metric.limit.admit(labels), by);
  }

  observe(name: string, seconds: number, labels: MetricLabels = {}): void {
    this.count(name, labels, seconds);
  }

  startTimer(name: string, labels?: MetricLabels): () => void {
    const began_ms = performance.now();
    return () => this.observe(name, (performance.now() - began_ms) / 1000, labels);
  }

  remove(name: string, labels: MetricLabels): void {
    const metric = this.metrics.get(name)!;
    if (metric.limit.release(labels)) metric.remove(labels);
  }
}

function registerMetric(registry: Registry, name: string, description: MetricDescription): RegisteredMetric {
  const { type, help, labels = [], initial = [], buckets } = description;
  const options = { name, help, labelNames: labels, registers: [registry] };
  const limit = new SeriesLimit(description);
  if (type === 'histogram') {
    const histogram = new Histogram({ ...options, ...(buckets && { buckets: [...buckets] }) }); // its default buckets are Docker's, too
    for (const series of initial) histogram.zero(series);
    return {
      limit,
      add: (series, value) => histogram.observe(series, value),
      remove: (series) => histogram.remove(series),
    };
  }
  const metric = type === 'counter' ? new Counter(options) : new Gauge(options);
  for (const series of initial) metric.inc(series, 0);
  return { limit, add: (series, value) => metric.inc(series, value), remove: (series) => metric.remove(series) };
}
