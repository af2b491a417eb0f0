import type { TransactionInit } from '../../src/model/types.js';
import { RejectionError } from '../../src/store/rejection.js';
import { Store } from '../../src/store/store.js';
import { encodeTransaction } from '../../src/store/transaction-codec.js';
import type { Proposer } from '../../src/store/view.js';

/** A store that is proposed to directly, without Raft. */
export class LocalProposer implements Proposer {
  constructor(readonly store = new Store()) {}

  async propose(transaction: TransactionInit): Promise<{ index: number }> {
    return this.commit(transaction);
  }

  /** `level`: the feature level at which the transaction is written. */
  commit(transaction: TransactionInit, level?: number): { index: number } {
    const verdict = this.store.apply(
      this.store.index + 1,
      encodeTransaction({ Time: '2026-01-01T00:00:00.000Z', ...transaction }, level),
    );
    if (!verdict.ok) throw new RejectionError(verdict);
    return { index: verdict.index };
  }
}
