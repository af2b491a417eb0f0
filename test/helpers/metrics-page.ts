import { scrapedMetrics } from '../../src/api/metrics/scraped-metrics.js';
import { otherLabel, seriesMax } from '../../src/api/metrics/series-limit.js';
import { eventMetrics, type MetricDescription } from '../../src/model/metrics/event-metrics.js';

const descriptions: Readonly<Record<string, MetricDescription>> = {
  ...scrapedMetrics,
  ...Object.fromEntries(
    Object.values(eventMetrics).flatMap(({ prefix, metrics }) =>
      Object.entries(metrics).map(([name, description]) => [`${prefix}${name}`, description]),
    ),
  ),
};

const sorted = Object.entries(descriptions).sort(([a], [b]) => (a < b ? -1 : 1));

function row([name, { type, labels = [], help }]: [string, MetricDescription]): string {
  const series = labels.length === 0 ? name : `${name}{${labels.join(',')}}`;
  return `| \`${series}\` | ${type} | ${help.replace(/\.$/, '')} |`;
}

/** docs/reference/metrics.md */
export function metricsPage(): string {
  const isOwn = ([name]: [string, MetricDescription]) => name.startsWith('shoal_');
  return `# Metrics

Generated from the code by \`npm run docs\`. [Monitoring](../guide/monitoring.md) says how to switch them on.

A metric whose labels name services, nodes, networks or ports has at most ${seriesMax.toLocaleString('en')} series with names of their own; the rest is summed up in series with the
label value \`${otherLabel}\` (of remaining times and of being up, the least). Every manager reports the cluster's state as it has it; what the leader counts, add up over the managers.

## Shoal's own

| metric | type | meaning |
|---|---|---|
${sorted.filter(isOwn).map(row).join('\n')}

## Docker's

These have the types, labels and buckets of \`dockerd --metrics-addr\`. Actions cover only what Shoal does at the engine.

${sorted
  .filter((metric) => !isOwn(metric))
  .map(([name]) => `- \`${name}\``)
  .join('\n')}
`;
}
