import type { Logger } from 'winston';
import { messageOf } from '../../model/errors.js';
import { acceptMark, isOverlayBridge, markMask } from '../kernel/identifiers.js';
import { Iptables, type TableFamily } from '../tools/iptables.js';
import type { KernelTools } from '../tools/kernel-tools.js';
import { formatMark } from '../tools/nft-ruleset.js';

/** The table of an engine that uses nftables directly (29 and later, --firewall-backend=nftables). It has no chain for rules of others. */
const engineTable = 'docker-bridges';
/** Its rule for --bridge-accept-fwmark, as nft 1.0.6 and other versions print it. */
const engineAcceptRule = new RegExp(
  `meta mark (?:${formatMark(acceptMark)}/8|& ${formatMark(markMask)} == ${formatMark(acceptMark)}) .*accept`,
);
/** What does not change by itself is read again only in every tenth scan: an engine's own table, and rules that could not be changed. */
const scansPerFullScan = 10;
const engineRulesFlushed =
  "another program has flushed the engine's firewall rules: restart the engine, otherwise containers may not reach the outside, and neighbours may reach those on its bridges";

/**
 * The host's firewall and the engine may drop packets that no rule of theirs accepts. So our rules accept packets with our mark: after those in the
 * engine's chain for rules of others (DOCKER-USER), and at the end of built-in chains that drop everything else.
 */
export class DockerUserChain {
  private readonly variants: readonly Iptables[];
  /** Variants whose command is missing, with the warning about that; '' where they cannot block packets. */
  private readonly missing = new Map<Iptables, string>();
  /** The same for those whose rules could not be changed in the last scan: chains may disappear meanwhile, as when the engine restarts. */
  private failed = new Map<Iptables, string>();
  private engineProblems: readonly string[] = [];
  /** In the last scan. Once says nothing: an engine that starts creates its chains before the rules that lead to them. */
  private wasUnreachable = false;
  private hadChain = false;
  private scans = 0;
  private lastWarning = '';
  private hasEngineTable = false;

  constructor(
    private readonly family: TableFamily,
    private readonly tools: KernelTools,
    private readonly log: Logger,
  ) {
    this.variants = (['legacy', 'nft'] as const).map((variant) => new Iptables(family, variant, tools));
  }

  /** What may drop Shoal's packets as of the last scan, with the fix; '' for nothing. */
  get problem(): string {
    return this.lastWarning;
  }

  /** Whether our rules come before the engine's. Otherwise the engine decides, and must see the container's own address and port. */
  get precedesEngine(): boolean {
    return !this.hasEngineTable && [...this.missing.values()].every((warning) => warning === '');
  }

  /** Adds the rule where it is needed and missing. Never throws: it is called periodically. */
  async ensureAccepted(): Promise<void> {
    const isFull = this.scans % scansPerFullScan === 0;
    this.scans += 1;
    if (isFull) this.missing.clear();
    const failed = new Map<Iptables, string>();
    const chains: Awaited<ReturnType<Iptables['acceptMarked']>>[] = [];
    for (const rules of this.variants) {
      if (!rules.isInUse || this.missing.has(rules)) continue;
      try {
        chains.push(await rules.acceptMarked());
      } catch (error) {
        const warning = (await this.mayBlock(rules)) ? await this.describe(rules, messageOf(error)) : '';
        ((await rules.isAvailable()) ? failed : this.missing).set(rules, warning);
      }
    }
    const failedAgain = [...failed].filter(([rules]) => this.failed.has(rules)).map(([, warning]) => warning);
    this.failed = failed;
    const hasChain = chains.includes('active');
    if (isFull || this.engineProblems.length > 0) this.engineProblems = await this.engineTableProblems();
    this.hadChain ||= hasChain;
    const isDeleted = this.hadChain && failed.size === 0; // by `nft flush ruleset`
    const isUnreachable = !hasChain && !this.hasEngineTable && (isDeleted || chains.includes('unreachable'));
    const isFlushed = isUnreachable && this.wasUnreachable;
    this.wasUnreachable = isUnreachable;
    this.warnOnce([
      ...this.missing.values(),
      ...failedAgain,
      ...this.engineProblems,
      ...(isFlushed ? [engineRulesFlushed] : []),
    ]);
  }

  /** Removes the rule. */
  async remove(): Promise<void> {
    for (const rules of this.variants) await rules.removeAcceptRules();
  }

  /** Whether rules that could not be changed may drop Shoal's packets. */
  private async mayBlock(rules: Iptables): Promise<boolean> {
    if (rules.variant === 'legacy' || (await rules.isAvailable())) return true;
    const chain = ['list', 'chain', this.family, 'filter', 'FORWARD'];
    return (await this.tools.run('nft', chain).catch(() => '')) !== '';
  }

  private async describe(rules: Iptables, reason: string): Promise<string> {
    const remedy = (await rules.isAvailable())
      ? reason
      : `install the command ${rules.name} (Debian's package: iptables)`;
    return `${rules.name} has rules on this node that may drop packets from other nodes: ${remedy}`;
  }

  /** Which packets an engine that uses nftables directly drops. Without its table there are no such problems. */
  private async engineTableProblems(): Promise<string[]> {
    const listing = await this.tools.run('nft', ['list', 'table', this.family, engineTable]).catch(() => '');
    const chains = listing.split(/^\tchain /m).slice(1);
    this.hasEngineTable = chains.length > 0;
    const isClosed = chains.some((chain) => {
      const bridge = /^filter-forward-in__(\S+)/.exec(chain)?.[1] ?? '';
      return isOverlayBridge(bridge) && /\bdrop\b/.test(chain) && !engineAcceptRule.test(chain);
    });
    const dropsOthers = chains.some((chain) => chain.startsWith('filter-FORWARD ') && chain.includes('policy drop'));
    return [
      ...(isClosed
        ? [
            `the engine filters by nftables: start it with --bridge-accept-fwmark=${formatMark(acceptMark)}/${formatMark(markMask)}, otherwise packets from other nodes are dropped`,
          ]
        : []),
      ...(dropsOthers
        ? [
            'the engine drops packets that this node forwards to other nodes (chain filter-FORWARD): start it with --ip-forward-no-drop, or net.ipv4.ip_forward set before',
          ]
        : []),
    ];
  }

  /** Logs each set of obstacles once. */
  private warnOnce(obstacles: readonly string[]): void {
    const words = obstacles.filter((one) => one !== '').join('; ');
    if (words === this.lastWarning) return;
    this.lastWarning = words;
    if (words !== '') this.log.warn(words);
  }
}
