import { messageOf } from '../../model/errors.js';
import type { LimitationCode } from '../../model/node/limitations.js';
import type { Runtime } from '../../model/runtime.js';
import {
  type KernelProbe,
  kernelProbes,
  longOffsetsUnsupportedReason,
} from '../../network/kernel/kernel-capabilities.js';
import type { IngressSettings } from '../../network/kernel/kernel-state.js';
import { type KernelTools, repeatUnfinished } from '../../network/tools/kernel-tools.js';

type Capability = keyof typeof kernelProbes;

const retryDelay_ms = 30_000;

/** After a probe has timed out with `error`: reports that as the limitation, and repeats `probe` until it finishes. Its result replaces the reason. */
export function repeatInBackground(
  runtime: Runtime,
  code: LimitationCode,
  error: unknown,
  probe: () => Promise<string | undefined>,
): void {
  const { clock, log, limitations } = runtime;
  log.warn('a kernel probe did not finish; retrying', { reason: messageOf(error) });
  limitations?.set(code, messageOf(error));
  clock.after(
    retryDelay_ms,
    () =>
      void probe().then(
        (reason) => limitations?.set(code, reason),
        (next) => repeatInBackground(runtime, code, next, probe),
      ),
  );
}

/**
 * Runs the kernel's probes while the daemon starts. Once one keeps timing out, the daemon waits for no more: it assumes their capabilities, which
 * every tested kernel has, and reports that until they have answered.
 */
export class CapabilityProbes {
  /** Each resolves with why an assumed capability is missing. */
  readonly #postponed: KernelProbe[] = [];

  constructor(
    private readonly tools: KernelTools | { missing: string },
    private readonly runtime: Runtime,
  ) {}

  unsupportedReason(capability: Capability): Promise<string | undefined> {
    return this.#runOrPostpone(kernelProbes[capability]);
  }

  /** Whether the node has the capability. If not, that becomes a limitation. */
  async check(capability: Capability): Promise<boolean> {
    const reason = await this.unsupportedReason(capability);
    if (reason !== undefined) this.runtime.log.warn('the kernel lacks a capability', { capability, reason });
    this.runtime.limitations?.set(capability, reason);
    return reason === undefined;
  }

  /** Turns them on once the probe has passed. Never assumed: with a truncated offset, a rule would overwrite the wrong bytes. */
  async detectLongOffsets(settings: IngressSettings): Promise<void> {
    await this.#runOrPostpone(async (tools) => {
      const reason = await longOffsetsUnsupportedReason(tools);
      if (reason !== undefined)
        this.runtime.log.debug('draining reads the first 240 bytes of HTTP headers', { reason });
      settings.hasLongOffsets = reason === undefined;
      return undefined;
    });
  }

  async #runOrPostpone(probe: KernelProbe): Promise<string | undefined> {
    const { tools } = this;
    if ('missing' in tools) return tools.missing;
    try {
      if (this.#postponed.length === 0) return await repeatUnfinished(() => probe(tools));
    } catch (error) {
      repeatInBackground(this.runtime, 'kernel-unverified', error, () => this.#runPostponed(tools));
    }
    this.#postponed.push(probe);
    return undefined;
  }

  async #runPostponed(tools: KernelTools): Promise<string | undefined> {
    let refusal: string | undefined;
    for (const probe of this.#postponed) refusal ??= await probe(tools);
    return refusal;
  }
}
