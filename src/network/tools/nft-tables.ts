import type { Logger } from 'winston';
import type { Clock } from '../../model/async/clock.js';
import { messageOf } from '../../model/errors.js';
import { renderHalfClosedTimeout } from '../kernel/half-closed-connections.js';
import { ownTableNames, tableName } from '../kernel/identifiers.js';
import { type KernelTools, unlessMissing } from './kernel-tools.js';
import { findDifference, parseNftListing } from './nft-listing.js';
import { type Ruleset, renderChange, renderExpiry, renderRuleset } from './nft-ruleset.js';

/** The rules of both families; `ipv6` is undefined if no network has IPv6. */
export interface Rulesets {
  ipv4: Ruleset;
  ipv6: Ruleset | undefined;
}

const reportInterval_ms = 60_000;
/**
 * Listing the table of a range of 10,000 ports takes a second or two, for which changes of routes wait. Of a table with more elements than this, a
 * resync mostly reads one chain, which shows whether it was flushed.
 */
const alwaysCompared_max = 10_000;
const largeCompared_ms = 60_000;

/** Our nft tables, each changed in one transaction. */
export class NftTables {
  private readonly ipv4: NftTable;
  private readonly ipv6: NftTable;

  /** `supportsIPv6`: whether the kernel does. Otherwise the IPv6 table is left alone. */
  constructor(
    tools: KernelTools,
    log: Logger,
    private readonly supportsIPv6: () => boolean,
    clock: Clock,
  ) {
    this.ipv4 = new NftTable('ip', tools, log, clock);
    this.ipv6 = new NftTable('ip6', tools, log, clock);
  }

  get mayExist(): boolean {
    return this.all.some((table) => table.mayExist);
  }

  /** Whether the tables have the rules of the last `apply`, or do not exist. */
  get isCurrent(): boolean {
    return this.all.every((table) => table.isCurrent);
  }

  /** Calls `NftTable.apply` for one table after the other. */
  async apply({ ipv4, ipv6 }: Rulesets, isResync: boolean): Promise<void> {
    await this.ipv4.apply(ipv4, isResync);
    if (ipv6 !== undefined) await this.ipv6.apply(ipv6, isResync);
    else if (this.ipv6.mayExist && this.supportsIPv6()) await this.ipv6.remove();
  }

  /** Restores tables that another program has deleted. Throws what the tools throw. */
  async restoreDeleted(): Promise<void> {
    for (const table of this.all) await table.restoreIfDeleted();
  }

  async remove(): Promise<void> {
    for (const table of this.all) await table.remove();
  }

  /** See `NftTable.expireAfter`. */
  async expireAfter(time_ms: number): Promise<void> {
    for (const table of this.all) await table.expireAfter(time_ms);
  }

  private get all(): NftTable[] {
    return this.supportsIPv6() ? [this.ipv4, this.ipv6] : [this.ipv4];
  }
}

/** Shoal's nft table of one address family; every change is one transaction. */
class NftTable {
  /** Its content, unless another program changed it since; undefined when unknown. */
  private applied: Ruleset | undefined;
  /** There may be a table of a former daemon. */
  private isUnknown = true;
  private reportedAt_ms = Number.NEGATIVE_INFINITY;
  /** Not reported yet. */
  private restorations = 0;
  /** When the whole table was last written or compared. */
  private comparedAt_ms = 0;
  private lacksTimeouts = false;

  constructor(
    private readonly family: Ruleset['family'],
    private readonly tools: KernelTools,
    private readonly log: Logger,
    private readonly clock: Clock,
  ) {}

  get mayExist(): boolean {
    return this.applied !== undefined || this.isUnknown;
  }

  /** Whether the table has the rules of the last `apply`, or does not exist. */
  get isCurrent(): boolean {
    return !this.isUnknown;
  }

  /**
   * Applies only what has changed. Replaces the whole table if another program has changed it, which is checked if `isResync`, or found out when
   * the change fails. Throws what the tools throw; then the table is unchanged.
   */
  async apply(wanted: Ruleset, isResync: boolean): Promise<void> {
    const known = this.applied;
    const difference = known === undefined ? '' : isResync ? await this.difference(known) : undefined;
    if (known === undefined || difference !== undefined) {
      if (difference) this.reportRestored(difference);
      await this.replace(wanted);
      return;
    }
    const change = renderChange(known, wanted);
    if (change === '') return;
    try {
      await this.send(change, wanted);
    } catch {
      await this.replace(wanted); // another program has changed the table since the last resync
    }
  }

  async restoreIfDeleted(): Promise<void> {
    const { applied, family } = this;
    if (applied === undefined) return;
    const tables = await this.tools.run('nft', ['list', 'tables', family]);
    if (tables.split('\n').includes(`table ${family} ${tableName}`)) return;
    this.reportRestored('the table is missing');
    await this.replace(applied);
  }

  async remove(): Promise<void> {
    const wasMade = this.applied !== undefined;
    this.applied = undefined;
    this.isUnknown = true;
    // A `verify` that was killed may have left its temporary table. Without the command `nft` there is none.
    const text = ownTableNames
      .map((name) => `table ${this.family} ${name}\ndelete table ${this.family} ${name}\n`)
      .join('');
    const removed = unlessMissing(this.tools.run('nft', ['-f', '-'], text));
    // A kernel whose nft knows no IPv6 has no such table.
    await (this.family === 'ip6' && !wasMade ? removed.catch(() => {}) : removed);
    this.isUnknown = false;
  }

  /**
   * Redirects new connections for this long only, unless `apply` is called again, by this process or another one: the kernel itself keeps the time.
   * Established ones go on. A table of a former process is left as it is. Throws what the tools throw; then the table is unchanged.
   */
  async expireAfter(time_ms: number): Promise<void> {
    const { applied } = this;
    if (applied === undefined) return;
    const text = renderExpiry(applied, time_ms);
    this.applied = undefined;
    this.isUnknown = true;
    await this.tools.run('nft', ['-f', '-'], text);
  }

  /** Once a minute at most: another program may change the rules again and again. */
  private reportRestored(difference: string): void {
    this.restorations += 1;
    const now_ms = this.clock.monotonic();
    if (now_ms - this.reportedAt_ms < reportInterval_ms) return;
    this.reportedAt_ms = now_ms;
    const times = this.restorations;
    this.restorations = 0;
    this.log.warn('nftables rules were modified externally; restored', { difference, ...(times > 1 && { times }) });
  }

  private async difference(known: Ruleset): Promise<string | undefined> {
    const { tools, family, clock } = this;
    const elements = [...known.sets.values()].reduce((sum, set) => sum + set.elements.size, 0);
    if (elements > alwaysCompared_max && clock.monotonic() - this.comparedAt_ms < largeCompared_ms) {
      const chain = await tools.run('nft', ['list', 'chain', family, tableName, 'prerouting']).catch(() => '');
      if (parseNftListing(chain).chains.get('prerouting')?.length) return undefined;
    }
    const listing = await tools.run('nft', ['list', 'table', family, tableName]).catch(() => undefined);
    this.comparedAt_ms = clock.monotonic();
    return listing === undefined ? 'the table is missing' : findDifference(parseNftListing(listing), known);
  }

  /** Whatever has deleted the table has probably deleted that of the timeouts too. */
  private async replace(rules: Ruleset): Promise<void> {
    await this.send(renderRuleset(rules), rules);
    this.comparedAt_ms = this.clock.monotonic();
    try {
      await this.tools.run('nft', ['-f', '-'], renderHalfClosedTimeout(this.family));
    } catch (error) {
      if (!this.lacksTimeouts)
        this.log.warn("half-closed connections have the kernel's short timeouts", { reason: messageOf(error) });
      this.lacksTimeouts = true;
    }
  }

  private async send(text: string, holds: Ruleset): Promise<void> {
    this.applied = undefined;
    this.isUnknown = true;
    await this.tools.run('nft', ['-f', '-'], text);
    this.applied = holds;
    this.isUnknown = false;
  }
}
