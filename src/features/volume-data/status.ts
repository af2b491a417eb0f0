import { type FeatureStatus, newProblem } from '../../manager/status/judgement.js';
import { volumeNamesOf } from '../../manager/volumes/changes.js';
import { nodeNameByID } from '../../model/node/node-names.js';
import type { Problem } from '../../model/status/report.js';
import { joinedNames } from '../../model/text.js';
import type { VolumeChange, VolumeCopy } from '../../model/types.js';
import type { View } from '../../store/view.js';
import { mayRun, replicaName } from './changes/group.js';

/** A failed move has changed nothing, and nobody can dismiss it: it is only there for those who did not wait for its end. */
const failureShown_ms = 3_600_000;

export const volumeDataStatus: FeatureStatus = {
  problems(view, now_ms) {
    const changes = [...view.list('VolumeChange')];
    const isLast = (change: VolumeChange, at: number) =>
      !changes
        .slice(at + 1)
        .some(
          (later) =>
            later.FromNodeID === change.FromNodeID &&
            volumeNamesOf(later).some((name) => volumeNamesOf(change).includes(name)),
        );
    return [
      ...changes
        .filter((change, at) => change.Phase === 'failed' && isLast(change, at))
        .flatMap((change) => drainProblem(view, change) ?? moveProblem(view, change, now_ms) ?? []),
      ...[...view.list('VolumeCopy')].filter((copy) => copy.Error !== '').map((copy) => copyProblem(view, copy)),
    ];
  },
};

function drainProblem(view: View, change: VolumeChange): Problem | undefined {
  const from = view.get('Node', change.FromNodeID);
  if (!change.DefersDrain || from?.Spec?.Availability !== 'drain') return undefined;
  const replicas = change.Uses.map(replicaName);
  const staying = [...view.tasksOfNode(from.ID)].filter(mayRun).map(replicaName);
  const names = replicas.filter((name) => staying.includes(name));
  if (names.length === 0) return undefined;
  const node = nodeNameByID(view, from.ID);
  return newProblem('drain-unfinished', change.ID, {
    Severity: 'warning',
    Message: `${node} is drained, but still runs ${joinedNames(names, 'and')}`,
    Details: `The move of ${joinedNames(volumeNamesOf(change), 'and')} to ${nodeNameByID(view, change.ToNodeID)} has failed: ${change.Error}`,
    Remedy: 'Do not switch it off yet. Mend the cause and drain it again; or add --keep-data, which stops the tasks.',
    Command: `shoal node drain ${node}`,
    Facts: { node, nodeID: from.ID, volumes: volumeNamesOf(change).join(',') },
  });
}

function moveProblem(view: View, change: VolumeChange, now_ms: number): Problem | undefined {
  if (change.IsCancelled || now_ms - Date.parse(change.PhaseAt) >= failureShown_ms) return undefined;
  const names = volumeNamesOf(change);
  const [from, to] = [nodeNameByID(view, change.FromNodeID), nodeNameByID(view, change.ToNodeID)];
  return newProblem('volume-move-failed', change.ID, {
    Severity: 'warning',
    Message: `The move of ${joinedNames(names, 'and')} to ${to} has failed`,
    Details: change.Error,
    Remedy: `The data is still on ${from}. Mend the cause, and try again:`,
    Command: `shoal volume move --from ${from} ${names[0]} ${to}`,
    ...(view.get('Node', change.FromNodeID) === undefined && {
      Remedy: 'The data is only on the node that was removed from the cluster. If you need it, keep its disk.',
      Command: '',
    }),
    Facts: { volumes: names.join(','), from, to },
  });
}

function copyProblem(view: View, copy: VolumeCopy): Problem {
  const [names, node] = [volumeNamesOf(copy), nodeNameByID(view, copy.NodeID)];
  return newProblem('volume-copy-stuck', copy.ID, {
    Severity: 'warning',
    Message: `${node} cannot ${copy.IsInPlace ? 'set aside' : 'remove'} its old copy of ${joinedNames(names, 'and')}`,
    Details: copy.Error,
    Remedy: 'Mend the cause there, such as a container that mounts the copy. It is tried again by itself.',
    Facts: { node, nodeID: copy.NodeID, volumes: names.join(',') },
  });
}
