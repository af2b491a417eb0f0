import { messageOf } from '../../model/errors.js';
import type { Runtime } from '../../model/runtime.js';
import { kernelProbes, longOffsetsUnsupportedReason } from '../../network/kernel/kernel-capabilities.js';
import { type KernelTools, repeatUnfinished } from '../../network/tools/kernel-tools.js';

type Capability = keyof typeof kernelProbes;

const retryDelay_ms = 30_000;

/**
 * Runs the kernel's probes while the daemon starts. Once one keeps timing out, the daemon waits for no more: it assumes their capabilities, which
 * every tested kernel has, and reports that until they have answered.
 */
export class CapabilityProbes {
  readonly #assumed = new Set<Capability>();

  constructor(
    private readonly tools: KernelTools | { missing: string },
    private readonly runtime: Runtime,
  ) {}

  async unsupportedReason(capability: Capability): Promise<string | undefined> {
    const { tools } = this;
    if ('missing' in tools) return tools.missing;
    try {
      if (this.#assumed.size === 0) return await repeatUnfinished(() => kernelProbes[capability](tools));
    } catch (error) {
      this.#retryLater(tools, error);
    }
    this.#assumed.add(capability);
    return undefined;
  }

  /** Whether the node has the capability. If not, that becomes a limitation. */
  async check(capability: Capability): Promise<boolean> {
    const reason = await this.unsupportedReason(capability);
    if (reason !== undefined) this.runtime.log.warn('the kernel lacks a capability', { capability, reason });
    this.runtime.limitations?.set(capability, reason);
    return reason === undefined;
  }

  /** Never assumed: with a truncated offset, a rule would overwrite the wrong bytes. */
  async hasLongOffsets(): Promise<boolean> {
    const { tools } = this;
    if ('missing' in tools || this.#assumed.size > 0) return false;
    const reason = await repeatUnfinished(() => longOffsetsUnsupportedReason(tools)).catch(messageOf);
    if (reason !== undefined) this.runtime.log.info('draining reads the first 240 bytes of HTTP headers', { reason });
    return reason === undefined;
  }

  #retryLater(tools: KernelTools, error: unknown): void {
    const { clock, log, limitations } = this.runtime;
    log.warn('a kernel probe did not finish; retrying', { reason: messageOf(error) });
    limitations?.set('kernel-unverified', messageOf(error));
    clock.after(retryDelay_ms, () => void this.#verify(tools).catch((next) => this.#retryLater(tools, next)));
  }

  async #verify(tools: KernelTools): Promise<void> {
    let refusal: string | undefined;
    for (const capability of this.#assumed) refusal ??= await kernelProbes[capability](tools);
    this.runtime.limitations?.set('kernel-unverified', refusal);
  }
}
