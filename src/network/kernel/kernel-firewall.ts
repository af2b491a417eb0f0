import type { Logger } from 'winston';
import type { Clock } from '../../model/async/clock.js';
import type { Runtime } from '../../model/runtime.js';
import { DockerUserChain } from '../firewall/docker-user-chain.js';
import { type FirewallMatch, withDockerUserRules } from '../firewall/docker-user-rules.js';
import type { KernelTools } from '../tools/kernel-tools.js';
import { NftTables, type Rulesets } from '../tools/nft-tables.js';
import { ForwardPolicies, type ForwardPolicy } from './forward-policies.js';
import { TableRestorer } from './table-restorer.js';

export interface KernelFirewallOptions extends Pick<Runtime, 'limitations'> {
  tools: KernelTools;
  clock: Clock;
  log: Logger;
  supportsIPv6: () => boolean;
  /** Runs the function when no synchronisation is in progress. */
  runExclusively: (restore: () => Promise<void>) => Promise<void>;
}

/**
 * All that filters and translates packets on this node: our nftables tables, which come back as soon as another program deletes them, the policies
 * that hold without them, and the rule that lets our packets through the firewalls of the host and the engine.
 */
export class KernelFirewall {
  private readonly tables: NftTables;
  private readonly policies: ForwardPolicies;
  private readonly restorer: TableRestorer;
  private readonly dockerUserChain: DockerUserChain;
  private readonly dockerUserChain6: DockerUserChain;
  /** False while there are no rules. */
  private isConfigured = false;

  constructor(private readonly options: KernelFirewallOptions) {
    const { tools, clock, log, supportsIPv6, runExclusively } = options;
    this.tables = new NftTables(tools, log, supportsIPv6, clock);
    this.policies = new ForwardPolicies(options);
    this.dockerUserChain = new DockerUserChain('ip', tools, log);
    this.dockerUserChain6 = new DockerUserChain('ip6', tools, log);
    const restore = () => this.tables.restoreDeleted().catch(() => {}); // the next resync reports the error
    this.restorer = new TableRestorer({ clock, restore: () => runExclusively(restore) });
  }

  /** Whether the rules are up to date, or there are none. */
  get isCurrent(): boolean {
    return this.tables.isCurrent;
  }

  /** Whether there may be rules, those of a former daemon included. */
  get mayExist(): boolean {
    return this.tables.mayExist;
  }

  /** What rules in DOCKER-USER see on this node. */
  get match(): FirewallMatch | undefined {
    if (!this.isConfigured) return undefined;
    return this.dockerUserChain.precedesEngine ? 'published-port' : 'unsupported';
  }

  /** The rules of iptables come first: rewritten packets would not pass the engine's. */
  async configure(): Promise<void> {
    if (this.isConfigured) return;
    this.isConfigured = true;
    await this.dockerUserChain.ensureAccepted();
  }

  /** Adds the chains of docker-user-rules.ts, if this node can rewrite packets. */
  withDockerUserRules(rules: Rulesets, balancesPorts: boolean): Rulesets {
    return this.match === 'published-port' ? withDockerUserRules(rules, balancesPorts) : rules;
  }

  async apply(rules: Rulesets, policies: ForwardPolicy[], isResync: boolean): Promise<void> {
    await this.tables.apply(rules, isResync);
    await this.policies.apply(policies, isResync);
  }

  /** Lets our packets through the firewalls of the host and the engine. Never throws. */
  async ensureAccepted(hasIPv6Networks: boolean): Promise<void> {
    const chains = [this.dockerUserChain, ...(hasIPv6Networks ? [this.dockerUserChain6] : [])];
    for (const chain of chains) await chain.ensureAccepted();
    const problems = new Set(chains.flatMap(({ problem }) => problem || []));
    this.options.limitations?.set('engine-firewall', [...problems].join('; '));
  }

  /** What differs from the policies, a line each. */
  differences(policies: ForwardPolicy[]): Promise<string[]> {
    return this.policies.differences(policies);
  }

  /** Leaves everything to the next daemon. Without one, no new connections are accepted after `window_ms`. */
  async expireAfter(window_ms: number): Promise<void> {
    this.restorer.close();
    await this.tables.expireAfter(window_ms);
  }

  /** Removes the tables only: rules with stale endpoints are worse than none. */
  removeTables(): Promise<void> {
    return this.tables.remove();
  }

  /** Restores our tables if they are among those that were deleted, from what `nft monitor destroy` writes. */
  restoreDeleted(text: string): void {
    this.restorer.read(text);
  }

  /** No table that is removed from now on comes back. */
  stopRestoring(): void {
    this.restorer.close();
  }

  async remove(): Promise<void> {
    this.stopRestoring();
    this.isConfigured = false;
    this.options.limitations?.set('engine-firewall', undefined);
    await this.tables.remove();
    await this.policies.remove();
    await this.dockerUserChain.remove();
    if (this.options.supportsIPv6()) await this.dockerUserChain6.remove();
  }
}
