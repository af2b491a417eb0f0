import type { Logger } from 'winston';
import { messageOf } from '../../model/errors.js';
import { counterIncrease } from '../../model/metrics/counter-increase.js';
import { responseBuckets_s } from '../../model/metrics/event-metrics.js';
import type { Metrics } from '../../model/metrics/metrics.js';
import { requestTableName } from '../kernel/identifiers.js';
import type { KernelTools } from '../tools/kernel-tools.js';
import { parseNftListing } from '../tools/nft-listing.js';
import { renderRuleset } from '../tools/nft-ruleset.js';
import { PortMetrics } from './port-metrics.js';
import { requestCounters, requestRuleset, statusClasses } from './request-rules.js';

/** Of a port in one reading. Each is one call of the histogram, and the reading before may have been weeks ago. */
const observations_max = 20_000;

/** The time that stands for each bucket in the sum of the histogram: its middle, and twice the last bound for slower responses. */
const typicalTimes_s = [
  ...responseBuckets_s.map((bound, at) => (bound + (responseBuckets_s[at - 1] ?? 0)) / 2),
  2 * responseBuckets_s.at(-1)!,
];

/** Packets by port, then by the name of the set that counts them. */
type Counts = Map<number, Map<string, number>>;

/** Adds the requests that the kernel forwards to the metrics. The first reading creates the rules, so that a node that nobody watches has none. */
export class KernelRequests {
  /** Undefined while this process has no table. */
  private last: Counts | undefined;
  private hasWarned = false;

  constructor(private readonly options: { tools: KernelTools; metrics: Metrics; log: Logger }) {}

  /** Never rejects. */
  async collect(): Promise<void> {
    const { last } = this;
    const counts = last && (await this.read());
    if (last === undefined || counts === undefined) return this.createTable();
    this.last = counts;
    for (const [port, bySet] of counts) {
      this.record(port, (set) => counterIncrease(last.get(port)?.get(set), bySet.get(set) ?? 0));
    }
  }

  private record(port: number, increaseOf: (set: string) => number): void {
    const metrics = new PortMetrics('tcp', this.options.metrics);
    metrics.setPort(port);
    metrics.requested(increaseOf(requestCounters.requests));
    for (const digit of statusClasses) metrics.responded(digit, increaseOf(requestCounters.responses(digit)));
    const timed = typicalTimes_s.map((_, bucket) => increaseOf(requestCounters.bucket(bucket)));
    const share = Math.min(1, observations_max / timed.reduce((sum, count) => sum + count));
    for (const [bucket, count] of timed.entries()) {
      for (let done = 0; done < count * share; done++) metrics.timed(1000 * typicalTimes_s[bucket]!);
    }
  }

  /** Undefined if another program has deleted the table or its rules. */
  private async read(): Promise<Counts | undefined> {
    const text = await this.options.tools.run('nft', ['list', 'table', 'ip', requestTableName]).catch(() => '');
    const { sets, chains } = parseNftListing(text);
    if (chains.size === 0 || [...chains.values()].some((rules) => rules.length === 0)) return undefined;
    const counts: Counts = new Map();
    for (const [set, elements] of sets) {
      for (const element of elements) {
        const [, port, packets] = (/^(\d+) counter packets (\d+)/.exec(element) ?? []).map(Number);
        if (port !== undefined) counts.set(port, (counts.get(port) ?? new Map()).set(set, packets));
      }
    }
    return counts;
  }

  private async createTable(): Promise<void> {
    const { tools, log } = this.options;
    this.last = undefined;
    try {
      await tools.run('nft', ['-f', '-'], renderRuleset(requestRuleset(), requestTableName));
      this.last = new Map();
    } catch (error) {
      if (!this.hasWarned)
        log.warn('the kernel cannot count requests to published ports', { reason: messageOf(error) });
      this.hasWarned = true;
    }
  }
}
