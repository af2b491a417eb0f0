/** The token buckets of all rate limits of a proxy. A bucket is the time at which it is full again (GCRA), so a full one needs no entry. */
export class TokenBuckets {
  size = 0;
  /** By limit, then by source. */
  private readonly limits = new Map<string, Map<string, number>>();

  /** An entry takes about 100 bytes. */
  constructor(private readonly size_max = 100_000) {}

  /** Takes a token and returns 0, or returns the milliseconds until there is one. */
  take(limit: string, source: string, interval_ms: number, burst: number, now_ms: number): number {
    const known = this.limits.get(limit)?.get(source);
    const fullAt_ms = Math.max(known ?? now_ms, now_ms);
    const wait_ms = fullAt_ms - now_ms - (burst - 1) * interval_ms;
    // Traefik delays a request that is only this early. Passing it at once keeps the same rate.
    if (wait_ms > Math.min(interval_ms / 2, 500)) return wait_ms;
    if (known === undefined && ++this.size > this.size_max) this.makeRoom(now_ms);
    // A copy, since a part of a header would keep all of it in memory.
    const key = known === undefined ? Buffer.from(source).toString() : source;
    this.limits.getOrInsertComputed(limit, () => new Map<string, number>()).set(key, fullAt_ms + interval_ms);
    return 0;
  }

  /** Frees a tenth or more, so that it runs seldom. The limits with the most sources pay, so a flood at one route resets no other's. */
  private makeRoom(now_ms: number): void {
    for (const [limit, buckets] of this.limits) {
      for (const [source, fullAt_ms] of buckets) if (fullAt_ms <= now_ms) this.forget(buckets, source);
      if (buckets.size === 0) this.limits.delete(limit);
    }
    for (const buckets of [...this.limits.values()].sort((a, b) => b.size - a.size)) {
      if (this.size <= 0.9 * this.size_max) return;
      const fullestFirst = [...buckets].sort(([, a], [, b]) => a - b);
      for (const [source] of fullestFirst.slice(0, Math.ceil(buckets.size / 2))) this.forget(buckets, source);
    }
  }

  private forget(buckets: Map<string, number>, source: string): void {
    buckets.delete(source);
    this.size -= 1;
  }
}
