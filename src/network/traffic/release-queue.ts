import type { Clock } from '../../model/async/clock.js';

const step_ms = 25;
/** A long queue takes larger steps, so that it is empty after four seconds. */
const steps_max = 160;

/** A client that has waited for a task. */
export interface HeldClient {
  /** Also called if it has left meanwhile. */
  retry(): void;
}

/**
 * Lets held clients go a few at a time, in order. All at once would overflow a short listen backlog, such as Python's of 5, and do so again with each
 * retransmission, since those come in step.
 */
export class ReleaseQueue {
  private readonly clients = new Set<HeldClient>();
  /** 0 while no step is due. */
  private stepSize = 0;

  constructor(private readonly clock: Clock) {}

  /** One that is in the queue keeps its place. */
  add(client: HeldClient): void {
    this.clients.add(client);
    if (this.stepSize === 0) this.step();
  }

  private step(): void {
    const { clients } = this;
    this.stepSize = clients.size === 0 ? 0 : Math.max(this.stepSize, Math.ceil(clients.size / steps_max));
    if (this.stepSize > 0) this.clock.after(step_ms, () => this.step());
    for (const client of [...clients].slice(0, this.stepSize)) {
      clients.delete(client);
      client.retry();
    }
  }
}
