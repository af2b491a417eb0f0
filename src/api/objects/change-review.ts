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
  acceptsAllLosses: boolean;
  /** By their IDs. Labels of the change may name more. */
  acceptedLosses: readonly string[];
  /** How its client can accept a loss. `command`: it cannot, and has to use Shoal's command. */
  acceptsBy: 'flag' | 'label' | 'command';
  /** It is one request of a client that deploys a stack service by service, and has paths of its own machine. */
  isFromDocker: boolean;
  /** Of a drain that has been asked to move them, or not to. */
  movesVolumes?: boolean | undefined;
}
