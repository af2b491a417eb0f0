import { type Document, isAlias, isMap, isNode, isScalar, isSeq } from 'yaml';

/** Tags with which a part of a file replaces that of earlier files (`!override`), or removes it (`!reset`), instead of being merged. */
export const replacingTags: readonly string[] = ['!override', '!reset'];

export interface TaggedPart {
  keys: readonly string[];
  isReset: boolean;
}

/** The parts with one of `replacingTags`, also those that aliases and merge keys bring along. */
export function taggedParts(
  document: Document,
  written: unknown = document.contents,
  keys: readonly string[] = [],
): TaggedPart[] {
  const node = isAlias(written) ? written.resolve(document) : written;
  const tag = (isNode(node) && keys.length > 0 && node.tag) || '';
  if (tag === '!reset') return [{ keys, isReset: true }];
  const parts = isSeq(node) ? node.items.entries() : entriesOf(document, node);
  const below = [...parts].flatMap(([key, value]) => taggedParts(document, value, [...keys, String(key)]));
  return tag === '!override' ? [{ keys, isReset: false }, ...below] : below;
}

/** Own keys win over merged ones, and of several merged mappings the first. */
function entriesOf(document: Document, written: unknown): Map<string, unknown> {
  const node = isAlias(written) ? written.resolve(document) : written;
  if (isSeq(node)) return new Map(node.items.toReversed().flatMap((item) => [...entriesOf(document, item)]));
  if (!isMap(node)) return new Map();
  const pairs = node.items.map(({ key, value }): [string, unknown] => [isScalar(key) ? (key.source ?? '') : '', value]);
  const merged = pairs.filter(([key]) => key === '<<').flatMap(([, value]) => [...entriesOf(document, value)]);
  return new Map([...merged, ...pairs.filter(([key]) => key !== '<<')]);
}

/** A copy without the part at `keys`. */
export function withoutPart<T>(value: T, [key = '', ...rest]: readonly string[]): T {
  const without = <K>([name, part]: [K, unknown]): [K, unknown][] => {
    if (String(name) !== key) return [[name, part]];
    return rest.length > 0 ? [[name, withoutPart(part, rest)]] : [];
  };
  if (value instanceof Map) return new Map([...value].flatMap(without)) as T;
  if (Array.isArray(value)) return [...value.entries()].flatMap(without).map(([, part]) => part) as T;
  if (typeof value !== 'object' || value === null || !Object.hasOwn(value, key)) return value;
  return Object.fromEntries(Object.entries(value).flatMap(without)) as T;
}
