import type { Clock } from '../../model/async/clock.js';
import { startDeadline } from '../../model/async/stall-tolerant-clock.js';
import { ShoalError } from '../../model/errors.js';
import { type Connect, sendSafeRequest } from './engine-request.js';

/** How long a ping may be unanswered before a call gives up. `partial`: for calls that have an answer without the engine. */
export const patience_ms = { usual: 10_000, partial: 3_000 };
/** For requests that only look something up. An engine with a deadlock may still answer pings. */
export const lookup_ms_max = 60_000;
const checkInterval_ms = 1_000;
/** The ping's connection may be dead while the engine is not, so a new ping starts the count again. */
const ping_ms_max = 60_000;

export class EngineSilence extends ShoalError {
  constructor(nodeID: string, waited_ms: number) {
    const node = nodeID === '' ? 'this node' : `node ${nodeID}`;
    super('unavailable', `the Docker Engine of ${node} does not respond (for ${Math.round(waited_ms / 1000)} s)`);
  }
}

/** Tells an engine that hangs from one that is busy: a call may take any time, as long as the engine answers pings meanwhile. */
export class EngineWatch {
  /** When the ping was sent that has no answer yet. */
  #silentSince_ms: number | undefined;

  /** `nodeID`: empty for this node's own engine. */
  constructor(
    private readonly connect: Connect,
    private readonly clock: Clock,
    private readonly nodeID: string,
  ) {}

  /** The outcome of `call`. Throws EngineSilence once the engine hangs, or after `limit_ms`; the caller then has to end the call. */
  async waitFor<T>(
    call: Promise<T>,
    silence_ms_max = patience_ms.usual,
    limit_ms = Number.POSITIVE_INFINITY,
  ): Promise<T> {
    const { clock } = this;
    const began_ms = clock.monotonic();
    let cancel = () => {};
    const givenUp = new Promise<never>((_resolve, reject) => {
      const check = () => {
        const now_ms = clock.monotonic();
        const silence_ms = now_ms - (this.#silentSince_ms ?? now_ms);
        if (silence_ms >= silence_ms_max) return reject(new EngineSilence(this.nodeID, silence_ms));
        if (now_ms - began_ms >= limit_ms) return reject(new EngineSilence(this.nodeID, limit_ms));
        if (this.#silentSince_ms === undefined) void this.#ping();
        cancel = startDeadline(clock, checkInterval_ms, check);
      };
      cancel = startDeadline(clock, checkInterval_ms, check);
    });
    try {
      return await Promise.race([call, givenUp]);
    } finally {
      cancel();
    }
  }

  /** An engine that refuses it does not hang: it is stopping, and completes or ends its calls itself. */
  async #ping(): Promise<void> {
    this.#silentSince_ms = this.clock.monotonic();
    const ping = new AbortController();
    const cancel = this.clock.after(ping_ms_max, () => ping.abort());
    await sendSafeRequest(this.connect, { method: 'GET', path: '/_ping', signal: ping.signal }).catch(() => {});
    cancel();
    ping.abort();
    this.#silentSince_ms = undefined;
  }
}
