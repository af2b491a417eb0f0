import type { MetricName, MetricPart } from './event-metrics.js';

export type MetricLabels = Readonly<Record<string, string>>;

/**
 * Counts what happens: `metrics?.child('raft').count('…')`. Parts of the program have it in their `Runtime`, or none in tests and
 * simulations. Which metrics there are is in event-metrics.ts.
 */
export interface Metrics {
  child<P extends MetricPart>(part: P): PartMetrics<MetricName<P>>;
  /** Whether the metrics were ever read. Until then, what would cost time for each request is not counted. */
  readonly isWatched: boolean;
  /** Has `collect` called, and awaited, each time before the metrics are read. It replaces the former one of this part. Must not reject. */
  onRead(part: MetricPart, collect: () => Promise<void>): void;
}

/** The metrics of one part of the program. */
export interface PartMetrics<Name extends string = string> {
  /** Adds to a counter or a gauge; only a gauge can go down. */
  count(name: Name, labels?: MetricLabels, by?: number): void;
  observe(name: Name, seconds: number, labels?: MetricLabels): void;
  /** The returned function records the time since the call. */
  startTimer(name: Name, labels?: MetricLabels): () => void;
  /** Forgets a series, because what it is about was removed. */
  remove(name: Name, labels: MetricLabels): void;
}
