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

function tableOf(isListed: (name: string) => boolean): string {
  const rows = Object.entries(descriptions)
    .filter(([name]) => isListed(name))
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([name, { type, labels = [], help }]) => {
      const listed = labels.map((label) => `\`${label}\``).join(', ');
      return `| \`${name}\` | ${type} | ${listed} | ${help.replace(/\.$/, '')} |`;
    });
  return `| metric | type | labels | meaning |\n|---|---|---|---|\n${rows.join('\n')}`;
}

/** docs/reference/metrics.md */
export function metricsPage(): string {
  const isOwn = (name: string) => name.startsWith('shoal_');
  return `# Metrics

Generated from the code by \`npm run docs\`. [Monitoring](../guide/monitoring.md) says how to switch them on.

A metric whose labels name services, nodes, networks or ports has at most ${seriesMax.toLocaleString('en')} series with names of their own; the rest is summed up in series with the
label value \`${otherLabel}\` (of remaining times and of being up, the least). Every manager reports the cluster's state as it has it; what the leader counts, add up over the managers.

## Shoal's own

${tableOf(isOwn)}

## Docker's

Names, types, labels and buckets are those of \`dockerd --metrics-addr\`. \`engine_daemon_container_actions_seconds\` and \`engine_daemon_image_actions_seconds\` cover what
Shoal does at the engine; the engine's own metrics address has the rest.

${tableOf((name) => !isOwn(name))}
`;
}
