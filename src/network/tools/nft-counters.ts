import { counterIncreases } from '../../model/metrics/counter-increase.js';
import { tableName } from '../kernel/identifiers.js';
import type { KernelTools } from './kernel-tools.js';
import type { Ruleset } from './nft-ruleset.js';

interface ListedCounter {
  counter?: { name: string; packets: number };
}

/** Reads all counters of one of our tables with one command. */
export class NftCounters {
  private last = new Map<string, number>();

  constructor(
    private readonly tools: KernelTools,
    private readonly family: Ruleset['family'],
  ) {}

  /** The packets of each counter since the last call. Throws what the tools throw. */
  async increases(): Promise<Map<string, number>> {
    const listing = await this.tools.run('nft', ['-j', 'list', 'counters', 'table', this.family, tableName]);
    const listed = listing === '' ? [] : (JSON.parse(listing) as { nftables: ListedCounter[] }).nftables;
    const { last } = this;
    this.last = new Map(listed.flatMap(({ counter }) => (counter ? [[counter.name, counter.packets]] : [])));
    return counterIncreases(last, this.last);
  }
}
