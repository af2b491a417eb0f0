import type { ClusterEvent } from '../../model/events/cluster-event.js';

/** A copy of the cluster's events outside the managers: `--event-store`. */
export interface EventStore {
  /** Stores the events of one Raft index. Every manager appends all of them, in order; they are stored once. Never throws. */
  append(index: number, events: readonly ClusterEvent[]): void;
  /** The events from `since` to `until` (nanoseconds since 1970, both included), oldest first. */
  read(since: number, until: number): Promise<ClusterEvent[]>;
  close(): Promise<void>;
}

/** How many events are stored; Docker's own engine keeps 256 and users find that short. */
export const storedEvents_max = 10_000;
