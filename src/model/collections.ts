/** `compute`, called once for each object, which must not change afterwards. A result is kept for as long as its object is. */
export function memoized<K extends object, V>(compute: (key: K) => V): (key: K) => V {
  const results = new WeakMap<K, V>();
  return (key) => {
    // The dashboard uses this too, and some of its browsers lack `getOrInsertComputed`.
    const known = results.get(key);
    return known === undefined ? results.set(key, compute(key)).get(key)! : known;
  };
}

/** Unlike `includes` on a list of literals, this does not compile with an item that `value` can never be. */
export function isOneOf<T extends string>(value: T | undefined, items: readonly NoInfer<T>[]): boolean {
  return value !== undefined && items.includes(value);
}
