import { timestamp } from '../../model/async/clock.js';
import { outOfSequenceText, ShoalError } from '../../model/errors.js';
import type { OperationInit } from '../../model/types.js';
import { withoutHiddenNames } from '../access/visible-view.js';
import type { ManagerBackend } from '../backend.js';
import type { Api } from '../http/request-context.js';

/** Proposes operations as one transaction. Throws the store's error when it is rejected, without names that the caller must not see. */
export async function propose(api: Api, manager: ManagerBackend, operations: OperationInit[]): Promise<void> {
  try {
    await manager.propose({ Operations: operations, Origin: 'api', Time: timestamp(api.clock) });
  } catch (thrown) {
    throw withoutHiddenNames(manager.view, thrown);
  }
}

/** The store's error for an update with an outdated version. Used to reject such an update before it is proposed. */
export function outOfSequenceError(): ShoalError {
  return new ShoalError('out-of-sequence', outOfSequenceText);
}
