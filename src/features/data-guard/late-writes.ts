import { type FeatureStatus, newProblem } from '../../manager/status/judgement.js';
import { abbreviatedList, nodeDisplayName, nodeNameByID } from '../../model/node/node-names.js';
import { quoteShellWord } from '../../model/shell-words.js';
import type { Problem } from '../../model/status/report.js';
import type { Node, Service, Task, VolumeCopy, VolumeDescription } from '../../model/types.js';
import { parseAnonymousName } from '../../model/volume/aliases.js';
import { copyVolumeName } from '../../model/volume/copies.js';
import { shortTime } from '../../model/wording.js';
import type { View } from '../../store/view.js';
import { wouldKeep } from '../volume-data/mounts/retire-volumes.js';
import { latestTasksOf } from '../volume-data/mounts/writable-mounts.js';
import type {} from './problem-codes.js';

// A task leaves an unwritten anonymous volume behind, or no stateless image with a VOLUME could fail over. But its node's last look may be outdated.

export const dataGuardStatus: FeatureStatus = {
  problems: (view) => [
    ...[...view.list('Node')].flatMap((node) => uncheckedProblem(view, node) ?? []),
    ...[...view.list('VolumeCopy')].flatMap((copy) => leftBehindProblem(view, copy) ?? []),
  ],
};

const targetOf = ({ Anonymous, Name }: VolumeDescription) =>
  Anonymous?.Target ?? parseAnonymousName(Name)?.target ?? '';

function uncheckedProblem(view: View, node: Node): Problem | undefined {
  if (node.Status?.State !== 'down') return undefined;
  const latest = new Map<Service, ReadonlyMap<number, Task>>();
  const places = [...view.volumesOfNode(node.ID)].flatMap(({ Description, Owner }) => {
    const service = view.byName('Service', Owner?.ServiceName ?? '');
    if (!service || !Description?.IsUnsettled || !wouldKeep(service, targetOf(Description))) return [];
    const task = latest.getOrInsertComputed(service, () => latestTasksOf(view, service)).get(Owner!.Slot);
    const hasLeft = task?.JobIteration === null && task.NodeID !== node.ID;
    return hasLeft ? `${targetOf(Description)} of ${task.ServiceName}` : [];
  });
  if (places.length === 0) return undefined;
  const name = nodeDisplayName(node);
  return newProblem('volumes-unchecked', node.ID, {
    Severity: 'warning',
    Message: `Tasks have started without their anonymous volumes on ${name}`,
    Details: `They had written nothing to ${abbreviatedList([...new Set(places)].sort())} at the last check, but may have since`,
    Remedy: `If these services keep data there, bring ${name} back. Shoal then reports what it finds.`,
    Facts: { node: name, nodeID: node.ID },
  });
}

function leftBehindProblem(view: View, copy: VolumeCopy): Problem | undefined {
  const { ID, NodeID, Retired, IsInPlace, IsDiscarded, ExpiresAt } = copy;
  const service = Retired?.IsUnexpected && view.byName('Service', Retired.ServiceName);
  // A copy that turns out to be empty is discarded when it is set aside.
  if (!service || IsDiscarded || (IsInPlace && !Retired.IsHeld)) return undefined;
  const [volume, node] = [copy.Volumes[0]!, nodeNameByID(view, NodeID)];
  const problem = newProblem('volume-left-behind', ID, {
    Severity: 'warning',
    Message: `${Retired.ServiceName} runs without the files that its former task left in ${targetOf(volume)} on ${node}`,
    Details: `They are in the engine's volume ${IsInPlace ? volume.Name : copyVolumeName(ID, volume.Name)} there, until ${shortTime(ExpiresAt)}`,
    ...recoveryOf(copy, service),
    Facts: { service: Retired.ServiceName, serviceID: service.ID, node, nodeID: NodeID, copy: ID },
  });
  return { ...problem, Alternatives: [{ Remedy: 'If you do not need them:', Command: `shoal trash empty ${ID}` }] };
}

function recoveryOf({ ID, IsInPlace, Volumes }: VolumeCopy, { Spec }: Service) {
  const volume = Volumes[0]!;
  const Remedy = 'To continue with them, instead of what was written since:';
  if (!IsInPlace) return { Remedy, Command: `shoal trash restore ${ID}` };
  if (Spec!.Mode?.Replicated?.Replicas !== 1) return { Remedy: 'Copy the files that you need out of that volume.' };
  const mount = quoteShellWord(`source=${volume.Name},target=${targetOf(volume)}`);
  return { Remedy, Command: `shoal service update --mount-add ${mount} ${Spec!.Name}` };
}
