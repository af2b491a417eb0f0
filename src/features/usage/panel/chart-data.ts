import type { ReplicaCount } from '../../../api/dashboard/replica-count.js';
import { bytesText } from '../../../dashboard/data/format.js';
import type { UsageHistory } from '../history/responses.js';

export interface ChartPoint {
  /** The start of its step, in seconds since 1970. */
  time: number;
  value: number | null;
  /** Why it has no value, or one that may be too low. */
  note?: 'not measured' | 'partly measured' | 'no requests' | undefined;
  /** Drawn dashed: a node's capacity, or the desired replicas. */
  bound?: number | null | undefined;
}

export interface ChartData {
  unit: keyof typeof unitFormats;
  step_s: number;
  /** One for each step, oldest first. */
  points: readonly ChartPoint[];
  /** Times of deployments. */
  marks?: readonly number[];
}

/** A small value is never rounded to 0. */
const rounded = (value: number) =>
  value.toLocaleString('en-GB', value < 10 ? { maximumSignificantDigits: 2 } : { maximumFractionDigits: 0 });

export const unitFormats = {
  cores: rounded,
  count: rounded,
  bytes: bytesText,
  rate: (value: number) => `${rounded(value)}/s`,
  seconds: (value: number) => (value < 1 ? `${rounded(value * 1000)} ms` : `${rounded(value)} s`),
};

export const timeOfDay = (time_s: number) =>
  new Date(time_s * 1000).toLocaleTimeString('en-GB', { timeStyle: 'short' });

/** The last `period_s` of one series. */
export function chartPoints<Name extends string>(
  history: UsageHistory<Name>,
  name: Name,
  period_s: number,
): ChartPoint[] {
  const partial = new Set(history.Partial[name]);
  const points = history.Times.map((time, at): ChartPoint => {
    const value = history.Series[name][at] ?? null;
    return { time, value, note: value === null ? 'not measured' : partial.has(at) ? 'partly measured' : undefined };
  });
  return points.slice(-Math.ceil(period_s / history.StepSeconds));
}

export interface ReplicaCounts {
  /** Milliseconds since 1970. */
  since: number;
  counts: readonly ReplicaCount[];
}

/** The fewest replicas of each step, so that a short dip shows; the last point is the present. */
export function replicaChartData({ since, counts }: ReplicaCounts, now_ms: number): ChartData {
  const step_ms = 10_000;
  // The browser's clock may differ from the manager's, which keeps an hour.
  const end_ms = Math.max(Math.min(now_ms, since + 3_600_000), since, (counts.at(-1)?.at ?? 0) + step_ms);
  const points: ChartPoint[] = [];
  for (let start_ms = since; start_ms <= end_ms; start_ms += step_ms) {
    const count = counts.findLast(({ at }) => at < start_ms + step_ms);
    if (count === undefined) continue;
    // That a service began without tasks is no loss.
    const value = count.at >= start_ms && count !== counts[0] ? count.low : count.running;
    points.push({ time: start_ms / 1000, value, bound: count.desired });
  }
  return { unit: 'count', step_s: step_ms / 1000, points };
}

export function describePoint({ unit }: ChartData, { value, note, bound }: ChartPoint): string {
  const format = unitFormats[unit];
  const amount = value !== null && (bound ? `${format(value)} of ${format(bound)}` : format(value));
  return [amount, note].filter(Boolean).join(', ');
}

/** The chart in words. */
export function describeChart({ unit, points, step_s }: ChartData): string {
  const format = unitFormats[unit];
  const values = points.flatMap(({ value }) => value ?? []);
  const [low, high] = [Math.min(...values), Math.max(...values)];
  const peak = points.findLast(({ value }) => value === high);
  const range =
    peak &&
    (format(low) === format(high)
      ? `steady at ${format(high)}`
      : `${format(low)} to ${format(high)}, peak at ${timeOfDay(peak.time)}`);
  const gaps = ['not measured', 'partly measured'].map((kind) => {
    const minutes = Math.ceil((points.filter(({ note }) => note === kind).length * step_s) / 60);
    return minutes > 0 && `${minutes < 120 ? `${minutes} min` : `${rounded(minutes / 60)} h`} ${kind}`;
  });
  return [range, ...gaps].filter(Boolean).join('; ');
}
