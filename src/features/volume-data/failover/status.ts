import { type FeatureStatus, newProblem } from '../../../manager/status/judgement.js';
import { nodeDisplayName, nodeNameByID } from '../../../model/node/node-names.js';
import { seededRandom } from '../../../model/random.js';
import type { Problem } from '../../../model/status/report.js';
import { joinedNames } from '../../../model/text.js';
import { formatSpan } from '../../../model/units.js';
import type { View } from '../../../store/view.js';
import { automaticPromotion, type LostVolumes, lostVolumes } from './lost-volumes.js';

export const failoverStatus: FeatureStatus = {
  problems: (view, now_ms) => lostVolumes(view).map((lost) => lostProblem(view, lost, now_ms)),
};

function lostProblem(view: View, lost: LostVolumes, now_ms: number): Problem {
  const { node: source, group, standbys, maxLoss_ms } = lost;
  const { NodeID, StateAt } = standbys[0]!;
  const node = nodeDisplayName(source);
  const random = seededRandom(2 ** 31); // for ids that are never stored
  const verdict = maxLoss_ms === undefined ? '' : automaticPromotion(view, { ...lost, maxLoss_ms }, now_ms, random);
  const byHand = {
    Details: verdict === '' ? '' : `The leader does not promote it itself: ${verdict}.`,
    Remedy: `Bring ${node} back, which loses nothing. Or continue from the copy, without what was written after it:`,
    Command: `shoal volume promote --from ${node} ${group.names[0]}`,
  };
  return newProblem('volume-lost', `${source.ID}/${group.names[0]}`, {
    Severity: 'warning',
    Message: `${node} is down with ${joinedNames(group.names, 'and')}; ${nodeNameByID(view, NodeID)} has a copy that is ${formatSpan(now_ms - Date.parse(StateAt))} old`,
    ...(typeof verdict === 'string'
      ? byHand
      : { Remedy: 'The leader promotes it once the lease of the old task has ended.' }),
    Facts: { node, nodeID: source.ID, volumes: group.names.join(','), stateAt: StateAt },
  });
}
