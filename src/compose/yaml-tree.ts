import {
  type Alias,
  type Document,
  isAlias,
  isMap,
  isNode,
  isScalar,
  isSeq,
  type Node,
  type Pair,
  Scalar,
  type YAMLMap,
} from 'yaml';
import { depth_max, type Meter } from './limits.js';

// The library searches the whole document for each alias, compares each key with all others, and expands a merge again wherever it is used. So it only
// parses, and aliases, merge keys and tags get their meaning here.

/** A mistake at an offset of the text. */
export type Refuse = (offset: number, what: string) => Error;

export const tooDeep = `the file is nested too deeply: the maximum is ${depth_max} levels`;

const offsetOf = (node: unknown) => (isNode(node) && node.range?.[0]) || 0;
const isMergeKey = ({ value, type = Scalar.PLAIN }: Scalar) => value === '<<' && type === Scalar.PLAIN;

/** The nodes of a YAML document, with what its aliases and keys lead to. */
export class YAMLTree {
  /** The nodes with a tag that is not YAML's. */
  readonly tagged: Node[] = [];
  /** The keys of the parts with `!override` or `!reset`, also those that aliases and merge keys bring along. Complete after `expand`. */
  readonly replacing: string[][] = [];
  readonly #anchors = new Map<string, Node>();
  /** The nodes around the one that is being indexed. */
  readonly #open = new Set<Node>();
  readonly #targets = new Map<Alias, Node>();
  readonly #ownPairs = new Map<YAMLMap, Map<string, Pair>>();
  readonly #mergedEntries = new Map<YAMLMap, Map<string, unknown>>();

  constructor(
    private readonly document: Document,
    private readonly meter: Meter,
    private readonly refuse: Refuse,
  ) {
    this.#index(document.contents);
  }

  /** The plain value of the document, without the parts that have `!reset`. */
  expand(): unknown {
    return this.#expand(this.document.contents, []);
  }

  /** The offset of the deepest existing part along `keys`, and how many of the keys matched. What a merge key inserts is not found. */
  find(keys: readonly string[]): { offset: number | undefined; depth: number } {
    let node: unknown = this.document.contents;
    let [offset, depth] = [undefined as number | undefined, 0];
    for (const key of keys) {
      node = this.#resolved(node);
      const pair = isMap(node) ? this.#ownPairs.get(node)!.get(key) : undefined;
      if (pair === undefined && !isSeq(node)) break;
      node = isSeq(node) ? node.items[Number(key)] : pair!.value;
      offset = ((pair?.key ?? node) as Node | undefined)?.range?.[0] ?? offset;
      depth++;
    }
    return { offset, depth };
  }

  #resolved(node: unknown): unknown {
    return isAlias(node) ? this.#targets.get(node) : node;
  }

  #index(node: unknown): void {
    if (isAlias(node)) {
      const target = this.#anchors.get(node.source);
      if (target === undefined)
        throw this.refuse(offsetOf(node), `Unresolved alias (the anchor must be set before the alias): ${node.source}`);
      if (this.#open.has(target)) throw this.refuse(offsetOf(node), 'an alias refers to its own anchor');
      this.#targets.set(node, target);
    } else if (isNode(node)) {
      if (node.anchor) this.#anchors.set(node.anchor, node);
      if (node.tag?.startsWith('!')) this.tagged.push(node);
      this.#open.add(node);
      if (isSeq(node)) for (const item of node.items) this.#index(item);
      if (isMap(node)) this.#indexPairs(node);
      this.#open.delete(node);
    }
  }

  /** Keys need not be plain texts if they stand for one: aliases, and `!!merge <<`, as yq writes it. */
  #indexPairs(map: YAMLMap): void {
    const pairs = this.#ownPairs.getOrInsert(map, new Map());
    for (const pair of map.items) {
      this.#index(pair.key);
      const key = this.#resolved(pair.key);
      if (!isScalar(key)) throw this.refuse(offsetOf(pair.key), 'a key must be a string');
      const name = key.source ?? '';
      if (pairs.has(name) && !isMergeKey(key))
        throw this.refuse(offsetOf(pair.key), `mapping key ${JSON.stringify(name)} is defined more than once`);
      pairs.set(name, pair);
      this.#index(pair.value);
    }
  }

  #expand(written: unknown, keys: string[]): unknown {
    const node = this.#resolved(written);
    this.meter(1, isScalar(node) ? node.source?.length : 0);
    if (!isSeq(node) && !isMap(node)) return isScalar(node) ? node.value : null;
    if (keys.length >= depth_max) throw this.refuse(offsetOf(written), tooDeep);
    const parts: [string, unknown][] = [];
    for (const [key, part] of isSeq(node) ? node.items.entries() : this.#entriesOf(node, 0)) {
      const [name, tag] = [String(key), (this.#resolved(part) as Node | null)?.tag];
      this.meter(0, name.length);
      keys.push(name);
      if (tag === '!override' || tag === '!reset') {
        this.meter(keys.length);
        this.replacing.push([...keys]);
      }
      if (tag !== '!reset') parts.push([name, this.#expand(part, keys)]);
      keys.pop();
    }
    return isSeq(node) ? parts.map(([, part]) => part) : Object.fromEntries(parts);
  }

  /** Own keys win over merged ones, and of several merged mappings the first. */
  #entriesOf(map: YAMLMap, depth: number): Map<string, unknown> {
    if (depth > depth_max) throw this.refuse(offsetOf(map), tooDeep);
    return this.#mergedEntries.getOrInsertComputed(map, () => {
      const entries = new Map<string, unknown>();
      for (const pair of map.items) {
        const [key, value] = [this.#resolved(pair.key) as Scalar, this.#resolved(pair.value)];
        if (!isMergeKey(key)) entries.set(key.source ?? '', pair.value);
        else {
          for (const source of isSeq(value) ? value.items.map((item) => this.#resolved(item)) : [value]) {
            if (!isMap(source)) throw this.refuse(offsetOf(pair.key), 'Merge sources must be maps or map aliases');
            const merged = this.#entriesOf(source, depth + 1);
            this.meter(1 + merged.size);
            for (const [name, part] of merged) entries.getOrInsert(name, part);
          }
        }
      }
      return entries;
    });
  }
}
