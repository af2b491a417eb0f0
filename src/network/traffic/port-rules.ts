import { responseBuckets_s } from '../../model/metrics/event-metrics.js';
import { timedFlag } from '../kernel/identifiers.js';
import { clearFlag, ourConnections, setFlag } from '../kernel/nft-expressions.js';
import type { RuleSet } from '../tools/nft-ruleset.js';

// Counts and times by published TCP port what request-rules.ts sees. The rules are the same for any number of ports: the kernel adds each port to a set,
// with a counter.
//
// nftables cannot subtract times. So a request puts its connection into one set for each bucket of the histogram, from which the kernel removes it
// after the bucket's time. The first set that still has it when the response comes is its bucket.

/** Of each port. All are counted; timing one costs twenty changes of sets. */
const timedPerSecond_max = 50;

export const statusClasses = ['2', '3', '4', '5'] as const;

/** Names of the sets that have a counter for each port. `bucket` is an index of `responseBuckets_s`, or its length for slower responses. */
export const portSets = {
  requests: 'requests',
  responses: (statusClass: string) => `responses_${statusClass}xx`,
  bucket: (bucket: number) => `bucket_${bucket}`,
};

const pending = (bucket: number) => `pending_${bucket}`;
const port = 'ct original proto-dst';
const count = (set: string) => `meta l4proto tcp add @${set} { ${port} counter }`;

/** The chains `port_…` are called by request-rules.ts. Unless `isCounted`, all are empty. */
export function portRules(isCounted: boolean) {
  const buckets = [...responseBuckets_s.keys()];
  const slowest = portSets.bucket(buckets.length);
  const byPort = [
    'sampled',
    portSets.requests,
    ...statusClasses.map(portSets.responses),
    ...buckets.map(portSets.bucket),
    slowest,
  ];
  const dynamicSet = (type: string): RuleSet => ({ kind: 'set', type: `${type}; size 65535`, elements: new Map() });
  const sets = new Map(byPort.map((name) => [name, dynamicSet('type inet_service; flags dynamic')]));
  for (const [bucket, seconds] of responseBuckets_s.entries()) {
    sets.set(pending(bucket), dynamicSet(`typeof ct id; flags dynamic,timeout; timeout ${seconds * 1000}ms`));
  }
  const chains: Record<string, string[]> = {
    port_request: [
      count(portSets.requests),
      `meta l4proto tcp add @sampled { ${port} limit rate ${timedPerSecond_max}/second burst ${timedPerSecond_max} packets } goto start_timer`,
    ],
    start_timer: [`${buckets.map((bucket) => `update @${pending(bucket)} { ct id }`).join(' ')} ${setFlag(timedFlag)}`],
    port_answer: [`${ourConnections(timedFlag, timedFlag)} goto stop_timer`],
    stop_timer: [
      `${clearFlag(timedFlag)} jump count_bucket`,
      ...buckets.map((bucket) => `delete @${pending(bucket)} { ct id }`),
    ],
    count_bucket: [
      ...buckets.map((bucket) => `ct id @${pending(bucket)} ${count(portSets.bucket(bucket))} return`),
      count(slowest),
    ],
  };
  for (const digit of statusClasses) chains[`port_status_${digit}`] = [count(portSets.responses(digit))];
  if (!isCounted) for (const name of Object.keys(chains)) chains[name] = [];
  return { sets, chains };
}
