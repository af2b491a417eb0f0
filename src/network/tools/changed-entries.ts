/** The entries of `desired` that `actual` lacks or has with another value. Copies no maps: of a hundred thousand entries only a few may differ. */
export function changedEntries<K, V>(actual: ReadonlyMap<K, V>, desired: ReadonlyMap<K, V>): [key: K, value: V][] {
  const found: [K, V][] = [];
  for (const [key, value] of desired) if (actual.get(key) !== value) found.push([key, value]);
  return found;
}
