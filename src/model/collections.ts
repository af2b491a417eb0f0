/** Items by their key, each group in the order of `items`. Some browsers that the dashboard supports lack `Map.groupBy`. */
export function groupBy<T, K>(items: Iterable<T>, keyOf: (item: T) => K): Map<K, T[]> {
  const groups = new Map<K, T[]>();
  for (const item of items) {
    const key = keyOf(item);
    if (!groups.get(key)?.push(item)) groups.set(key, [item]);
  }
  return groups;
}

/** The value of `key`, which `create` makes if there is none yet. */
export function getOrAdd<K, V>(
  map: { get(key: K): V | undefined; set(key: K, value: V): unknown },
  key: K,
  create: (key: K) => NoInfer<V>,
): V {
  let value = map.get(key);
  if (value === undefined) {
    value = create(key);
    map.set(key, value);
  }
  return value;
}

/** `compute`, called once for each object, which must not change afterwards. A result is kept for as long as its object is. */
export function memoized<K extends object, V>(compute: (key: K) => V): (key: K) => V {
  const results = new WeakMap<K, V>();
  return (key) => getOrAdd(results, key, compute);
}

/** Unlike `includes` on a list of literals, this does not compile with an item that `value` can never be. */
export function isOneOf<T extends string>(value: T | undefined, items: readonly NoInfer<T>[]): boolean {
  return value !== undefined && items.includes(value);
}
