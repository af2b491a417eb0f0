import { truncate } from '../../manager/dispatcher/sessions/node-input.js';
import type { SpareNodes } from '../../manager/images/image-offers.js';
import { exponentialDelay } from '../../model/async/backoff.js';
import { messageOf } from '../../model/errors.js';
import type { Node, SpareCopy, SpareImage } from '../../model/types.js';

const retry_ms_first = 2_000;
const retry_ms_max = 600_000;
/** One failure may be that of an election or a restart. */
const failures_min = 2;
/** A node that has lost a spare makes it again when it is next asked. */
const check_ms = 3_600_000;

interface Order {
  /** What the calls have shown so far. */
  outcome: Omit<SpareCopy, 'NodeID'>;
  failures: number;
  /** Undefined: it has not been planned since the last call ended. */
  next_ms: number | undefined;
  wasPlanned: boolean;
}

/** The leader's calls that have nodes make their spares: one at a time for each node. A call may be repeated, so a new leader begins again. */
export class SpareOrders {
  readonly #nodes: SpareNodes;
  readonly #orders = new Map<string, Order>();
  readonly #busyNodeIDs = new Set<string>();

  constructor(nodes: SpareNodes) {
    this.#nodes = nodes;
  }

  get areRunning(): boolean {
    return this.#busyNodeIDs.size > 0;
  }

  /** The state of a stored spare after the calls so far. Starts one if it is due. */
  advance(image: SpareImage, stored: SpareCopy, node: Node, now_ms: number): SpareCopy {
    const order = this.#orders.getOrInsert(`${image.ID} ${node.ID}`, {
      outcome: stored,
      failures: 0,
      next_ms: stored.IsComplete ? undefined : now_ms,
      wasPlanned: true,
    });
    order.wasPlanned = true;
    order.next_ms ??=
      now_ms + (order.failures > 0 ? exponentialDelay(order.failures, retry_ms_first, retry_ms_max) : check_ms);
    if (order.next_ms <= now_ms && !this.#busyNodeIDs.has(node.ID)) void this.#call(image, node, order);
    return { ...order.outcome, NodeID: node.ID };
  }

  /** Forgets the orders that the plan has not advanced. Returns when the next call is due, unless some are running. */
  endPlan(): number {
    let next_ms = Number.POSITIVE_INFINITY;
    for (const [key, order] of this.#orders) {
      if (order.wasPlanned) next_ms = Math.min(next_ms, order.next_ms ?? 0);
      else this.#orders.delete(key);
      order.wasPlanned = false;
    }
    return next_ms;
  }

  /** The nodes have changed, which may have removed the cause of a failure. */
  retrySoon(): void {
    for (const order of this.#orders.values()) if (order.failures > 0) order.next_ms = 0;
  }

  async #call({ ID, BuiltFor }: SpareImage, node: Node, order: Order): Promise<void> {
    this.#busyNodeIDs.add(node.ID);
    try {
      await this.#nodes.saveSpare(node, { Image: ID, BuiltFor });
      order.outcome = { IsComplete: true, Error: '' };
      order.failures = 0;
    } catch (error) {
      if (++order.failures >= failures_min) order.outcome = { IsComplete: false, Error: truncate(messageOf(error)) };
    }
    order.next_ms = undefined;
    this.#busyNodeIDs.delete(node.ID);
  }
}
