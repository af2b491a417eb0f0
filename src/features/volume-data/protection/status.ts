import { type FeatureStatus, newProblem } from '../../../manager/status/judgement.js';
import { nodeOrRemoved } from '../../../manager/volumes/removed-nodes.js';
import { powerOffCommand } from '../../../manager/volumes/sole-writer.js';
import { uncheckedNodes } from '../../../manager/volumes/volume-checks.js';
import { nodeDisplayName, nodeNameByID } from '../../../model/node/node-names.js';
import type { Problem } from '../../../model/status/report.js';
import { joinedNames } from '../../../model/text.js';
import type { Node, VolumeCopy } from '../../../model/types.js';
import { copyVolumeName, volumeNamesOf } from '../../../model/volume/copies.js';
import type { View } from '../../../store/view.js';
import { groupOfVolume } from '../changes/group.js';
import { promotionObstacle } from '../changes/plan-replacement.js';
import { unconfirmedWriters } from '../lost/lost-source.js';

export const protectionStatus: FeatureStatus = {
  problems: (view, now_ms) => [
    ...[...view.list('Node')].flatMap((node) => unprotectedProblem(view, node) ?? []),
    ...uncheckedNodes(view).flatMap((node) => uncheckedProblem(view, node) ?? []),
    ...[...view.list('VolumeCopy')].flatMap((copy) => foundCopyProblem(view, copy, now_ms) ?? []),
  ],
};

function unprotectedProblem(view: View, node: Node): Problem | undefined {
  if (node.Status?.State !== 'ready' || !node.ProtectionError) return undefined;
  const name = nodeDisplayName(node);
  // The engine's message may name volumes of any stack.
  const cause = view.stackLimit ? '' : node.ProtectionError;
  return newProblem('volumes-unprotected', node.ID, {
    Severity: 'warning',
    Message: `${name} cannot protect its volumes and copies from pruning`,
    Details: cause,
    Remedy: 'Do not prune volumes there until the cause is fixed. The protection then starts automatically.',
    Facts: { node: name, nodeID: node.ID },
  });
}

function uncheckedProblem(view: View, node: Node): Problem | undefined {
  const isAwaited = [...view.list('Volume')].some(
    ({ IsUnconfirmed, NodeID }) => IsUnconfirmed && view.get('Node', NodeID)?.Status?.State === 'ready',
  );
  if (node.Status?.State !== 'down' || !isAwaited) return undefined;
  const name = nodeDisplayName(node);
  return newProblem('volumes-unconfirmed', node.ID, {
    Severity: 'warning',
    Message: `${name} has not reported its volumes since the managers were restored`,
    Details:
      'A promotion or restore after their backup may have put newer data there. Tasks with local volumes keep running, but once stopped they wait for it.',
    Remedy: `Start ${name}. If it is lost, or you know that it has no newer data, stop waiting for it:`,
    Command: `shoal node update --availability drain ${node.ID}`,
    Facts: { node: name, nodeID: node.ID },
  });
}

function foundCopyProblem(view: View, copy: VolumeCopy, now_ms: number): Problem | undefined {
  if (!copy.MayBeNewer || copy.IsDiscarded || copy.IsInPlace) return undefined;
  const [names, node] = [volumeNamesOf(copy), nodeNameByID(view, copy.NodeID)];
  const doubt = copy.SourceNodeID ? 'may be incomplete' : 'the managers had no record of';
  return newProblem('volume-copy-found', copy.ID, {
    Severity: 'warning',
    Message: `${node} has a copy of ${joinedNames(names, 'and')} that ${doubt}`,
    Details: `It may have writes that the data in use lacks, and is kept until you discard it. Its files are in the engine's volume ${copyVolumeName(copy.ID, names[0])} there.`,
    ...nextStepFor(view, copy, names[0]!, now_ms),
    Facts: { node, nodeID: copy.NodeID, volumes: names.join(','), copy: copy.ID },
  });
}

function nextStepFor(view: View, copy: VolumeCopy, name: string, now_ms: number): Pick<Problem, 'Remedy' | 'Command'> {
  const { ID, NodeID } = copy;
  const step = (text: string, Command: string) => ({
    Remedy: `Compare the copy with the data in use. To continue from the copy, ${text}:`,
    Command,
  });
  const [current, ...others] = [...view.volumesNamed(name)].filter(({ IsGivenUp }) => !IsGivenUp);
  const { Spec, Status } = view.get('Node', NodeID) ?? {};
  // One that is down may have been drained so that tasks stop waiting for it.
  if (Spec?.Availability !== 'active' && Status?.State === 'ready')
    return step('first activate its node', `shoal node update --availability active ${NodeID}`);
  if (others.length > 0)
    return step('first find the replica that it belongs to', `shoal volume ls --filter name=${name}`);
  const obstacle = promotionObstacle(view, { copy, from: nodeOrRemoved(view, current?.NodeID ?? '') }, now_ms);
  if (obstacle)
    return {
      Remedy: `Compare the copy with the data in use. The copy cannot be promoted now: ${obstacle}.`,
      Command: '',
    };
  const source = view.get('Node', current?.NodeID ?? '');
  if (source && unconfirmedWriters(view, source.ID, groupOfVolume(view, source.ID, name).uses).length > 0)
    return step(`first power off ${nodeDisplayName(source)}, and confirm that`, powerOffCommand(view, source));
  const from = current ? ` --from ${current.NodeID}` : '';
  return step(
    'run this, and then again without --dry-run',
    `shoal volume promote --dry-run --copy ${ID}${from} ${name}`,
  );
}
