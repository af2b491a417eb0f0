import type { Ruleset } from './nft-ruleset.js';

/** The output of `nft list table`. Rules cannot be compared with the desired ones by text, since nft formats them differently. */
export interface NftListing {
  /** Elements by set or map; `key : value` for a map. */
  sets: ReadonlyMap<string, ReadonlySet<string>>;
  /** Rules by chain, as nft formats them. */
  chains: ReadonlyMap<string, readonly string[]>;
  /** Packets by named counter. */
  counters: Map<string, number>;
}

/** Parses nft's listing of one table. */
export function parseNftListing(text: string): NftListing {
  const sets = new Map<string, Set<string>>();
  const chains = new Map<string, string[]>();
  const counters = new Map<string, number>();
  for (const [, kind, name = '', body = ''] of text.matchAll(/^\t(set|map|chain|counter) (\S+) \{\n(.*?)^\t\}$/gms)) {
    if (kind === 'chain') chains.set(name, rulesIn(body));
    else if (kind === 'counter') counters.set(name, Number(/packets (\d+)/.exec(body)?.[1] ?? 0));
    else sets.set(name, elementsIn(body));
  }
  return { sets, chains, counters };
}

function rulesIn(body: string): string[] {
  return body
    .split('\n')
    .map((line) => line.trim())
    .filter((line) => line !== '' && !line.startsWith('type '));
}

function elementsIn(body: string): Set<string> {
  const list = /elements = \{(.*)\}/s.exec(body)?.[1] ?? '';
  return new Set(
    list
      .split(',')
      .map((element) => element.trim().replace(/\s+/g, ' '))
      .filter((element) => element !== ''),
  );
}

/**
 * Describes the first difference from the desired table; undefined when there is none. Compares elements and the number of rules, not their text.
 */
export function findDifference({ sets, chains }: NftListing, wanted: Ruleset): string | undefined {
  for (const name of chains.keys()) if (!wanted.chains.has(name)) return `unexpected chain ${name}`;
  for (const [name, { rules }] of wanted.chains) {
    const found = chains.get(name);
    if (found === undefined) return `chain ${name} is missing`;
    if (found.length !== rules.length) return `chain ${name} has ${found.length} rules, not ${rules.length}`;
  }
  for (const [name, { type, elements }] of wanted.sets) {
    const found = sets.get(name);
    if (found === undefined) return `set ${name} is missing`;
    if (type.includes('dynamic')) continue; // rules fill it
    for (const [key, value] of elements) {
      const element = value === '' ? key : `${key} : ${value}`;
      if (!found.has(element)) return `set ${name} lacks ${element}`;
    }
    if (found.size !== elements.size) return `set ${name} has ${found.size} elements, not ${elements.size}`;
  }
  return undefined;
}
