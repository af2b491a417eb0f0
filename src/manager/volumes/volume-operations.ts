import type { OperationInit, Volume } from '../../model/types.js';

// The manager of a node's session, the leader and the API all write volumes, so each change names the version that it has seen.

export function removeVolume({ ID, Version }: Volume): OperationInit {
  return { Action: 'remove', Kind: 'Volume', ID, ExpectedVersion: Version?.Index ?? 0 };
}
