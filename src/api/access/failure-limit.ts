const window_ms = 60_000;
/** Wrong tokens of one client in that time. */
const failures_max = 20;
/** Clients that are remembered; beyond it the oldest are forgotten. */
const clients_max = 10_000;

/** Counts wrong tokens by client, so that nobody can try many. */
export class FailureLimit {
  private readonly failures = new Map<string, { count: number; end_ms: number }>();

  /** How long the client's wrong tokens go on being refused as too many; 0: not at all. `now_ms` never goes back. */
  delayOf(client: string, now_ms: number): number {
    const known = this.failures.get(client);
    return known === undefined || known.count < failures_max ? 0 : Math.max(0, known.end_ms - now_ms);
  }

  /** Returns whether it is the client's first failure for a while. */
  record(client: string, now_ms: number): boolean {
    const known = this.failures.get(client);
    if (known !== undefined && known.end_ms > now_ms) {
      known.count += 1;
      return false;
    }
    this.failures.delete(client); // to be the newest one again
    this.failures.set(client, { count: 1, end_ms: now_ms + window_ms });
    for (const oldest of this.failures.keys()) {
      if (this.failures.size <= clients_max) break;
      this.failures.delete(oldest);
    }
    return true;
  }
}
