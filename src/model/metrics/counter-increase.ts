/** By how much a counter has grown between two readings. One that is lower than before has begun again. */
export function counterIncrease(before: number | undefined, now: number): number {
  return before === undefined || now < before ? now : now - before;
}

/** The same for each of the counters that there are now. */
export function counterIncreases(before: ReadonlyMap<string, number>, now: ReadonlyMap<string, number>) {
  return new Map([...now].map(([name, count]) => [name, counterIncrease(before.get(name), count)]));
}
