import type { AddressFamily } from '../../model/network/ip.js';

// Evaluates firewall rules: which packets they drop, as far as that can be told from the rules.

/** Which packets of a kind match a condition. `unknown`: the condition is of a type that is not evaluated. */
export type MatchResult = 'all' | 'some' | 'none' | 'unknown';
export type Range = readonly [first: bigint, last: bigint];

/** Packets of one kind. Omitted fields may have any value. */
export interface Packets {
  hook: string;
  /** Packets of an established connection; otherwise those that open one. */
  areReplies?: boolean;
  input?: string;
  output?: string;
  /** Applies to the source, and to the destination unless that is given. */
  addresses?: Range;
  destination?: Range;
  protocols?: readonly string[];
  port?: Range;
  /** The destination port before DNAT. */
  originalPort?: Range;
  /** The packet mark in chains of this priority and later ones; it is 0 before. */
  mark?: { value: bigint; priority: number };
}

export interface Condition {
  text: string;
  /** The addresses that it matches. Empty for a negated condition: other addresses need not be avoided because of it. */
  addresses: readonly Range[];
  matches(packets: Packets, priority: number): MatchResult;
}

export type Action = 'accept' | 'drop' | 'return' | 'continue' | 'unknown' | { to: string; isGoto: boolean };

export interface Rule {
  conditions: readonly Condition[];
  action: Action;
}

export interface Chain {
  /** Program and table, such as `nft table inet firewalld`. */
  table: string;
  name: string;
  /** Undefined for a chain that is only reached by jumps. */
  hook?: string;
  priority: number;
  isClosed: boolean;
  rules: Rule[];
}

/** What drops packets: a chain by a rule, or by its policy. */
export interface BlockingRule {
  chain: Chain;
  rule: Rule | undefined;
  /** Whether the packets are dropped because of their addresses. */
  matchesAddress: boolean;
}

const negated: Record<MatchResult, MatchResult> = { all: 'none', none: 'all', some: 'some', unknown: 'unknown' };

export function condition(
  text: string,
  isNegated: boolean,
  matches: Condition['matches'],
  addresses: readonly Range[] = [],
): Condition {
  const negate = (match: MatchResult) => (isNegated ? negated[match] : match);
  return {
    text: isNegated ? `not ${text}` : text,
    addresses: isNegated ? [] : addresses,
    matches: (packets, priority) => negate(matches(packets, priority)),
  };
}

/** Whether `values` lie in one of the ranges; undefined: any value is possible. */
export function within(ranges: readonly Range[], values: Range | undefined): MatchResult {
  if (values === undefined) return 'some';
  const [first, last] = values;
  if (ranges.some(([from, to]) => from <= first && last <= to)) return 'all';
  return ranges.some(([from, to]) => from <= last && first <= to) ? 'some' : 'none';
}

/** Matches connection states, in upper or lower case. */
export function isState(states: readonly string[], { areReplies = false }: Packets): MatchResult {
  return states.some((state) => state.toLowerCase() === (areReplies ? 'established' : 'new')) ? 'all' : 'none';
}

/** Matches device names; a final `*` stands for anything. Undefined: another program's device, or none. */
export function isDevice(names: readonly string[], device: string | undefined): MatchResult {
  if (device === undefined) return 'some';
  const isOne = (name: string) => (name.endsWith('*') ? device.startsWith(name.slice(0, -1)) : device === name);
  return names.some(isOne) ? 'all' : 'none';
}

export function hasMark(value: bigint, mask: bigint, { mark }: Packets, priority: number): MatchResult {
  const found = mark === undefined || priority < mark.priority ? 0n : mark.value;
  return (found & mask) === value ? 'all' : 'none';
}

type Decision = { verdict: 'accept' | 'unknown' } | { verdict: 'drop'; obstacle: BlockingRule };

/** The rule or policy that drops all of these packets; undefined when none is known to. */
export function findBlockingRule(chains: readonly Chain[], packets: Packets): BlockingRule | undefined {
  for (const base of chains) {
    if (base.hook !== packets.hook) continue;
    const decision = decide(chains, base, packets, base.priority);
    if (decision?.verdict === 'drop') return decision.obstacle;
    if (decision === undefined && base.isClosed) return { chain: base, rule: undefined, matchesAddress: false };
  }
  return undefined;
}

const depth_max = 16;

/** The chain's decision; undefined: none, and evaluation continues after the jump to it. */
function decide(
  chains: readonly Chain[],
  chain: Chain,
  packets: Packets,
  priority: number,
  depth = 0,
): Decision | undefined {
  let isUnknown = false;
  const end = (): Decision | undefined => (isUnknown ? { verdict: 'unknown' } : undefined);
  for (const rule of chain.rules) {
    const matches = rule.conditions.map((one) => one.matches(packets, priority));
    const { action } = rule;
    if (matches.includes('none') || action === 'continue') continue;
    const isForAll = matches.every((match) => match === 'all');
    if (!isForAll || action === 'unknown') {
      // A rule that drops only some of the packets does not block them, but one that may accept all of them makes the result uncertain.
      isUnknown ||= action !== 'drop' && (action === 'unknown' || matches.includes('unknown'));
      continue;
    }
    const isForAddress = rule.conditions.some(({ addresses }) => addresses.length > 0);
    if (action === 'drop') {
      // A drop rule for certain addresses counts even if an earlier rule may accept some packets.
      if (isUnknown && !isForAddress) return end();
      return { verdict: 'drop', obstacle: { chain, rule, matchesAddress: isForAddress } };
    }
    if (action === 'accept') return { verdict: 'accept' };
    if (action === 'return') return end();
    const target = chains.find(({ table, name }) => table === chain.table && name === action.to);
    const inner = target && depth < depth_max ? decide(chains, target, packets, priority, depth + 1) : undefined;
    if (inner?.verdict === 'accept') return inner;
    if (inner?.verdict === 'drop') {
      const { obstacle } = inner;
      return { verdict: 'drop', obstacle: { ...obstacle, matchesAddress: obstacle.matchesAddress || isForAddress } };
    }
    isUnknown ||= inner !== undefined;
    if (action.isGoto) return end();
  }
  return end();
}

/** The rules that may drop some of these packets. Each comes with the conditions of the jumps that lead to it. */
export function findPossibleDrops(chains: readonly Chain[], packets: Packets): BlockingRule[] {
  const drops: BlockingRule[] = [];
  /** Returns whether the chain accepts or drops all of the packets. */
  const visit = (chain: Chain, priority: number, jumps: readonly Rule[]): boolean => {
    for (const rule of chain.rules) {
      const { action } = rule;
      const matches = rule.conditions.map((one) => one.matches(packets, priority));
      if (matches.includes('none') || action === 'continue' || action === 'unknown') continue;
      const isForAll = matches.every((match) => match === 'all');
      if (typeof action === 'object') {
        const target = chains.find(({ table, name }) => table === chain.table && name === action.to);
        const isDecided = target !== undefined && jumps.length < depth_max && visit(target, priority, [...jumps, rule]);
        if (isForAll && (isDecided || action.isGoto)) return isDecided;
        continue;
      }
      if (action === 'drop') {
        const conditions = [...jumps, rule].flatMap((one) => one.conditions);
        const matchesAddress = conditions.some(({ addresses }) => addresses.length > 0);
        drops.push({ chain, rule: { conditions, action }, matchesAddress });
      }
      if (isForAll) return action !== 'return';
    }
    return false;
  };
  for (const base of chains) if (base.hook === packets.hook) visit(base, base.priority, []);
  return drops;
}

/** The chains that packets of an address family pass. */
export function ofFamily(chains: readonly Chain[], family: AddressFamily): Chain[] {
  const other = family === 4 ? /^(?:ip6tables|nft table ip6 )/ : /^(?:iptables|nft table ip )/;
  return chains.filter(({ table }) => !other.test(table));
}

/** For the log. */
export function describeBlockingRule({ chain, rule }: BlockingRule): string {
  const why = rule === undefined ? 'policy' : [...rule.conditions.map(({ text }) => text), 'drop'].join(' ');
  return `${chain.table}, chain ${chain.name}: ${rule === undefined ? `${why} drop` : why}`;
}
