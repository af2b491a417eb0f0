import { type FeatureStatus, newProblem } from '../../manager/status/judgement.js';
import { shownText } from '../../manager/volumes/shown-text.js';
import { isStandby } from '../../manager/volumes/standby.js';
import { nodeNameByID, nodeReference, nodeReferenceByID } from '../../model/node/node-names.js';
import type { Problem } from '../../model/status/report.js';
import { joinedNames } from '../../model/text.js';
import type { Volume, VolumeChange, VolumeCopy } from '../../model/types.js';
import { formatSpan } from '../../model/units.js';
import { copyVolumeName, volumeNamesOf } from '../../model/volume/copies.js';
import { nameOfVolume } from '../../model/volume/storage.js';
import { shortTime } from '../../model/wording.js';
import type { View } from '../../store/view.js';
import { cancelCommand } from './api/cancel-command.js';
import { oldCopyID } from './changes/endings.js';
import { mayRun, replicaName } from './changes/group.js';
import { mayBeTheLast } from './changes/old-copies.js';
import { promotionObstacle } from './changes/plan-replacement.js';
import { wordsOf } from './move-words.js';
import type {} from './problem-codes.js';

/** A failed change has changed nothing, and nobody can dismiss it: it is only there for those who did not wait for its end. */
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
      ...[...view.list('Volume')].flatMap((volume) => partialRestoreProblem(view, volume) ?? []),
      ...changes
        .filter((change, at) => (change.Phase === 'failed' || change.Error !== '') && isLast(change, at))
        .flatMap((change) => drainProblem(view, change) ?? moveProblem(view, change, now_ms) ?? []),
      ...changes
        .filter(({ Phase, MaxLossMilliseconds }) => Phase === 'done' && MaxLossMilliseconds > 0)
        .filter((change) => !isDealtWith(view, change))
        .map((change) => failoverProblem(view, change)),
      ...[...view.list('VolumeCopy')].flatMap(
        (copy) => copyProblem(view, copy) ?? outdatedProblem(view, copy, now_ms) ?? [],
      ),
    ];
  },
};

function drainProblem(view: View, change: VolumeChange): Problem | undefined {
  const from = view.get('Node', change.FromNodeID);
  if (change.Kind !== 'move' || !change.DefersDrain || from?.Spec?.Availability !== 'drain') return undefined;
  const replicas = change.Uses.map(replicaName);
  const staying = [...view.tasksOfNode(from.ID)].filter(mayRun).map(replicaName);
  const names = replicas.filter((name) => staying.includes(name));
  if (names.length === 0) return undefined;
  const node = nodeNameByID(view, from.ID);
  return newProblem('drain-unfinished', change.ID, {
    Severity: 'warning',
    Message: `${node} is drained, but still runs ${joinedNames(names, 'and')}`,
    Details: `The move of ${joinedNames(volumeNamesOf(change), 'and')} to ${nodeNameByID(view, change.ToNodeID)} has failed: ${shownText(view, change.Error, change)}`,
    Remedy:
      'Do not power off the node yet. Fix the cause and drain it again; or add --keep-data, which stops the tasks.',
    Command: `shoal node drain ${nodeReference(view, from)}`,
    Facts: { node, nodeID: from.ID, volumes: volumeNamesOf(change).join(',') },
  });
}

function partialRestoreProblem(view: View, volume: Volume): Problem | undefined {
  const [Command] = Object.values(volume.PartlyRestored);
  if (Command === undefined || volume.IsGivenUp || volume.IsMissing) return undefined;
  const name = nameOfVolume(volume);
  return newProblem('volume-restore-failed', volume.ID, {
    Severity: 'error',
    Message: `The files of ${name} are only partly restored`,
    Details: `Its new backups do not count as good. To keep the files as they are, run "shoal volume backup --accept --node ${nodeReferenceByID(view, volume.NodeID)} ${name}"`,
    Remedy: 'Repeat the restore:',
    Command,
  });
}

function moveProblem(view: View, change: VolumeChange, now_ms: number): Problem | undefined {
  const isRetried = change.Phase !== 'failed';
  if (change.IsCancelled || (!isRetried && now_ms - Date.parse(change.PhaseAt) >= failureShown_ms)) return undefined;
  const names = volumeNamesOf(change);
  const [from, to] = [nodeNameByID(view, change.FromNodeID), nodeNameByID(view, change.ToNodeID)];
  const [Details, Facts] = [shownText(view, change.Error, change), { volumes: names.join(','), from, to }];
  if (change.Kind !== 'move') {
    // A promotion would now throw away what the node has brought back.
    const isBack = change.IsSourceLost && view.get('Node', change.FromNodeID)?.Status?.State === 'ready';
    const mayRepeat =
      change.Kind === 'promotion' && !isBack && view.get('VolumeCopy', change.CopyID)?.IsDiscarded === false;
    return newProblem(change.Kind === 'restore' ? 'volume-restore-failed' : 'volume-promotion-failed', change.ID, {
      Severity: 'warning',
      Message: `The ${wordsOf(change).noun} of ${joinedNames(names, 'and')} on ${to} has failed`,
      Details,
      Remedy: isBack
        ? `No action is needed: ${from} is up again, with the current data.`
        : `Fix the cause, and try again${mayRepeat ? ':' : '.'}`,
      Command: mayRepeat ? `shoal volume promote --copy ${change.CopyID} ${names[0]}` : '',
      ...(isRetried && {
        Remedy: `Fix the cause. Shoal retries, and its tasks wait. To let them start without the data, run "${cancelCommand(view, change, names[0]!)}".`,
        Command: '',
      }),
      Facts,
    });
  }
  const target = view.get('Node', change.ToNodeID);
  return newProblem('volume-move-failed', change.ID, {
    Severity: 'warning',
    Message: `The move of ${joinedNames(names, 'and')} to ${to} has failed`,
    Details,
    Remedy: `The data is still on ${from}. Fix the cause, and try again:`,
    Command: `shoal volume move --from ${nodeReferenceByID(view, change.FromNodeID)} ${names[0]}${target ? ` ${nodeReference(view, target)}` : ''}`,
    ...(view.get('Node', change.FromNodeID) === undefined && {
      Remedy: 'The data is only on the node that was removed from the cluster. If you need it, keep its disk.',
      Command: '',
    }),
    Facts,
  });
}

/** Its lost node is back, and the owner has discarded the outdated data. */
function isDealtWith(view: View, change: VolumeChange): boolean {
  const isBack = view.get('Node', change.FromNodeID)?.Status?.State === 'ready';
  return isBack && view.get('VolumeCopy', oldCopyID(change))?.IsDiscarded !== false;
}

/** For as long as the change is stored, which is a day: nobody may have been there to see it. */
function failoverProblem(view: View, change: VolumeChange): Problem {
  const names = volumeNamesOf(change);
  const [from, to] = [nodeNameByID(view, change.FromNodeID), nodeNameByID(view, change.ToNodeID)];
  return newProblem('volume-failed-over', change.ID, {
    Severity: 'warning',
    Message: `${joinedNames(names, 'and')} failed over to the copy on ${to}: at most ${formatSpan(change.LossMilliseconds)} of writes are lost`,
    Details: `${from} was down, so the copy was promoted automatically at ${shortTime(change.PhaseAt)}. It has every write before ${shortTime(change.StateAt)}.`,
    Remedy: `If you need the later writes, look for them in the outdated copy once ${from} is back. This notice disappears when you delete that copy from the trash, or after a day.`,
    Facts: { volumes: names.join(','), from, to, stateAt: change.StateAt, loss_ms: String(change.LossMilliseconds) },
  });
}

function factsOfCopy(view: View, copy: VolumeCopy) {
  const node = nodeNameByID(view, copy.NodeID);
  return { node, nodeID: copy.NodeID, volumes: volumeNamesOf(copy).join(','), copy: copy.ID };
}

function copyProblem(view: View, copy: VolumeCopy): Problem | undefined {
  if (copy.Error === '') return undefined;
  const [names, Facts] = [joinedNames(volumeNamesOf(copy), 'and'), factsOfCopy(view, copy)];
  const Details = shownText(view, copy.Error, copy);
  if (isStandby(copy)) {
    return newProblem('volume-standby-missing', copy.ID, {
      Severity: 'warning',
      Message: `The standby copy of ${names} on ${Facts.node} cannot be used`,
      Details,
      Remedy: 'Bring its disk back. While the node of the volume is up, a new copy is created automatically.',
      Facts,
    });
  }
  return newProblem('volume-copy-stuck', copy.ID, {
    Severity: 'warning',
    Message: `${Facts.node} cannot ${copy.IsInPlace ? 'set aside' : 'remove'} its old copy of ${names}`,
    Details,
    Remedy: 'Fix the cause there, such as a container that mounts the copy. Shoal retries automatically.',
    Facts,
  });
}

function outdatedProblem(view: View, copy: VolumeCopy, now_ms: number): Problem | undefined {
  if (copy.Purpose !== 'outdated' || copy.IsDiscarded || copy.MayBeNewer) return undefined;
  const [names, Facts] = [volumeNamesOf(copy), factsOfCopy(view, copy)];
  const files = copy.IsInPlace
    ? `${Facts.node} sets it aside as soon as it can.`
    : `Its files are in the engine's volume ${copyVolumeName(copy.ID, names[0])} there.`;
  const origin = copy.SourceNodeID
    ? `It was a standby for ${nodeNameByID(view, copy.SourceNodeID)}, has the state of ${shortTime(copy.StateAt)}, and is no longer updated. It may be the only data of that time.`
    : `Its tasks have run without it since ${shortTime(copy.CreatedAt)}, so it may have writes that the current data lacks.`;
  return newProblem('volume-copy-outdated', copy.ID, {
    Severity: 'warning',
    Message: `${Facts.node} has an outdated copy of ${joinedNames(names, 'and')}`,
    Details: `${origin} ${files}${copy.ExpiresAt && !copy.IsInPlace ? ` It expires at ${shortTime(copy.ExpiresAt)}.` : ''}`,
    ...outdatedAdvice(view, copy, now_ms),
    Facts,
  });
}

/** Removal is advised only for data that the owner has replaced by a promotion or a restore, and only while the result is at hand. */
function outdatedAdvice(view: View, copy: VolumeCopy, now_ms: number): Pick<Problem, 'Remedy' | 'Command'> {
  const name = volumeNamesOf(copy)[0]!;
  if (mayBeTheLast(view, copy))
    return { Remedy: `Keep it: no node that is up has the current data of ${name}.`, Command: '' };
  const [current, ...others] = [...view.volumesNamed(name)].filter(({ IsGivenUp }) => !IsGivenUp);
  const holder = others.length === 0 && current?.NodeID !== copy.HeirNodeID && view.get('Node', current?.NodeID ?? '');
  const promote = `shoal volume promote --copy ${copy.ID} ${holder ? `--from ${nodeReference(view, holder)} ` : ''}${name}`;
  const isRefused = promotionObstacle(view, { copy, from: holder || undefined }, now_ms);
  const advice = `Recover any files that you need from the copy${isRefused ? '' : `, or roll back to it with "${promote}"`}.`;
  if (copy.HeirNodeID !== '' && copy.SourceNodeID === '')
    return { Remedy: `${advice} Otherwise remove it:`, Command: `shoal trash empty ${copy.ID}` };
  return {
    Remedy: `${advice} The current data is not based on this copy, so delete it only if you are sure.`,
    Command: '',
  };
}
