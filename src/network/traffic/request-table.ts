import type { Logger } from 'winston';
import { SerialQueue } from '../../model/async/serial-queue.js';
import { messageOf } from '../../model/errors.js';
import { counterIncreases } from '../../model/metrics/counter-increase.js';
import { requestTableName } from '../kernel/identifiers.js';
import { type KernelTools, UnfinishedCommand } from '../tools/kernel-tools.js';
import { findDifference, type NftListing, parseNftListing } from '../tools/nft-listing.js';
import { type Ruleset, renderChange, renderRuleset } from '../tools/nft-ruleset.js';

/** The table of request-rules.ts for one family. No traffic depends on it, so it is compared with its rules only when it is read. */
export class RequestTable {
  private rules: Ruleset | undefined;
  private readonly last = { tasks: new Map<string, number>(), ports: new Map<string, number>() };
  private readonly commands = new SerialQueue();
  /** There may be a table of a former daemon. */
  private isUnknown = true;
  /** Why the rules could not be loaded. The next `apply` or reading tries again. */
  failure: string | undefined;

  constructor(
    private readonly family: Ruleset['family'],
    private readonly options: { tools: KernelTools; log: Logger },
    private readonly onReplaced: () => void,
  ) {}

  /** Keeps what was counted; undefined removes the table. Never rejects. */
  async apply(rules: Ruleset | undefined): Promise<void> {
    const before = this.rules;
    this.rules = rules;
    if (before === rules && !this.isUnknown) return;
    this.isUnknown = false;
    const change = this.failure === undefined && before && rules && renderChange(before, rules, requestTableName);
    if (change === '') return;
    await this.commands.run(() => (change ? this.send(change).catch(() => this.replace(rules)) : this.replace(rules)));
  }

  /** The packets since the last call, by counter. Throws if that is not known. */
  takeTaskCounts(): Promise<Map<string, number>> {
    return this.take('tasks', ({ counters }) => counters);
  }

  /** The same by `<set> <port>`. */
  takePortCounts(): Promise<Map<string, number>> {
    return this.take('ports', ({ sets }) => {
      const counts = new Map<string, number>();
      for (const [set, elements] of sets) {
        for (const element of elements) {
          const [, port, packets] = /^(\d+) counter packets (\d+)/.exec(element) ?? [];
          if (port !== undefined) counts.set(`${set} ${port}`, Number(packets));
        }
      }
      return counts;
    });
  }

  private take(kind: 'tasks' | 'ports', countsIn: (listing: NftListing) => Map<string, number>) {
    const { rules } = this;
    return this.commands.run(async () => {
      if (rules === undefined) return new Map<string, number>();
      const list = [...(kind === 'tasks' ? ['--terse'] : []), 'list', 'table', this.family, requestTableName];
      const text = await this.options.tools.run('nft', list).catch((error) => {
        if (error instanceof UnfinishedCommand) throw error; // replacing the table would lose its counts
        return '';
      });
      const listing = parseNftListing(text);
      const difference = this.failure ?? findDifference(listing, { ...rules, sets: new Map() });
      if (difference !== undefined) {
        await this.replace(rules);
        throw new Error(`requests were not counted: ${difference}`);
      }
      const before = this.last[kind];
      this.last[kind] = countsIn(listing);
      return counterIncreases(before, this.last[kind]);
    });
  }

  private async replace(rules: Ruleset | undefined): Promise<void> {
    const table = `table ${this.family} ${requestTableName}`;
    try {
      await this.send(rules ? renderRuleset(rules, requestTableName) : `${table}\ndelete ${table}\n`);
      for (const counts of Object.values(this.last)) counts.clear();
      this.failure = undefined;
    } catch (error) {
      const reason = rules && messageOf(error); // a machine without nft, or without IPv6, has no table to remove
      if (reason && !this.failure) this.options.log.warn('the kernel cannot count requests', { reason });
      this.failure = reason;
    }
    this.onReplaced();
  }

  private async send(text: string): Promise<void> {
    await this.options.tools.run('nft', ['-f', '-'], text);
  }
}
