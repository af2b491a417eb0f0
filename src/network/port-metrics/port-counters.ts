import type { Logger } from 'winston';
import type { Metrics } from '../../model/metrics/metrics.js';
import type { KernelTools } from '../tools/kernel-tools.js';
import { NftCounters } from '../tools/nft-counters.js';
import { KernelRequests } from './kernel-requests.js';

/** The counter of connections to a published port, one packet each: the others pass no rule of it. `ports`: a port, or `<first>_<last>` of a range. */
export const connectionCounter = (protocol: string, ports: string) => `pub_${protocol}_${ports}`;
/** The counter of connections to a published port that tasks have refused. */
export const refusalCounter = (ports: string) => `refused_tcp_${ports}`;

const metricNames = { pub: 'connections_total', refused: 'errors_total' } as const;

/** Adds to the metrics of published ports what the kernel has counted. All ports are read at once, when metrics are. */
export class PortCounters {
  private readonly counters: NftCounters;
  private readonly requests: KernelRequests | undefined;

  /** `readsPayload`: whether rules can match the payload of packets, as those for requests do. */
  constructor(
    tools: KernelTools,
    private readonly metrics: Metrics,
    log: Logger,
    { readsPayload } = { readsPayload: true },
  ) {
    this.requests = readsPayload ? new KernelRequests({ tools, metrics, log }) : undefined;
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
    if (hasTcpPorts) await this.requests?.collect();
  }
}
