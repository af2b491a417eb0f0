import { useEffect, useState } from 'preact/hooks';
import type { ServiceRow } from '../../../api/dashboard/live-data.js';
import type { ReplicaCount } from '../../../api/dashboard/replica-count.js';
import { requestJSON } from '../../data/api.js';
import { agoText } from '../../data/format.js';

const hour_ms = 60 * 60 * 1000;
/** What is known must be worth looking at. */
const shown_ms = 60_000;
const width = 600;
const height = 60;

interface History {
  since: number;
  counts: readonly ReplicaCount[];
}

/** The number of replicas in the last hour, and how many there were to be. */
export function ReplicaChart({ service }: { service: ServiceRow }) {
  const running = service.health.Ready;
  const [history, setHistory] = useState<History>();
  useEffect(() => {
    const load = () =>
      requestJSON<History>('GET', `/shoal/services/${service.id}/replicas`).then(setHistory, () => undefined);
    void load();
    const timer = setInterval(load, 30_000);
    return () => clearInterval(timer);
  }, [service.id, running, service.replicas]);
  const now = Date.now();
  if (history === undefined || history.counts.length === 0 || now - history.since < shown_ms) return null;
  const { counts, since } = history;
  const from = Math.max(since, now - hour_ms);
  const span_ms = now - from;
  const most = Math.max(1, ...counts.flatMap((count) => [count.running, count.low, count.desired ?? 0]));
  const x = (at: number) => Math.round(((Math.max(at, from) - from) / span_ms) * width * 10) / 10;
  const y = (count: number) => Math.round((1 - count / most) * (height - 4) * 10) / 10 + 2;
  const spans = counts.map((count, at) => ({
    ...count,
    begin: x(count.at),
    end: x(counts[at + 1]?.at ?? now),
    // That a service began without tasks is no loss.
    low: at === 0 ? count.running : count.low,
  }));
  const line = (countOf: (count: ReplicaCount) => number) =>
    spans.map((span) => `${span.begin},${y(countOf(span))} ${span.end},${y(countOf(span))}`).join(' ');
  const lowest = spans.filter(({ end }) => end > 0).reduce((least, { low }) => Math.min(least, low), most);
  return (
    <section aria-label="Number of replicas">
      <h2>
        Replicas over time
        <span class="note">{lowest === most ? `always ${most}` : `${lowest} to ${most}`}</span>
      </h2>
      <svg class="replica-chart" viewBox={`0 0 ${width} ${height}`} preserveAspectRatio="none" aria-hidden="true">
        <polyline class="desired" points={line(({ desired = 0 }) => desired)} />
        <polygon
          class="running"
          points={`${x(since)},${height} ${line((count) => count.running)} ${width},${height}`}
        />
        {spans
          .filter(({ low, running }) => low < running)
          .map(({ at, begin, low, running }) => (
            <line key={at} class="dip" x1={begin} x2={begin} y1={y(low)} y2={y(running)} />
          ))}
      </svg>
      <p class="chart-scale">
        <span>{agoText(span_ms)} ago</span>
        <span>now</span>
      </p>
    </section>
  );
}
