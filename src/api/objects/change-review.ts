import type { OperationInit } from '../../model/types.js';
import type { View } from '../../store/view.js';

/** A user's change, before it is proposed. */
export interface ReviewedChange {
  operations: OperationInit[];
  /** `services`: the names of those that it is about. */
  findings: { message: string; services: readonly string[] }[];
}

export interface ReviewRequest {
  view: View;
  now_ms: number;
  /** Undefined for Docker's clients. */
  onDataLoss: 'refuse' | 'accept' | undefined;
  /** Of a drain that has been asked to move them, or not to. */
  movesVolumes?: boolean | undefined;
}
