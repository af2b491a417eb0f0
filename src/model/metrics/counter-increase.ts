/** By how much a counter has grown between two readings. One that is lower than before has begun again. */
export function counterIncrease(before: number | undefined, now: number): number {
  return before === undefined || now < before ? now : now - before;
}
