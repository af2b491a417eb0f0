import { ShoalError } from '../../model/errors.js';
import { acceptMark, markMask } from '../kernel/identifiers.js';
import type { KernelTools } from './kernel-tools.js';
import { formatMark } from './nft-ruleset.js';

/**
 * iptables comes in two variants with separate rules in the same kernel: a packet passes those of both, and neither command shows the other's.
 * The engine may use another variant than the command `iptables` on this node.
 */
export type Variant = 'legacy' | 'nft';
export type TableFamily = 'ip' | 'ip6';

const commands = { ip: 'iptables', ip6: 'ip6tables' } as const;
type Command = Parameters<KernelTools['run']>[0];

const dockerUserChain = 'DOCKER-USER';
const acceptRule = `-m mark --mark ${formatMark(acceptMark)}/${formatMark(markMask)} -j ACCEPT`;

const rulesOf = (chain: string, listing: readonly string[]) =>
  listing.filter((line) => line.startsWith(`-A ${chain} `));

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

  /** The rules of all chains, as `-S` shows them; undefined when they cannot be listed. Throws `not-found` without a command. */
  async list(): Promise<string[] | undefined> {
    try {
      return (await this.run('-S')).split('\n').filter((line) => line !== '');
    } catch (error) {
      if (error instanceof ShoalError && error.code === 'not-found') throw error;
      return undefined;
    }
  }

  /**
   * Accepts packets with our mark wherever they would be dropped: in DOCKER-USER, after the rules of an administrator and before the engine's
   * RETURN at the end, and in built-in chains that drop everything else. Resolves to whether DOCKER-USER exists, and packets reach it: after
   * `iptables -F` they do not, until the engine restarts.
   */
  async acceptMarked(): Promise<'active' | 'unreachable' | 'missing'> {
    const listing = (await this.list()) ?? [];
    const exists = listing.includes(`-N ${dockerUserChain}`);
    const isReached = exists && listing.includes(`-A FORWARD -j ${dockerUserChain}`);
    if (isReached) await this.acceptIn(dockerUserChain, listing, /^-A DOCKER-USER -j RETURN$/);
    for (const chain of isReached ? ['INPUT'] : ['FORWARD', 'INPUT']) {
      const refusal = new RegExp(`^-A ${chain} -j (?:DROP|REJECT)\\b`);
      const isClosed = listing.includes(`-P ${chain} DROP`) || refusal.test(rulesOf(chain, listing).at(-1) ?? '');
      if (isClosed) await this.acceptIn(chain, listing, refusal);
    }
    // The engine takes its jump out and puts it back whenever it creates a network. A flush takes the jumps to its other chains too.
    const hasEngineRules = rulesOf('FORWARD', listing).some((rule) => / -j DOCKER\b/.test(rule));
    return !exists ? 'missing' : hasEngineRules ? 'active' : 'unreachable';
  }

  /** Adds our rule unless it is there: as the last one, or just before a last one like `final`. */
  private async acceptIn(chain: string, listing: readonly string[], final: RegExp): Promise<void> {
    const rules = rulesOf(chain, listing);
    if (rules.includes(`-A ${chain} ${acceptRule}`)) return;
    const place = final.test(rules.at(-1) ?? '') ? rules.length : rules.length + 1; // counted from 1
    await this.run('-I', chain, `${place}`, ...acceptRule.split(' '));
  }

  /** Removes our rules from all chains. Never throws. */
  async removeAcceptRules(): Promise<void> {
    if (!this.isInUse) return;
    for (const chain of [dockerUserChain, 'FORWARD', 'INPUT']) {
      await this.run('-D', chain, ...acceptRule.split(' ')).catch(() => {}); // usually there is none, or the engine has removed its chain
    }
  }

  private async run(...words: string[]): Promise<string> {
    const command = await this.findCommand();
    if (command === undefined) throw new ShoalError('not-found', `the command ${this.name} is not on this node`);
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
