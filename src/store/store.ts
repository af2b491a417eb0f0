import type { Logger } from 'winston';
import { messageOf, ShoalError } from '../model/errors.js';
import type { Metrics } from '../model/metrics/metrics.js';
import type { Transaction, TransactionInit } from '../model/types.js';
import type { StateMachine } from '../raft/node.js';
import { diffTables } from './diff-tables.js';
import { type NamedKind, type ObjectKind, type ObjectTypes, objectKinds } from './kinds.js';
import { decodeSnapshot, encodeSnapshot } from './snapshot.js';
import { ObjectTables } from './tables.js';
import { applyTransaction } from './transaction.js';
import { decodeTransaction, encodeTransaction } from './transaction-codec.js';
import type { ApplyResult, Commit, Journal, View } from './view.js';

/**
 * The replicated state of the cluster, and the entry to this folder: the state machine of Raft.
 *
 * - Input: transactions, as encoded log entries (`apply`), and snapshots (`restore`). Every manager applies the same entries with the same
 *   result, so what must hold across objects (unique names, ports and subnets, versions) is checked here.
 * - Output: a `View` to read from, and a `Commit` with the changes of each entry (`watch`).
 *
 * Objects are immutable: code that does not await sees one state from start to end, and objects that it keeps stay as they were.
 */
export class Store implements View, StateMachine {
  private tables = new ObjectTables();
  private readonly watchers = new Set<(commit: Commit) => void>();
  private readonly pendingCommits: Commit[] = [];

  constructor(
    private readonly log?: Logger,
    private readonly metrics?: Metrics,
    private readonly journal?: Journal,
  ) {}

  /** An independent store with the objects that `view` has now. */
  static copyOf(view: View): Store {
    const copy = new Store();
    for (const kind of objectKinds) for (const object of view.list(kind)) copy.tables.put(kind, object);
    copy.tables.index = view.index;
    return copy;
  }

  /** See feature-level.ts. A manager that has no state yet can join a cluster of any level. */
  get featureLevel(): number {
    return this.cluster()?.FeatureLevel ?? 0;
  }

  get index(): number {
    return this.tables.index;
  }
  get<K extends ObjectKind>(kind: K, id: string): ObjectTypes[K] | undefined {
    return this.tables.get(kind, id);
  }
  byName<K extends NamedKind>(kind: K, name: string): ObjectTypes[K] | undefined {
    return this.tables.byName(kind, name);
  }
  list<K extends ObjectKind>(kind: K): Iterable<ObjectTypes[K]> {
    return this.tables.list(kind);
  }
  count(kind: ObjectKind): number {
    return this.tables.count(kind);
  }
  tasksOfService(serviceID: string) {
    return this.tables.tasksOfService(serviceID);
  }
  tasksOfNode(nodeID: string) {
    return this.tables.tasksOfNode(nodeID);
  }
  allocationOf(nodeID: string) {
    return this.tables.allocationOf(nodeID);
  }
  volumeOn(nodeID: string, name: string) {
    return this.tables.volumeOn(nodeID, name);
  }
  volumesOfNode(nodeID: string) {
    return this.tables.volumesOfNode(nodeID);
  }
  volumesNamed(name: string) {
    return this.tables.volumesNamed(name);
  }
  cluster() {
    return this.tables.cluster();
  }

  /** Applies one entry: the wire bytes of a Transaction. Malformed bytes are rejected like any invalid transaction, on every manager alike. */
  apply(index: number, data: Uint8Array): ApplyResult {
    const done = this.metrics?.child('store').startTimer('memory_store_lock_duration_seconds');
    let transaction: Transaction;
    try {
      transaction = decodeTransaction(Buffer.from(data)); // a copy, since objects keep parts of it
    } catch (error) {
      this.tables.index = index;
      return { ok: false, code: 'invalid-argument', message: `not a transaction: ${messageOf(error)}`, operation: 0 };
    }
    const { result, changes } = applyTransaction(this.tables, index, transaction);
    this.tables.index = index;
    const { Origin: origin, Time: time, Actor, Activity } = transaction;
    const commit = { index, changes, origin, time, actor: Actor ?? undefined };
    if (result.ok) this.notifyWatcher(() => this.journal?.record(commit, Activity), commit);
    if (changes.length > 0) this.notifyWatchers(commit);
    done?.();
    return result;
  }

  /** Applies a transaction to a state that is not replicated. Throws `internal`, with `problem` and the reason, if it is rejected. */
  applyOrThrow(transaction: TransactionInit, problem: string, index = this.index + 1): void {
    const result = this.apply(index, encodeTransaction(transaction));
    if (!result.ok) throw new ShoalError('internal', `${problem}: ${result.message}`);
  }

  /** Calls back with every commit from now on, in order, right after it was applied; the returned function unsubscribes. */
  watch(call: (commit: Commit) => void): () => void {
    this.watchers.add(call);
    return () => this.watchers.delete(call);
  }

  /** Chunks of the current state; later writes have no effect on them, however long the reader takes. */
  snapshot({ withJournal = true } = {}): AsyncIterable<Uint8Array> {
    return encodeSnapshot(this.tables, withJournal ? this.journal?.save() : []);
  }

  /** Replaces the whole state; watchers get the differences as one commit. Nothing changes when the chunks are corrupt. */
  async restore(index: number, chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const { tables: next, journal } = await decodeSnapshot(chunks);
    next.index = index;
    const changes = await diffTables(this.tables, next);
    this.tables = next;
    const commit = { index, changes, origin: 'snapshot', time: '' };
    this.notifyWatcher(() => this.journal?.restore(journal, commit), commit);
    if (changes.length > 0) this.notifyWatchers(commit);
  }

  /** Passes commits to all watchers one after the other, even if a watcher applies the next entry itself (possible without Raft). */
  private notifyWatchers(commit: Commit): void {
    if (this.pendingCommits.push(commit) > 1) return; // a caller further up the stack is notifying already
    for (let next = this.pendingCommits[0]; next !== undefined; next = this.pendingCommits[0]) {
      for (const watcher of [...this.watchers]) this.notifyWatcher(watcher, next);
      this.pendingCommits.shift();
    }
  }

  private notifyWatcher(watcher: (commit: Commit) => void, commit: Commit): void {
    try {
      watcher(commit);
    } catch (error) {
      // a failing watcher must keep neither the entry from being applied nor other watchers from being called
      this.log?.error('a store watcher threw', {
        index: commit.index,
        reason: messageOf(error),
        stack: (error as Error).stack,
      });
    }
  }
}
