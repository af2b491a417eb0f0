import { tableName } from '../kernel/identifiers.js';
import { changedEntries } from './changed-entries.js';

/** An nft table as data: sets and maps with their elements, chains with their rules. */
export interface Ruleset {
  family: 'ip' | 'ip6';
  /** Names of counters, which rules and maps refer to. */
  counters?: ReadonlySet<string>;
  sets: ReadonlyMap<string, RuleSet>;
  chains: ReadonlyMap<string, RuleChain>;
}
/** The values of a set are all ''. */
export interface RuleSet {
  kind: 'set' | 'map';
  /** With flags: `type ipv4_addr : verdict`. */
  type: string;
  elements: ReadonlyMap<string, string>;
}
export interface RuleChain {
  /** `type … hook … priority …; policy …` of a base chain; '' of others. */
  hook: string;
  rules: readonly string[];
}

export function setOf(type: string, elements: Iterable<string>): RuleSet {
  return { kind: 'set', type: `type ${type}`, elements: new Map([...elements].map((element) => [element, ''])) };
}

const noCounters: ReadonlySet<string> = new Set();

/** Formats a mark as nft does. */
export const formatMark = (mark: number) => `0x${mark.toString(16).padStart(8, '0')}`;

/** The whole table as one transaction that replaces the former one. */
export function renderRuleset({ family, counters, sets, chains }: Ruleset, name = tableName): string {
  const lines = [`table ${family} ${name}`, `delete table ${family} ${name}`, `table ${family} ${name} {`];
  for (const counter of counters ?? []) lines.push(`  counter ${counter} { }`);
  for (const [name, { kind, type, elements }] of sets) {
    const content = elements.size === 0 ? '' : ` elements = { ${[...elements].map(element).join(', ')} };`;
    lines.push(`  ${kind} ${name} { ${type};${content} }`);
  }
  for (const [name, { hook, rules }] of chains) {
    lines.push(`  chain ${name} {${hook === '' ? '' : ` ${hook};`}`, ...rules.map((rule) => `    ${rule}`), '  }');
  }
  return `${[...lines, '}'].join('\n')}\n`;
}

/** Commands that turn `before` into `after` in one transaction; '' if they are equal. */
export function renderChange(before: Ruleset, after: Ruleset, ofTable = tableName): string {
  const table = `${after.family} ${ofTable}`;
  // A rule or an element may refer to any chain, set or counter, so new ones are added first, and stale ones removed last.
  const [countersBefore, countersAfter] = [before.counters ?? noCounters, after.counters ?? noCounters];
  const lines = [...countersAfter.difference(countersBefore)].map((name) => `add counter ${table} ${name}`);
  for (const [name, { kind, type }] of after.sets) {
    if (!before.sets.has(name)) lines.push(`add ${kind} ${table} ${name} { ${type}; }`);
  }
  for (const [name, { hook }] of after.chains) {
    if (!before.chains.has(name)) lines.push(`add chain ${table} ${name}${hook === '' ? '' : ` { ${hook}; }`}`);
  }
  const stale = [...before.chains.keys()].filter((name) => !after.chains.has(name));
  for (const [name, chain] of after.chains) {
    const old = before.chains.get(name);
    if (old !== undefined && isSame(old.rules, chain.rules)) continue;
    if (old !== undefined) lines.push(`flush chain ${table} ${name}`);
    lines.push(...chain.rules.map((rule) => `add rule ${table} ${name} ${rule}`));
  }
  for (const [name, { elements }] of after.sets) {
    const old = before.sets.get(name)?.elements ?? new Map<string, string>();
    const removed = changedEntries(elements, old);
    const added = changedEntries(old, elements);
    if (removed.length > 0) lines.push(`delete element ${table} ${name} { ${removed.map(([key]) => key).join(', ')} }`);
    if (added.length > 0) lines.push(`add element ${table} ${name} { ${added.map(element).join(', ')} }`);
  }
  lines.push(...stale.map((name) => `flush chain ${table} ${name}`));
  for (const [name, { kind }] of before.sets) if (!after.sets.has(name)) lines.push(`delete ${kind} ${table} ${name}`);
  lines.push(...stale.map((name) => `delete chain ${table} ${name}`));
  for (const name of countersBefore) if (!countersAfter.has(name)) lines.push(`delete counter ${table} ${name}`);
  return lines.length === 0 ? '' : `${lines.join('\n')}\n`;
}

/** The protocols that may be redirected: ICMP, TCP, UDP, ICMPv6, SCTP (IANA's numbers). */
const protocols = [1, 6, 17, 58, 132];

/**
 * Commands after which the table redirects new connections (DNAT) only for `time_ms`. They add a set whose elements the kernel removes by then, and
 * rules that end the chains without them.
 */
export function renderExpiry({ family, chains }: Ruleset, time_ms: number): string {
  const table = `${family} ${tableName}`;
  const elements = protocols.map((protocol) => `${protocol} timeout ${Math.ceil(time_ms / 1000)}s`);
  const redirecting = [...chains].filter(([, { hook }]) => /^type nat hook (prerouting|output) /.test(hook));
  return `${[
    `add set ${table} unexpired { type inet_proto; flags timeout; }`,
    `add element ${table} unexpired { ${elements.join(', ')} }`,
    ...redirecting.map(([name]) => `insert rule ${table} ${name} meta l4proto != @unexpired accept`),
  ].join('\n')}\n`;
}

function element([key, value]: [string, string]): string {
  return value === '' ? key : `${key} : ${value}`;
}

/** Rules of a service that has not changed are the same object. */
function isSame(before: readonly string[], after: readonly string[]): boolean {
  return before === after || (before.length === after.length && before.every((rule, at) => rule === after[at]));
}
