import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { packageRoot } from '../../../src/model/package-root.js';
import type { Machine } from './machine.js';

/** Chains that differ only in the numbers of ports, networks, services and tasks are of one kind. */
const kindOf = (chain: string) => chain.replace(/\d+/g, 'N');

/** Compares the chains that Shoal has with those in which the kernel's trace shows a matching rule. */
export class ChainCoverage {
  readonly #installed = new Set<string>();
  #scripts = '';

  constructor(private readonly machine: Machine) {}

  /** Traces every packet of a node, by a table of its own: Shoal's rules stay as they are. */
  async trace(node: string): Promise<void> {
    const chain = (hook: string) => `chain ${hook} { type filter hook ${hook} priority -500; meta nftrace set 1; }`;
    await this.machine.run(node, 'nft -f -', 'table inet tracing {', chain('prerouting'), chain('output'), '}');
    await this.machine.call(node, 'trace');
  }

  /** Takes note of a script that nft has loaded. */
  record(script: string): void {
    const table = /^table \S+ (\S+) \{/m.exec(script)?.[1];
    if (table === 'shoal_compared' || table === 'shoal_probe') return; // these have no hooks
    this.#scripts += script;
    for (const [, name] of script.matchAll(/^ +chain (\S+)/gm)) this.#installed.add(kindOf(`${table} ${name}`));
    for (const [, name] of script.matchAll(/^add chain \S+ (\S+ \S+)/gm)) this.#installed.add(kindOf(name!));
  }

  async withoutTraffic(): Promise<string[]> {
    const matched = new Set((await this.machine.call<string[]>('', 'matched_chains')).map(kindOf));
    return [...this.#installed].filter((kind) => !matched.has(kind));
  }

  /** The hooks, chains and jump targets that the source spells out, and that no script had. */
  neverInstalled(): string[] {
    const directory = join(packageRoot(), 'src/network');
    const source = readdirSync(directory, { recursive: true, encoding: 'utf8' })
      .filter((file) => file.endsWith('.ts') && !file.endsWith('kernel-capabilities.ts'))
      .map((file) => readFileSync(join(directory, file), 'utf8'))
      .join('\n');
    const patterns = [
      /(type \w+ hook \w+ priority -?\d+;)/g,
      /((?:goto|jump) \w+)['`$]/g,
      /(\w+)(?::|',) \{\s+hook:/g,
      /chains\.set\('(\w+)'/g,
      /(\w+)(?::|',) filterChain\(/g,
    ];
    const names = patterns.flatMap((pattern) => [...source.matchAll(pattern)].map(([, name]) => name!));
    return [...new Set(names)].filter((name) => !this.#scripts.includes(name));
  }
}
