import { type ClusterEvent, eventsOfCommit } from '../../manager/event-store/cluster-events.js';
import { type EventStore, MemoryEventStore } from '../../manager/event-store/event-store.js';
import type { ManagerBackend } from '../backend.js';

/** Stores and publishes the cluster's events while this node is a manager. */
export class EventLog {
  private readonly listeners = new Set<(event: ClusterEvent) => void>();
  private manager: ManagerBackend | undefined;
  private history: EventStore | undefined;
  private unwatch: (() => void) | undefined;

  constructor(
    private readonly now: () => number,
    private readonly newHistory: () => EventStore = () => new MemoryEventStore(),
  ) {}

  /** Subscribes to this node's manager after it started, or unsubscribes after it stopped. */
  attachTo(manager: ManagerBackend | undefined): void {
    if (manager === this.manager) return;
    this.unwatch?.();
    this.history?.close().catch(() => {}); // only ever looked at: what cannot be closed is let go
    this.manager = manager;
    const history = manager && this.newHistory();
    this.history = history;
    this.unwatch = manager?.watch((commit) => {
      const events = eventsOfCommit(commit, this.now());
      if (events.length === 0) return;
      // A snapshot shows what differs now, not what happened: subscribers get it, the store does not.
      if (commit.origin !== 'snapshot') history?.append(commit.index, events);
      for (const event of events) for (const call of this.listeners) call(event);
    });
  }

  /** What is remembered from `since` to `until` (nanoseconds since 1970), oldest first. */
  async read(since: number, until: number): Promise<readonly ClusterEvent[]> {
    return (await this.history?.read(since, until)) ?? [];
  }

  /** Calls back with every event from now on; the result stops it. */
  subscribe(call: (event: ClusterEvent) => void): () => void {
    this.listeners.add(call);
    return () => this.listeners.delete(call);
  }
}
