import type { Reason, TransactionInit } from '../../../model/types.js';

/** What `reconcile` returns: changes to commit, and what the caller has to remember for the next plan. */
export interface Plan {
  /** To be committed one after the other, until one is rejected. Empty when there is nothing to do. */
  transactions: readonly TransactionInit[];
  /** When to reconcile again even if nothing changes, milliseconds since 1970. */
  wakeAt?: number;
  /** The same for each service, by id. */
  wakeTimes: ReadonlyMap<string, number>;
  /** Services with tasks that no node can take: to be reconciled when a node changes or gets room. */
  unplaced: ReadonlySet<string>;
  /** Why tasks keep the desired state `ready`, by their ids. Not stored: that would add Raft entries to every replacement. */
  holds: ReadonlyMap<string, Reason>;
  /** Services whose next step depends on a successor starting to run: in a rolling update, or to stop the task before it. */
  awaitingProgress: ReadonlySet<string>;
  /** What services with pending tasks wait for, by id: the names of the services they depend on. They are reconciled when one of those changes. */
  awaitedServices: ReadonlyMap<string, ReadonlySet<string>>;
  /** Nodes that have room for all their tasks: not to be checked again until they change. */
  nodesWithinCapacity: readonly string[];
  /** Services that are not finished because the plan grew too large: to be reconciled once it is committed. */
  deferred: ReadonlySet<string>;
}

/** Undefined when there are none. Not `Math.min`: there may be more times than a call can have arguments. */
export function earliestOf(times: Iterable<number>): number | undefined {
  let earliest: number | undefined;
  for (const time of times) if (earliest === undefined || time < earliest) earliest = time;
  return earliest;
}
