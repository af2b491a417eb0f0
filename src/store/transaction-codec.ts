import { decode, encode } from '../model/encoding/codec.js';
import { newestLevel } from '../model/feature-level.js';
import type { OperationInit, TaskSpecInit, Transaction, TransactionInit } from '../model/types.js';

/**
 * A transaction as the bytes of one entry of Raft's log. Thousands of tasks of one plan share one spec, which is most of a task: each spec is
 * encoded, sent, decoded and stored once. `level`: the cluster's feature level, unless the transaction sets another one.
 */
export function encodeTransaction({ Operations = [], ...rest }: TransactionInit, level = newestLevel): Uint8Array {
  const numbers = new Map<TaskSpecInit, number>();
  const operations = Operations.map((operation): OperationInit => {
    const spec = operation.Task?.Spec;
    if (spec == null) return operation;
    const SpecNumber = numbers.getOrInsertComputed(spec, () => numbers.size + 1);
    return { ...operation, SpecNumber, Task: { ...operation.Task, Spec: null } };
  });
  const newLevel = Operations.find(({ Cluster }) => Cluster?.FeatureLevel)?.Cluster?.FeatureLevel;
  const transaction = { ...rest, Operations: operations, TaskSpecs: [...numbers.keys()] };
  return encode('Transaction', transaction, newLevel ?? level);
}

/** Tasks with the same spec share one object. Throws on malformed bytes. */
export function decodeTransaction(bytes: Uint8Array): Transaction {
  const transaction = decode('Transaction', bytes);
  for (const { SpecNumber, Task } of transaction.Operations) {
    if (SpecNumber === 0 || Task == null) continue;
    const spec = transaction.TaskSpecs[SpecNumber - 1];
    if (spec === undefined)
      throw new Error(`SpecNumber: ${SpecNumber} is above the ${transaction.TaskSpecs.length} specs there are`);
    Task.Spec = spec;
  }
  return transaction;
}
