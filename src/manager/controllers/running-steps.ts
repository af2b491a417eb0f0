/** Requests, checks and commands at a time. */
const running_max = 8;

interface Entry<T> {
  /** Of the object that the step began with. */
  version: number | undefined;
  isRunning: boolean;
  outcome: T | undefined;
  notBefore_ms: number;
  waits: number;
}

/** The steps that a leader has started, one at a time for each stored object, and their outcomes until those are stored. */
export class RunningSteps<T extends { wait_ms?: number | undefined }> {
  /** A controller cannot be woken from outside, so it looks this often. */
  static readonly poll_ms = 50;
  readonly #entries = new Map<string, Entry<T>>();
  #running = 0;

  get areRunning(): boolean {
    return this.#running > 0;
  }

  isRunning(id: string): boolean {
    return this.#entries.get(id)?.isRunning === true;
  }

  /** Whether a step runs, or its outcome waits. */
  has(id: string): boolean {
    return this.isRunning(id) || this.#entries.get(id)?.outcome !== undefined;
  }

  /** The same until the object changes, so a plan that is rejected loses nothing. */
  outcome(id: string, version: number | undefined): T | undefined {
    const entry = this.#entries.get(id);
    return entry?.version === version ? entry?.outcome : undefined;
  }

  /** Forgets the outcome. Returns when the next step may start. */
  settle(id: string): number {
    const entry = this.#entries.get(id);
    if (entry !== undefined) entry.outcome = undefined;
    return entry?.notBefore_ms ?? 0;
  }

  /** `step` must not reject; it gets the number of steps in a row that have asked for a wait. False: too many run. */
  start(id: string, version: number | undefined, now: () => number, step: (waits: number) => Promise<T>): boolean {
    if (this.#running >= running_max) return false;
    const waits = this.#entries.get(id)?.waits ?? 0;
    const entry: Entry<T> = { version, isRunning: true, outcome: undefined, notBefore_ms: 0, waits };
    this.#entries.set(id, entry);
    this.#running++;
    void step(waits).then((outcome) => {
      this.#running--;
      const { wait_ms } = outcome;
      const wait = wait_ms ? { notBefore_ms: now() + RunningSteps.poll_ms + wait_ms, waits: waits + 1 } : { waits: 0 };
      Object.assign(entry, { isRunning: false, outcome, ...wait });
    });
    return true;
  }

  keepOnly(exists: (id: string) => boolean): void {
    for (const id of this.#entries.keys()) if (!exists(id)) this.#entries.delete(id);
  }
}
