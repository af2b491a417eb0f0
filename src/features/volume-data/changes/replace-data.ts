import { isDeepStrictEqual } from 'node:util';
import { updateIfUnchanged } from '../../../manager/replicated-store/optimistic-updates.js';
import { holdsTasks } from '../../../manager/volumes/changes.js';
import { nodeOrRemoved } from '../../../manager/volumes/removed-nodes.js';
import { stacksNamedIn } from '../../../manager/volumes/shown-text.js';
import { nodeDisplayName } from '../../../model/node/node-names.js';
import { isDesiredUp } from '../../../model/task/task-states.js';
import type { Node, OperationInit, Task, VolumeChange, VolumeWork } from '../../../model/types.js';
import { isRemovedVolume, volumeNamesOf } from '../../../model/volume/copies.js';
import type { View } from '../../../store/view.js';
import { withGlobalUses } from '../backups/global-services.js';
import { hasRejoinedWithData } from '../lost/lost-source.js';
import { completeChange, formerCopyID } from './endings.js';
import { groupOfChange, leaseOfGroup, type MovingGroup, replicaName, tasksOfGroup } from './group.js';
import { nodeObstacle, replacementObstacle } from './obstacles.js';
import { removeWork, workOf } from './progress.js';
import {
  awaiting,
  awaitingSetAside,
  enter,
  failedWork,
  order,
  rateOf,
  type Stage,
  type Step,
  stateOf,
  updateChange,
} from './steps.js';

// The phases of a promotion and of a restore.
//
// | phase      | what happens                                                     | the task |
// |------------|------------------------------------------------------------------|----------|
// | waiting    | the target sets former volumes of these names aside              | serves   |
// | filling    | a restore fills a copy on the target                             | serves   |
// | stopping   | the tasks stop; on a node that is down, their leases end         | stops    |
// | installing | the copy takes the volumes' names, and what they had is kept     | waits    |
//
// A restore in place has no copy: `filling` checks that it can be done, and `installing` writes into the volumes.

/** Before an installation that was interrupted is ordered again. */
const repeat_ms = 2_000;

interface Replacement extends Stage {
  /** Undefined if no node has the volumes. */
  from: Node | undefined;
  to: Node;
  group: MovingGroup;
}

const isUp = (node: Node | undefined) => node?.Status?.State === 'ready';

export function stepOfReplacement(stage: Stage): Step {
  const { view, change } = stage;
  const [from, to] = [nodeOrRemoved(view, change.FromNodeID), view.get('Node', change.ToNodeID)];
  if (to !== undefined && change.Phase === 'installing') return installing(stage, to);
  if (change.IsCancelled) return 'it was cancelled';
  if (to === undefined || (from === undefined && change.FromNodeID !== '')) return 'one of its nodes was removed';
  if ((change.IsSourceLost && isUp(from)) || hasRejoinedWithData(view, change))
    return `${nodeDisplayName(from!)} is back, with newer data`;
  const group = withGlobalUses(view, groupOfChange(view, change), change);
  const names = [...volumeNamesOf(change), ...change.EmptyVolumes];
  const obstacle =
    nodeObstacle(to) ??
    failedWork(stage) ??
    replacementObstacle(view, from, to, names, group, view.get('VolumeCopy', change.CopyID));
  if (obstacle !== undefined) return obstacle;
  // Replicas that join are held too. Those that leave while they are held keep their place in it, as their tasks are stopped for it.
  const known = new Set(change.Uses.map(replicaName));
  const added = group.uses.filter((use) => !known.has(replicaName(use)));
  const Uses = holdsTasks(change) ? [...change.Uses, ...added] : group.uses;
  if (!isDeepStrictEqual(Uses, change.Uses)) return updateChange(stage, { Uses });
  return steps[change.Phase]!({ ...stage, from, to, group: { ...group, uses: Uses } });
}

/** The restore of a removed volume whose name nothing has: if it failed, its tasks would start empty. */
export function mustSucceed(view: View, { FromNodeID, CopyID, IsCancelled }: VolumeChange): boolean {
  const copy = view.get('VolumeCopy', CopyID);
  return FromNodeID === '' && !IsCancelled && copy !== undefined && isRemovedVolume(copy);
}

export function retryLater(stage: Stage, why: string): OperationInit[] {
  const { view, change, now } = stage;
  const Awaits = 'a retry: see shoal status';
  if (change.Error !== why || change.Awaits !== Awaits)
    return updateChange(stage, { Awaits, Error: why, ErrorStacks: stacksNamedIn(view, why, change) });
  const work = workOf(view, change, 'install');
  return work?.Status?.State === 'failed' && now - Date.parse(work.UpdatedAt) >= repeat_ms ? [removeWork(work)] : [];
}

const steps: Readonly<Record<string, (replacement: Replacement) => Step>> = {
  waiting(replacement) {
    const { change, to } = replacement;
    const { CopyID: ID, Stack, Volumes, Restore } = change;
    const settingAside = awaitingSetAside(replacement, to);
    if (settingAside !== undefined) return settingAside;
    if (Restore === null) return stopTasks(replacement);
    const copy = { ID, Purpose: 'incoming' as const, Stack, Volumes, NodeID: to.ID };
    return [
      ...enter(replacement, 'filling'),
      ...(Restore.InPlace ? [] : [{ Action: 'create', VolumeCopy: copy }]),
      order(change, 'restore', { NodeID: to.ID, Restore, Rate: rateOf(replacement) }),
    ];
  },

  filling: (replacement) => (stateOf(replacement, 'restore') === 'done' ? stopTasks(replacement) : []),

  stopping(replacement) {
    const { view, change, from, to, group, now } = replacement;
    const tasks = from ? tasksOfGroup(view, from.ID, group) : [];
    if (isUp(from) ? tasks.length > 0 : tasks.some(isDesiredUp)) return [];
    const lease = from && leaseOfGroup(view, from.ID, group);
    if (lease !== undefined) return awaiting(replacement, `the lease of ${replicaName(lease)} to end`);
    if (change.Restore?.InPlace) return [...enter(replacement, 'installing'), orderInstallation(replacement, to)];
    const copy = view.get('VolumeCopy', change.CopyID);
    if (copy === undefined || copy.IsDiscarded) return 'its copy was discarded';
    const StateAt = copy.StateAt || change.StateAt;
    // Other copies may be of a history that has parted from the current one before their time.
    const LossMilliseconds = copy.Purpose === 'standby' ? Math.max(now - Date.parse(StateAt), 0) : 0;
    if (change.MaxLossMilliseconds > 0 && LossMilliseconds > change.MaxLossMilliseconds)
      return 'its copy is now too old';
    const loss = { StateAt, LossMilliseconds, IsLossOpen: copy.Purpose === 'standby' && !haveWritesEnded(replacement) };
    return [...enter(replacement, 'installing', loss), orderInstallation(replacement, to)];
  },
};

/** At the end of `stopping`. Of a node that is down only leases tell; where no task is on record, nothing does. */
function haveWritesEnded({ view, change, from, group }: Replacement): boolean {
  if (from === undefined) return false;
  if (isUp(from) || change.MaxLossMilliseconds > 0) return true;
  const replicas = new Set(group.uses.map(replicaName));
  const known = [...view.tasksOfNode(from.ID)].filter((task) => replicas.has(replicaName(task)));
  const unended = [
    ...tasksOfGroup(view, from.ID, group),
    ...known.filter(({ Status }) => Status?.State === 'orphaned'),
  ];
  const hasLease = ({ Spec }: Task) => Boolean(Spec?.LeaseMilliseconds);
  return known.some(hasLease) && unended.every(hasLease);
}

/** Jobs are left to end, and the others serve meanwhile. */
function stopTasks(replacement: Replacement): Step {
  const { view, from, group, now } = replacement;
  const job = isUp(from) && tasksOfGroup(view, from!.ID, group).find(({ JobIteration }) => JobIteration !== null);
  if (job) return awaiting(replacement, `the end of the job ${job.ServiceName}`);
  return enter(replacement, 'stopping', { StoppedAt: new Date(now).toISOString() });
}

/** In place, nothing may start on the volumes before the node has said which data they have. So that is waited for, however long it takes. */
function installing(stage: Stage, to: Node): Step {
  const { view, change, now } = stage;
  const node = nodeDisplayName(to);
  const work = workOf(view, change, 'install');
  if (work === undefined) return [orderInstallation(stage, to)];
  const { State, Err = '', IsUndecided } = work.Status ?? {};
  const { Restore } = change;
  if (Restore?.InPlace && IsUndecided) {
    const FormerSnapshotID = work.Status?.Snapshots[0]?.ID ?? Restore.InPlace.FormerSnapshotID;
    if (!Restore.InPlace.IsHalfDone || FormerSnapshotID !== Restore.InPlace.FormerSnapshotID)
      return updateChange(stage, {
        Restore: { ...Restore, InPlace: { ...Restore.InPlace, IsHalfDone: true, FormerSnapshotID } },
      });
  }
  if (State === 'failed' && !IsUndecided) return Err;
  const unreported = volumeNamesOf(change).find((name) => view.volumeOn(to.ID, name)?.IsMissing !== false);
  if (State === 'done' && unreported === undefined) return completeChange(view, change, now);
  if (!isUp(to)) return change.FromNodeID === to.ID ? awaiting(stage, `${node} to come back`) : `${node} is down`;
  if (State === 'done') return awaiting(stage, `${node} to report the volume ${unreported}`);
  if (State !== 'failed') return change.IsCancelled ? askToCancel(work) : [];
  if (change.IsCancelled && (change.FromNodeID !== to.ID || Restore?.InPlace)) return 'it was cancelled';
  return now - Date.parse(work.UpdatedAt) >= repeat_ms ? [removeWork(work)] : awaiting(stage, `a retry: ${Err}`);
}

/** The work is not withdrawn: its node must still say whether files have changed. */
function askToCancel(work: VolumeWork): OperationInit[] {
  if (work.Restore?.InPlace?.IsCancelled !== false) return [];
  const Restore = { ...work.Restore, InPlace: { ...work.Restore.InPlace, IsCancelled: true } };
  return [updateIfUnchanged('VolumeWork', { ...work, Restore })];
}

function orderInstallation({ change }: Stage, to: Node): OperationInit {
  const { Restore } = change;
  return order(change, 'install', {
    NodeID: to.ID,
    ...(Restore?.InPlace ? { Restore } : { FormerCopyID: formerCopyID(change) }),
  });
}
