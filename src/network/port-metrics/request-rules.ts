import { responseBuckets_s } from '../../model/metrics/event-metrics.js';
import { nodeNumberMask, requestedFlag, timedFlag, virtualIPFlag } from '../kernel/identifiers.js';
import { clearFlag, hasStatusClass, isHttpResponse, ourConnections, setFlag } from '../kernel/nft-expressions.js';
import type { RuleSet, Ruleset } from '../tools/nft-ruleset.js';

// The table `ip shoal_requests` counts and times the requests to published TCP ports, as request-meter.ts does in user space. Its rules are the same for
// any number of ports: the kernel adds each port to a set, with a counter.
//
// nftables cannot subtract times. So a request puts its connection into one set for each bucket of the histogram, from which the kernel removes it
// after the bucket's time. The first set that still has it when the response comes is its bucket.

/** Of each port. All are counted; timing one costs twenty changes of sets. */
const timedPerSecond_max = 50;

export const statusClasses = ['2', '3', '4', '5'] as const;

/** Names of the sets that have a counter for each port. `bucket` is an index of `responseBuckets_s`, or its length for slower responses. */
export const requestCounters = {
  requests: 'requests',
  responses: (statusClass: string) => `responses_${statusClass}xx`,
  bucket: (bucket: number) => `bucket_${bucket}`,
};

const pending = (bucket: number) => `pending_${bucket}`;
const port = 'ct original proto-dst';
const count = (set: string) => `meta l4proto tcp add @${set} { ${port} counter }`;
/** Two bytes, since some systems send one as a keep-alive probe. */
const hasPayload = '@ih,0,16 <= 0xffff';

export function requestRuleset(): Ruleset {
  const buckets = [...responseBuckets_s.keys()];
  const slowest = requestCounters.bucket(buckets.length);
  const byPort = [
    'sampled',
    requestCounters.requests,
    ...statusClasses.map(requestCounters.responses),
    ...buckets.map(requestCounters.bucket),
    slowest,
  ];
  const dynamicSet = (type: string): RuleSet => ({ kind: 'set', type: `${type}; size 65535`, elements: new Map() });
  const sets = new Map(byPort.map((name) => [name, dynamicSet('type inet_service; flags dynamic')]));
  for (const [bucket, seconds] of responseBuckets_s.entries()) {
    sets.set(pending(bucket), dynamicSet(`typeof ct id; flags dynamic,timeout; timeout ${seconds * 1000}ms`));
  }
  const balancedHere = [
    `${ourConnections(0, nodeNumberMask + virtualIPFlag)} meta l4proto tcp ${hasPayload} goto data`,
  ];
  const chain = (...rules: string[]) => ({ hook: '', rules });
  const chains = {
    leaving: { hook: 'type filter hook postrouting priority 81; policy accept', rules: balancedHere },
    arriving: { hook: 'type filter hook input priority 81; policy accept', rules: balancedHere },
    data: chain(
      `ct direction original ${ourConnections(0, requestedFlag)} goto client_data`,
      `ct direction reply ${ourConnections(requestedFlag, requestedFlag)} goto task_data`,
    ),
    client_data: chain(
      `${setFlag(requestedFlag)} ${count(requestCounters.requests)}`,
      `meta l4proto tcp add @sampled { ${port} limit rate ${timedPerSecond_max}/second burst ${timedPerSecond_max} packets } goto start_timer`,
    ),
    start_timer: chain(
      `${buckets.map((bucket) => `update @${pending(bucket)} { ct id }`).join(' ')} ${setFlag(timedFlag)}`,
    ),
    task_data: chain(`${ourConnections(timedFlag, timedFlag)} jump stop_timer`, `${isHttpResponse} goto http_response`),
    stop_timer: chain(
      `${clearFlag(timedFlag)} jump count_bucket`,
      ...buckets.map((bucket) => `delete @${pending(bucket)} { ct id }`),
    ),
    count_bucket: chain(
      ...buckets.map((bucket) => `ct id @${pending(bucket)} ${count(requestCounters.bucket(bucket))} return`),
      count(slowest),
    ),
    http_response: chain(
      ...statusClasses.map(
        (digit) =>
          `${hasStatusClass(digit)} ${clearFlag(requestedFlag)} ${count(requestCounters.responses(digit))} accept`,
      ),
    ),
  };
  return { family: 'ip', sets, chains: new Map(Object.entries(chains)) };
}
