import { ShoalError } from '../../model/errors.js';
import { encryptionCommand, wireGuardProblemOf } from '../../model/network/node-encryption.js';
import { nodeDisplayName } from '../../model/node/node-names.js';
import type { JoinRequest } from '../../model/types.js';
import type { View } from '../../store/view.js';
import { membersOf } from '../membership/rejoin.js';

/** Throws `failed-precondition` if node encryption would cut the joining machine off from all others, or would wait for it for ever. */
export function checkJoiningEncryption({ WireGuardProblem = '' }: JoinRequest, view: View): void {
  if (!view.cluster()?.NodeEncryption) return;
  const refusal = (who: string, problem: string, when: string) =>
    new ShoalError(
      'failed-precondition',
      `this cluster encrypts the traffic between its nodes, but ${who} cannot use WireGuard: ${problem}. Fix that and join again${when}. ` +
        `To allow clear text instead, run on a manager: ${encryptionCommand('off')}`,
    );
  if (WireGuardProblem !== '') throw refusal('this machine', WireGuardProblem.slice(0, 1_000), '');
  const [first, second] = membersOf(view);
  if (first && !second && wireGuardProblemOf(first) !== '')
    throw refusal(`its manager ${nodeDisplayName(first)}`, wireGuardProblemOf(first), ' a minute later');
}
