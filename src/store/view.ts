import type { Activity, Actor, Cluster, Operation, Task, TransactionInit, Volume } from '../model/types.js';
import type { NamedKind, ObjectKind, ObjectTypes } from './kinds.js';
import type { NodeAllocation } from './node-tasks.js';

/** The content of the store as of `index`. API checks, the reconciler and routes read the state through this. */
export interface View {
  /** Raft index of the last applied entry. */
  readonly index: number;
  /** Of a view that hides objects: the one with all of them. */
  readonly all?: View;
  /** Of such a view: the stacks that its reader is limited to; '' for no limit. */
  readonly stackLimit?: string;
  get<K extends ObjectKind>(kind: K, id: string): ObjectTypes[K] | undefined;
  /** Finds an object by Spec.Name, which tasks do not have. Service, network, secret and config names are unique. */
  byName<K extends NamedKind>(kind: K, name: string): ObjectTypes[K] | undefined;
  /** All objects of a kind, in order of creation: the same on every manager. */
  list<K extends ObjectKind>(kind: K): Iterable<ObjectTypes[K]>;
  count(kind: ObjectKind): number;
  /** Tasks by what they belong to, in no particular order. */
  tasksOfService(serviceID: string): Iterable<Task>;
  tasksOfNode(nodeID: string): Iterable<Task>;
  allocationOf(nodeID: string): NodeAllocation;
  /** A node has one volume of a name at most. */
  volumeOn(nodeID: string, name: string): Volume | undefined;
  /** Volumes by their node and by their name, in no particular order. */
  volumesOfNode(nodeID: string): Iterable<Volume>;
  volumesNamed(name: string): Iterable<Volume>;
  /** The one cluster object, once the cluster is initialised. */
  cluster(): Cluster | undefined;
}

/** One object that changed in an applied entry. `before` is undefined for a new one, `after` for a removed one. */
export interface Change<K extends ObjectKind = ObjectKind> {
  kind: K;
  id: string;
  before?: ObjectTypes[K];
  after?: ObjectTypes[K];
}

/** The changes of one applied entry. Watchers get them in order of index, every index with changes exactly once. */
export interface Commit {
  index: number;
  changes: readonly Change[];
  origin: string;
  /** Undefined for what the cluster does by itself. */
  actor?: Actor | undefined;
  /** RFC 3339: Transaction.Time; empty for a snapshot, which has no times of changes. */
  time: string;
}

/** A record of past commits that is saved in the store's snapshots. No transaction's result depends on it. */
export interface Journal {
  record(commit: Commit, activity: Activity | null): void;
  /** The call fixes the content; the blocks may be encoded later. */
  save(): Iterable<Uint8Array>;
  /** `blocks`: none if the snapshot was written without a journal. `commit`: how the snapshot differs from the former state. */
  restore(blocks: readonly Uint8Array[], commit: Commit): void;
}

/** The result of applying a transaction; the same on every manager. */
export type ApplyResult =
  | { ok: true; index: number }
  | {
      ok: false;
      code: 'out-of-sequence' | 'name-conflict' | 'not-found' | 'invalid-argument';
      message: string;
      mentions?: Mentions;
      operation: number;
    };

/** Other objects that a rejection names, and its message for those who may not see them all. */
export interface Mentions {
  kind: ObjectKind;
  ids: readonly string[];
  messageWithout: string;
}

/** Applies transactions: through Raft in production, directly to the store in unit tests. */
export interface Proposer {
  /**
   * Resolves once the transaction was applied here. Throws ShoalError: the result's code when it was rejected,
   * `no-leader`, `overloaded`, or `unavailable` when its outcome is unknown (it may still be applied).
   * `term`: the only Raft term in which it may be applied; after it, throws `out-of-sequence`.
   */
  propose(transaction: TransactionInit, term?: number): Promise<{ index: number }>;
}

export type { Operation };

/**
 * The whole state behind a caller's view, for choosing and checking what must be unique in the cluster, such as subnets. What it has of other stacks must
 * not reach the caller.
 */
export function wholeView(view: View): View {
  return view.all ?? view;
}

/** Computes a value once for each state of a view. */
export function memoizedByState<T>(compute: (view: View) => T): (view: View) => T {
  const results = new WeakMap<View, { index: number; value: T }>();
  return (view) => {
    if (results.get(view)?.index !== view.index) results.set(view, { index: view.index, value: compute(view) });
    return results.get(view)!.value;
  };
}
