import type { Logger } from 'winston';
import { Backoff } from '../../model/async/backoff.js';
import type { Clock } from '../../model/async/clock.js';
import { messageOf } from '../../model/errors.js';
import type { NodeLimitations } from '../../model/node/node-limitations.js';

const retryDelay_ms = { least: 500, most: 15_000 };

/**
 * Makes the node's role what the cluster wants, one attempt at a time: when triggered, again with exponential backoff while it fails, and after
 * the delay that a successful attempt returns.
 */
export class RoleController {
  #running: Promise<void> | undefined;
  #again = false;
  #stopped = false;
  #problem = '';
  readonly #backoff = new Backoff(retryDelay_ms.least, retryDelay_ms.most);
  #cancelTimer = () => {};

  /** `attempt` resolves with the milliseconds after which to check again. */
  constructor(
    private readonly clock: Clock,
    private readonly log: Logger,
    private readonly attempt: () => Promise<number>,
    private readonly limitations?: NodeLimitations,
  ) {}

  get isStopped(): boolean {
    return this.#stopped;
  }

  /** Why the last attempt failed; '' if it did not. */
  get problem(): string {
    return this.#problem;
  }

  trigger(): void {
    if (this.#stopped) return;
    this.#again = true;
    this.#cancelTimer();
    this.#running ??= this.#run();
  }

  async #run(): Promise<void> {
    let next_ms = retryDelay_ms.least;
    while (this.#again && !this.#stopped) {
      this.#again = false;
      try {
        next_ms = Math.max(await this.attempt(), retryDelay_ms.least);
        this.#problem = '';
        this.#backoff.reset();
      } catch (error) {
        this.#problem = messageOf(error);
        if (!this.#stopped) this.log.warn('role or certificate change failed; retrying', { reason: this.#problem });
        next_ms = this.#backoff.next_ms();
      }
      if (!this.#stopped) this.limitations?.set('certificate-or-role-stuck', this.#problem);
    }
    this.#running = undefined;
    if (!this.#stopped) this.#cancelTimer = this.clock.after(next_ms, () => this.trigger());
  }

  /** Starts no more attempts; resolves when the current one has ended, or after `patience_ms`. */
  async stop(timeout_ms: number): Promise<void> {
    this.#stopped = true;
    this.limitations?.set('certificate-or-role-stuck', undefined);
    this.#cancelTimer();
    if (this.#running === undefined) return;
    await Promise.race([this.#running, new Promise<void>((resolve) => this.clock.after(timeout_ms, resolve))]);
  }
}
