import { streamsOf } from '../../model/task/draining.js';
import type { BalancedEndpoint } from './endpoint-selector.js';

/** Tracks which tasks are in rotation, and which have left it but still have connections. */
export class EndpointDraining {
  /** Number of endpoints in rotation, by task. */
  private readonly activeEndpoints = new Map<string, number>();
  /** Endpoints out of rotation that still have sessions. */
  private readonly draining = new Set<BalancedEndpoint>();
  readonly #withOnlyStreams = new WeakSet<BalancedEndpoint>();
  private readonly listeners = new Set<() => void>();

  /** `wake` is called when `tick` is needed. */
  constructor(private readonly wake: () => void) {}

  /** A rotation has changed. Sessions that are still connecting to a retired endpoint try another one before this returns. */
  update({ added, retired }: { added: readonly BalancedEndpoint[]; retired: readonly BalancedEndpoint[] }): void {
    for (const { address } of added) {
      this.activeEndpoints.set(address.taskID, (this.activeEndpoints.get(address.taskID) ?? 0) + 1);
    }
    for (const target of retired) {
      const others = (this.activeEndpoints.get(target.address.taskID) ?? 1) - 1;
      if (others === 0) this.activeEndpoints.delete(target.address.taskID);
      else this.activeEndpoints.set(target.address.taskID, others);
    }
    for (const target of retired) {
      for (const attachment of [...target.sessions]) attachment.endpointRemoved();
      target.isRemoved = true; // only now: a target whose sessions have all ended just now has nothing to report
      if (target.sessions.size > 0) this.draining.add(target);
    }
    if (this.draining.size > 0) this.wake();
  }

  /** The last session of a retired endpoint has ended. */
  endpointDrained(target: BalancedEndpoint): void {
    if (!this.draining.delete(target)) return;
    const { taskID } = target.address;
    const isBusy = (other: BalancedEndpoint) => other.address.taskID === taskID && !this.#withOnlyStreams.has(other);
    if (this.activeEndpoints.has(taskID) || [...this.draining].some(isBusy)) return;
    for (const call of [...this.listeners]) call();
  }

  drainingTasks(): string[] {
    const tasks = new Set<string>();
    for (const target of this.draining) {
      const { taskID } = target.address;
      if (!this.activeEndpoints.has(taskID)) tasks.add(this.#withOnlyStreams.has(target) ? streamsOf(taskID) : taskID);
    }
    return [...tasks];
  }

  onDrained(call: () => void): () => void {
    this.listeners.add(call);
    return () => this.listeners.delete(call);
  }

  tick(now_ms: number): boolean {
    for (const target of this.draining) {
      for (const attachment of [...target.sessions]) attachment.closeIfIdle(now_ms);
      if (target.sessions.size === 0 || this.#withOnlyStreams.has(target)) continue;
      if (![...target.sessions].every((one) => one.isStream?.(now_ms) ?? true)) continue;
      this.#withOnlyStreams.add(target);
      for (const call of [...this.listeners]) call();
    }
    return this.draining.size > 0;
  }
}
