import { ShoalError } from '../../model/errors.js';
import { featureLevelOf } from '../../model/feature-level.js';
import type { Metrics } from '../../model/metrics/metrics.js';
import type { TransactionInit } from '../../model/types.js';
import type { RaftNode } from '../../raft/node.js';
import { RejectionError } from '../../store/rejection.js';
import { encodeTransaction } from '../../store/transaction-codec.js';
import type { ApplyResult, View } from '../../store/view.js';
import type { ReplicatedStore } from './replicated-store.js';
import { prepareUserChange } from './user-changes.js';

/** The store behind Raft: what is proposed is applied on every manager, and what is read is not older than the call. */
export class RaftStore implements ReplicatedStore {
  readonly #raft: RaftNode;
  readonly #view: View;
  readonly #metrics: Metrics | undefined;

  constructor(raft: RaftNode, view: View, metrics?: Metrics) {
    this.#raft = raft;
    this.#view = view;
    this.#metrics = metrics;
  }

  async propose(transaction: TransactionInit, term?: number): Promise<{ index: number }> {
    const written = this.#metrics?.child('store').startTimer('write_tx_latency_seconds');
    if (transaction.Origin === 'api') prepareUserChange(transaction, this.#view);
    let data: Uint8Array;
    try {
      data = encodeTransaction(transaction, featureLevelOf(this.#view.cluster()));
    } catch (error) {
      throw new ShoalError('internal', 'the transaction cannot be encoded', { cause: error });
    }
    const replicated = this.#metrics?.child('raft').startTimer('transaction_latency_seconds');
    const { index, result } = await this.#raft.propose(data, term);
    replicated?.();
    const verdict = result as ApplyResult; // what the store's `apply` returned for it
    if (!verdict.ok) throw new RejectionError(verdict);
    written?.();
    return { index };
  }

  async read(): Promise<View> {
    const done = this.#metrics?.child('store').startTimer('read_tx_latency_seconds');
    await this.#raft.readBarrier();
    done?.();
    return this.#view;
  }
}
