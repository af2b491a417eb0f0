import type { Clock } from './clock.js';

/** Calls a function once, at the earliest of the deadlines that were set since its last call. */
export class DeadlineTimer {
  #next: { at_ms: number; cancel(): void } | undefined;
  #isStopped = false;

  constructor(
    private readonly clock: Clock,
    private readonly call: () => void,
  ) {}

  get isStopped(): boolean {
    return this.#isStopped;
  }

  callWithin(time_ms: number): void {
    const at_ms = this.clock.monotonic() + time_ms;
    if (this.#isStopped || (this.#next && this.#next.at_ms <= at_ms)) return;
    this.#next?.cancel();
    const cancel = this.clock.after(time_ms, () => {
      this.#next = undefined;
      this.call();
    });
    this.#next = { at_ms, cancel };
  }

  stop(): void {
    this.#isStopped = true;
    this.#next?.cancel();
  }
}
