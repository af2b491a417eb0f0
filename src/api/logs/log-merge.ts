import type { Clock } from '../../model/async/clock.js';
import { waitAtMost } from '../../model/async/pause.js';
import type { LogMessage } from '../../model/encoding/log-parser.js';

/** A message together with what it came from. */
export interface MergedMessage<S> {
  source: S;
  message: LogMessage;
}

interface MergeInput<S> {
  source: S;
  queue: LogMessage[];
  /** When the head of the queue began to wait. */
  since_ms: number;
  drained: (() => void) | undefined;
}

/**
 * Merges several logs in order of their timestamps. The oldest message is sent once every log has its next message, or after `patience_ms`, so
 * that a quiet log does not delay the others for longer. Each log is read only as fast as the merged log is consumed.
 */
export class LogMerge<S> {
  private readonly inputs = new Set<MergeInput<S>>();
  private isClosed = false;
  private wake: () => void = () => undefined;

  constructor(
    private readonly clock: Clock,
    private readonly timeout_ms: number,
  ) {}

  /** Adds a log; resolves when it has ended. `batches` must not throw. */
  async add(source: S, batches: AsyncIterable<readonly LogMessage[]>): Promise<void> {
    const slot: MergeInput<S> = { source, queue: [], since_ms: 0, drained: undefined };
    this.inputs.add(slot);
    for await (const batch of batches) {
      if (batch.length === 0) continue;
      slot.queue = [...batch];
      slot.since_ms = this.clock.monotonic();
      const { promise: drained, resolve } = Promise.withResolvers<void>();
      slot.drained = resolve;
      this.wake();
      await drained;
    }
    this.inputs.delete(slot);
    this.wake();
  }

  /** No more logs will be added: the merged log ends with the last of them. */
  close(): void {
    this.isClosed = true;
    this.wake();
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<MergedMessage<S>> {
    for (;;) {
      const oldest = this.oldest();
      if (oldest === undefined) {
        if (this.isClosed && this.inputs.size === 0) return;
        await this.waitForChange(undefined);
        continue;
      }
      const waited_ms = this.clock.monotonic() - oldest.since_ms;
      const areAllShown = [...this.inputs].every((slot) => slot.queue.length > 0);
      if (!areAllShown && waited_ms < this.timeout_ms) {
        await this.waitForChange(this.timeout_ms - waited_ms);
        continue;
      }
      const message = oldest.queue.shift()!;
      if (oldest.queue.length === 0) oldest.drained?.();
      yield { source: oldest.source, message };
    }
  }

  private oldest(): MergeInput<S> | undefined {
    let oldest: MergeInput<S> | undefined;
    for (const slot of this.inputs) {
      const head = slot.queue[0];
      if (head === undefined) continue;
      if (oldest === undefined || head.timestamp < oldest.queue[0]!.timestamp) oldest = slot;
    }
    return oldest;
  }

  private waitForChange(within_ms: number | undefined): Promise<void> {
    return waitAtMost(this.clock, within_ms, (end) => (this.wake = end));
  }
}
