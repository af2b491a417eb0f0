import { isDeepStrictEqual } from 'node:util';
import { messageOf, ShoalError } from '../../model/errors.js';
import { acceptMark, markMask, nodeNumberMask, virtualIPFlag } from '../kernel/identifiers.js';
import { type KernelTools, unlessMissing } from './kernel-tools.js';
import { formatMark } from './nft-ruleset.js';

/**
 * iptables comes in two variants with separate rules in the same kernel: a packet passes those of both, and neither command shows the other's.
 * The engine may use another variant than the command `iptables` on this node.
 */
export type Variant = 'legacy' | 'nft';
export type TableFamily = 'ip' | 'ip6';

const commands = { ip: 'iptables', ip6: 'ip6tables' } as const;
type Command = Parameters<KernelTools['run']>[0];

export const dockerUserChain = 'DOCKER-USER';
const acceptRule = `-m mark --mark ${formatMark(acceptMark)}/${formatMark(markMask)} -j ACCEPT`;
/** The whole mark of packets that skip DOCKER-USER (firewall/docker-user-rules.ts). */
export const exemptMark = acceptMark + virtualIPFlag + nodeNumberMask;
const exemptRule = `-m mark --mark ${formatMark(exemptMark)} -j ACCEPT`;
const jumpRule = `-j ${dockerUserChain}`;
const returnRule = '-j RETURN';
const insertions_max = 3;
/** The kernel lacks the variant or the family, or the table was written by nft. */
const unsupported = /not supported|does not exist|is incompatible|Could not fetch rule set generation id: Invalid/i;

const rulesOf = (chain: string, listing: readonly string[]) =>
  listing.filter((line) => line.startsWith(`-A ${chain} `)).map((line) => line.slice(`-A ${chain} `.length));

/** The filter rules of one variant. */
export class Iptables {
  private command: Command | undefined;

  constructor(
    readonly family: TableFamily,
    readonly variant: Variant,
    private readonly tools: KernelTools,
  ) {}

  get name(): string {
    return `${commands[this.family]}-${this.variant}`;
  }

  /** Whether the kernel may have such rules. Listing them with the legacy command would create its tables. */
  get isInUse(): boolean {
    return this.variant === 'nft' || this.tools.legacyTables(this.family).includes('filter');
  }

  /** Whether there is a command for them. */
  async isAvailable(): Promise<boolean> {
    return (await this.findCommand()) !== undefined;
  }

  /** The rules of all chains, as `-S` shows them; undefined if this variant cannot have or show any. Throws `not-found` without a command. */
  async list(): Promise<string[] | undefined> {
    try {
      return (await this.run('-S')).split('\n').filter((line) => line !== '');
    } catch (error) {
      if (unsupported.test(messageOf(error))) return undefined;
      throw error;
    }
  }

  /** Whether an administrator has put rules into DOCKER-USER. */
  async hasUserRules(): Promise<boolean> {
    const listing = this.isInUse ? await unlessMissing(this.list()) : undefined;
    return rulesOf(dockerUserChain, listing ?? []).some((rule) => rule !== acceptRule && rule !== returnRule);
  }

  /**
   * Accepts packets with our mark wherever they would be dropped: after an administrator's rules in DOCKER-USER, and in built-in chains that drop
   * everything else. Resolves to whether DOCKER-USER exists, and packets reach it: after `iptables -F` they do not, until the engine restarts.
   */
  async acceptMarked(): Promise<'active' | 'unreachable' | 'missing'> {
    const listing = (await this.list()) ?? [];
    const exists = listing.includes(`-N ${dockerUserChain}`);
    const isReached = exists && listing.includes(`-A FORWARD ${jumpRule}`);
    if (isReached) await this.acceptAroundUserRules(listing);
    for (const chain of isReached ? ['INPUT'] : ['FORWARD', 'INPUT']) {
      const refusal = /^-j (?:DROP|REJECT)\b/;
      const isClosed = listing.includes(`-P ${chain} DROP`) || refusal.test(rulesOf(chain, listing).at(-1) ?? '');
      if (isClosed) await this.acceptIn(chain, listing, refusal);
    }
    // The engine takes its jump out and puts it back whenever it creates a network. A flush takes the jumps to its other chains too.
    const hasEngineRules = rulesOf('FORWARD', listing).some((rule) => /-j DOCKER\b/.test(rule));
    return !exists ? 'missing' : hasEngineRules ? 'active' : 'unreachable';
  }

  /** Our rules are on both sides of the jump, so that RETURN lets a client in, and an administrator's rules keep their numbers. */
  private async acceptAroundUserRules(listing: readonly string[]): Promise<void> {
    // This one first: the other is then mostly in place, and clients lose packets while that is moved.
    const forward = await this.move('FORWARD', rulesOf('FORWARD', listing), exemptRule, (others) =>
      others.indexOf(jumpRule),
    );
    await this.move('FORWARD', forward, acceptRule, (others) => others.indexOf(jumpRule) + 1);
    // Engines before 28 put rules ahead of ours in FORWARD with every new network. They also end DOCKER-USER with RETURN, and only there is a rule
    // safe: at the very end it would hide those that are appended later.
    await this.move(dockerUserChain, rulesOf(dockerUserChain, listing), acceptRule, (others) =>
      others.indexOf(returnRule),
    );
  }

  /** Leaves `rule` at one index among the chain's other rules, or nowhere for -1. Resolves to the chain's new rules. */
  private async move(
    chain: string,
    rules: readonly string[],
    rule: string,
    indexAmong: (others: readonly string[]) => number,
  ): Promise<string[]> {
    const wanted = rules.filter((one) => one !== rule);
    const index = indexAmong(wanted);
    if (index >= 0) wanted.splice(index, 0, rule);
    if (isDeepStrictEqual(wanted, rules)) return wanted;
    // Never by number: another program may have changed the chain meanwhile.
    for (const one of rules) if (one === rule) await this.run('-D', chain, ...rule.split(' '));
    if (index >= 0) await this.run('-I', chain, `${index + 1}`, ...rule.split(' '));
    return wanted;
  }

  /** Adds our rule unless it is there: as the last one, or just before a last one like `final`. */
  private async acceptIn(chain: string, listing: readonly string[], final: RegExp): Promise<void> {
    let rules = rulesOf(chain, listing);
    if (rules.includes(acceptRule)) return;
    const last = (others: readonly string[]) => others.length - (final.test(others.at(-1) ?? '') ? 1 : 0);
    // It is inserted by number. If a script is filling the chain, it may land before a DROP, and no later scan would move it.
    for (let attempt = 0; attempt < insertions_max; attempt++) {
      const wanted = await this.move(chain, rules, acceptRule, last);
      rules = rulesOf(chain, (await this.list()) ?? []);
      if (isDeepStrictEqual(rules, wanted)) return;
    }
    await this.move(chain, rules, acceptRule, () => -1); // the next scan tries again
  }

  /** Removes our rules from all chains. Never throws. */
  async removeAcceptRules(): Promise<void> {
    if (!this.isInUse) return;
    for (const chain of [dockerUserChain, 'FORWARD', 'INPUT']) {
      await this.run('-D', chain, ...acceptRule.split(' ')).catch(() => {}); // usually there is none, or the engine has removed its chain
    }
    await this.run('-D', 'FORWARD', ...exemptRule.split(' ')).catch(() => {});
  }

  private async run(...words: string[]): Promise<string> {
    const command = await this.findCommand();
    if (command === undefined)
      throw new ShoalError('not-found', `the command ${this.name} is not installed on this node`);
    return this.tools.run(command, ['-w', ...words]);
  }

  /** The command named after the variant, or the general one if it is of this variant. */
  private async findCommand(): Promise<Command | undefined> {
    const { family, variant, tools } = this;
    const general = commands[family];
    for (const command of [`${general}-${variant}`, general] as const) {
      if (this.command !== undefined) break;
      const version = await tools.run(command, ['--version']).catch(() => undefined);
      // Before 1.8 there was only the legacy variant, and `--version` named none.
      const isOfVariant = command !== general || version?.includes('nf_tables') === (variant === 'nft');
      if (version !== undefined && isOfVariant) this.command = command;
    }
    return this.command;
  }
}
