import { responseBuckets_s } from '../../model/metrics/event-metrics.js';
import type { Metrics } from '../../model/metrics/metrics.js';
import type { KernelTools } from '../tools/kernel-tools.js';
import { NftCounters } from '../tools/nft-counters.js';
import type { KernelTraffic } from './kernel-traffic.js';
import { PortMetrics } from './port-metrics.js';
import { portSets, statusClasses } from './port-rules.js';

/** The counter of connections to a published port, one packet each: the others pass no rule of it. `ports`: a port, or `<first>_<last>` of a range. */
export const connectionCounter = (protocol: string, ports: string) => `pub_${protocol}_${ports}`;
/** The counter of connections to a published port that tasks have refused. */
export const refusalCounter = (ports: string) => `refused_tcp_${ports}`;

const metricNames = { pub: 'connections_total', refused: 'errors_total' } as const;

/** Of a port in one reading. Each is one call of the histogram, and the reading before may have been weeks ago. */
const observations_max = 20_000;

/** The time that stands for each bucket in the sum of the histogram: its middle, and twice the last bound for slower responses. */
const typicalTimes_s = [
  ...responseBuckets_s.map((bound, at) => (bound + (responseBuckets_s[at - 1] ?? 0)) / 2),
  2 * responseBuckets_s.at(-1)!,
];

/** Adds to the metrics of published ports what the kernel has counted. All ports are read at once, when metrics are. */
export class PortCounters {
  private readonly counters: NftCounters;

  constructor(
    tools: KernelTools,
    private readonly metrics: Metrics,
    private readonly traffic: Pick<KernelTraffic, 'takePortCounts'>,
  ) {
    this.counters = new NftCounters(tools, 'ip');
  }

  /** Never rejects: without the table the kernel forwards nothing. */
  async collect(): Promise<void> {
    let hasTcpPorts = false;
    for (const [name, more] of await this.counters.increases().catch(() => [])) {
      const [, kind, protocol = '', ports = ''] = /^(pub|refused)_([a-z]+)_(\d+(?:_\d+)?)$/.exec(name) ?? [];
      if (kind === undefined) continue;
      const port = ports.replace('_', '-');
      this.metrics.child('port').count(metricNames[kind as keyof typeof metricNames], { protocol, port }, more);
      hasTcpPorts ||= protocol === 'tcp';
    }
    if (!hasTcpPorts) return;
    const counts = await this.traffic.takePortCounts().catch(() => new Map<string, number>());
    const ports = new Set([...counts.keys()].map((key) => Number(key.split(' ')[1])));
    for (const port of ports) this.recordRequests(port, (set) => counts.get(`${set} ${port}`) ?? 0);
  }

  private recordRequests(port: number, increaseOf: (set: string) => number): void {
    const metrics = new PortMetrics('tcp', this.metrics);
    metrics.setPort(port);
    metrics.requested(increaseOf(portSets.requests));
    for (const digit of statusClasses) metrics.responded(digit, increaseOf(portSets.responses(digit)));
    const timed = typicalTimes_s.map((_, bucket) => increaseOf(portSets.bucket(bucket)));
    const share = Math.min(1, observations_max / timed.reduce((sum, count) => sum + count));
    for (const [bucket, count] of timed.entries()) {
      for (let done = 0; done < count * share; done++) metrics.timed(1000 * typicalTimes_s[bucket]!);
    }
  }
}
