import { lastAddress, parseCIDR } from '../../model/network/ip.js';
import {
  type Chain,
  type Condition,
  condition,
  hasMark,
  isDevice,
  isState,
  type Range,
  type Rule,
  within,
} from './blocking-rules.js';

const actions: Readonly<Record<string, Rule['action']>> = {
  ACCEPT: 'accept',
  DROP: 'drop',
  REJECT: 'drop',
  RETURN: 'return',
  QUEUE: 'unknown',
  NFQUEUE: 'unknown',
};
const hooks = ['INPUT', 'FORWARD', 'OUTPUT'];

/** Chains of the filter table as `iptables -S` shows them. */
export function parseIptables(listing: readonly string[], table: string): Chain[] {
  const chains = new Map<string, Chain>();
  for (const line of listing) {
    const [kind, name = '', ...words] = wordsOf(line);
    if (kind === '-P' || kind === '-N') {
      const hook = hooks.includes(name) ? { hook: name.toLowerCase() } : {};
      chains.set(name, { table, name, ...hook, priority: 0, isClosed: words[0] === 'DROP', rules: [] });
    } else if (kind === '-A') chains.get(name)?.rules.push(parseRule(words, chains));
  }
  return [...chains.values()];
}

function parseRule(words: readonly string[], chains: ReadonlyMap<string, Chain>): Rule {
  const conditions: Condition[] = [];
  let isNegated = false;
  for (let at = 0; at < words.length; at++) {
    const [word = '', value = ''] = words.slice(at);
    if (word === '!') {
      isNegated = true;
      continue;
    }
    if (word === '-j' || word === '-g') {
      const to = { to: value, isGoto: word === '-g' };
      return { conditions, action: chains.has(value) ? to : (actions[value] ?? 'continue') };
    }
    if (!word.startsWith('-')) continue; // a further value of an option that is not evaluated
    if (word !== '-m' && word !== '--comment') conditions.push(parseCondition(word, value, isNegated));
    isNegated = false;
    // Some options have no value (--physdev-is-bridged, --rsource): the next word is an option, too.
    if (word === '--comment' || !/^(?:-[a-z]$|--|!$)/.test(value)) at += 1;
  }
  return { conditions, action: 'continue' };
}

function parseCondition(word: string, value: string, isNegated: boolean): Condition {
  const text = `${word} ${value}`;
  const names = [value.replace(/\+$/, '*')];
  const block = parseCIDR(value)?.block;
  if ((word === '-s' || word === '-d') && block !== undefined) {
    const range: Range = [block.first, lastAddress(block)];
    const matches: Condition['matches'] = ({ addresses, destination = addresses }) =>
      within([range], word === '-s' ? addresses : destination);
    return condition(text, isNegated, matches, [range]);
  }
  if (word === '-i') return condition(text, isNegated, ({ input }) => isDevice(names, input));
  if (word === '-o') return condition(text, isNegated, ({ output }) => isDevice(names, output));
  if (word === '-p') {
    return condition(text, isNegated, ({ protocols }) => {
      if (protocols?.every((one) => one === value)) return 'all';
      return protocols?.includes(value) === false ? 'none' : 'some';
    });
  }
  if (word === '--dport' || word === '--dports' || word === '--ctorigdstport') {
    const ranges = value.split(',').map((part): Range => {
      const [first = '0', last = first] = part.split(':');
      return [BigInt(first), BigInt(last)];
    });
    return condition(text, isNegated, ({ port, originalPort }) => {
      if (word !== '--ctorigdstport') return within(ranges, port);
      return originalPort === undefined ? 'unknown' : within(ranges, originalPort);
    });
  }
  if (word === '--ctdir') {
    return condition(text, isNegated, ({ areReplies = false }) =>
      areReplies === (value === 'REPLY') ? 'all' : 'none',
    );
  }
  if (word === '--dst-type') {
    // Only packets to this node's own addresses are of interest in INPUT.
    return condition(text, isNegated, ({ hook }) =>
      hook !== 'input' ? 'unknown' : value === 'LOCAL' ? 'all' : 'none',
    );
  }
  if (word === '--ctstate' || word === '--state') {
    return condition(text, isNegated, (packets) => {
      const isDnat = packets.hook === 'forward' && packets.originalPort !== undefined;
      return isDnat && value.includes('DNAT') ? 'all' : isState(value.split(','), packets);
    });
  }
  if (word === '--mark') {
    const [mark = '0', mask = '0xffffffff'] = value.split('/');
    return condition(text, isNegated, (packets, at) => hasMark(BigInt(mark), BigInt(mask), packets, at));
  }
  return condition(text, isNegated, () => 'unknown');
}

/** Splits a line at spaces. Quoted words may contain spaces and escaped quotes. */
function wordsOf(line: string): string[] {
  return [...line.matchAll(/"((?:\\.|[^"\\])*)"|(\S+)/g)].map(([, quoted, plain]) => quoted ?? plain ?? '');
}
