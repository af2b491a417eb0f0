import { isDeepStrictEqual } from 'node:util';
import { isUpdating } from '../../../manager/reconcile/policy.js';
import { isTaskPrepared, isTaskRunning } from '../../../manager/reconcile/slots/task-state.js';
import { updateIfUnchanged } from '../../../manager/replicated-store/optimistic-updates.js';
import { isNodeUp } from '../../../manager/status/service-slots.js';
import { changesUnderWay, holdsTasks, replacesData } from '../../../manager/volumes/changes.js';
import { isActive } from '../../../model/node/availability.js';
import { nodeDisplayName, nodeReference } from '../../../model/node/node-names.js';
import { hasReason, nodeIDsOf } from '../../../model/reasons/reasons.js';
import type { Node, OperationInit, Task, VolumeChange } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import { waitsForVolumeNode } from '../mounts/empty-volumes.js';
import { returningDirectories } from '../mounts/project-directories.js';
import { baseCopyID } from '../standby/base-copy.js';
import { completeChange, failChange, formerCopyID } from './endings.js';
import { groupOfChange, liveTasksOf, type MovingGroup, mayRun, replicaName, tasksOfGroup } from './group.js';
import { nodeObstacle, sourceObstacle, targetObstacle } from './obstacles.js';
import { workOf } from './progress.js';
import { mustSucceed, retryLater, stepOfReplacement } from './replace-data.js';
import {
  awaiting,
  awaitingReport,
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

// | phase      | what happens                                                         | the task |
// |------------|----------------------------------------------------------------------|----------|
// | waiting    | other moves of the two nodes go first                                | serves   |
// | filling    | the target creates the volumes, and passes fill a copy there         | serves   |
// | preparing  | a successor gets room, image and container on the target             | serves   |
// | stopping   | the tasks stop, as for an update                                     | stops    |
// | finishing  | the last pass                                                        | waits    |
// | installing | the copy takes the volumes' names                                    | waits    |
//
// The source keeps its data untouched throughout, so the move can fail in any phase. Once the target has all of it, the loss of the source fails it no more.

/** For the pull of an image. */
const prepare_ms_max = 15 * 60_000;
/** The same once a task has ended meanwhile: it is not restarted while its successor is prepared. */
const prepareUnserved_ms_max = 15_000;

interface Move extends Stage {
  from: Node;
  to: Node;
  group: MovingGroup;
}

/** The next step of a change that is under way. */
export function advanceChange(view: View, change: VolumeChange, now: number): OperationInit[] {
  const step = replacesData(change) ? stepOfReplacement({ view, change, now }) : nextStep(view, change, now);
  if (typeof step !== 'string') return step;
  return mustSucceed(view, change) ? retryLater({ view, change, now }, step) : failChange(view, change, now, step);
}

function nextStep(view: View, change: VolumeChange, now: number): Step {
  if (change.IsCancelled) return 'it was cancelled';
  const [from, to] = [view.get('Node', change.FromNodeID), view.get('Node', change.ToNodeID)];
  if (change.Phase === 'installing' && from?.Status?.State !== 'ready' && to !== undefined)
    return failedWork({ view, change, now }) ?? completeOnceInstalled({ view, change, now });
  if (from === undefined || to === undefined) return 'one of its nodes was removed';
  const group = groupOfChange(view, change);
  const move = { view, change, from, to, group, now };
  const obstacle = nodeObstacle(from) ?? nodeObstacle(to) ?? sourceObstacle(view, from, group) ?? failedWork(move);
  if (obstacle !== undefined) return obstacle;
  if (!isActive(to)) return `the availability of ${nodeDisplayName(to)} is ${to.Spec?.Availability}`;
  if (group.names.length > change.Volumes.length) return 'the volumes of its services have changed since it started';
  if (!holdsTasks(change))
    return isDeepStrictEqual(group.uses, change.Uses)
      ? steps[change.Phase]!(move)
      : updateChange(move, { Uses: group.uses });
  const known = new Set(change.Uses.map(replicaName));
  const added = group.uses.find((use) => !known.has(replicaName(use)));
  if (added !== undefined) return `${replicaName(added)} has begun to use its volumes`;
  return failedSuccessor(move) ?? steps[change.Phase]!(move);
}

const steps: Readonly<Record<string, (move: Move) => Step>> = {
  waiting(move) {
    const { view, change, from, to, group } = move;
    const nodes = [from.ID, to.ID];
    const isBusy = (other: VolumeChange) =>
      other.Phase !== 'waiting' && (nodes.includes(other.FromNodeID) || nodes.includes(other.ToNodeID));
    const other = changesUnderWay(view).find(isBusy);
    if (other !== undefined) return awaiting(move, 'another move on the same nodes');
    const node = nodeDisplayName(to);
    const settingAside = awaitingSetAside(move, to);
    if (settingAside !== undefined) return settingAside;
    const left = group.names.find((name) => view.volumeOn(to.ID, name)?.IsGivenUp);
    if (left !== undefined) {
      const failure = `${node} still has a previous volume ${left}; remove it with: shoal volume rm --node ${nodeReference(view, to)} ${left}`;
      return awaitingReport(move, `the removal of the previous volume ${left} on ${node}`, failure);
    }
    const { CopyID: ID, Stack, Volumes } = change;
    const returning = returningDirectories(view, change);
    return (
      targetObstacle(view, from, to, group) ?? [
        ...enter(move, 'filling'),
        {
          Action: 'create',
          VolumeCopy: { ID, Purpose: 'incoming', Stack, Volumes, NodeID: to.ID },
        },
        order(change, 'create', { NodeID: to.ID, Volumes: Volumes.filter((one) => !returning.includes(one)) }),
        order(change, 'send', {
          NodeID: from.ID,
          PeerNodeID: to.ID,
          BaseCopyID: baseCopyID(view, group.names, from.ID, to.ID),
          Rate: rateOf(move),
          Passes: 'more',
        }),
      ]
    );
  },

  filling(move) {
    const { view, from, to, group } = move;
    if (stateOf(move, 'create') !== 'done' || stateOf(move, 'send') !== 'settled') return [];
    const unreported = group.names.find((name) => view.volumeOn(to.ID, name) === undefined);
    if (unreported !== undefined) {
      const failure = `the new volume ${unreported} was removed from ${nodeDisplayName(to)}`;
      return awaitingReport(move, `${nodeDisplayName(to)} to report the volume ${unreported}`, failure);
    }
    const tasks = tasksOfGroup(view, from.ID, group);
    const job = tasks.find(({ JobIteration }) => JobIteration !== null);
    if (job !== undefined) return awaiting(move, `the end of the job ${job.ServiceName}`);
    const updated = tasks.find(({ ServiceID }) => hasUpdateThatCanEnd(view, ServiceID));
    return updated ? awaiting(move, `the end of the update of ${updated.ServiceName}`) : enter(move, 'preparing');
  },

  preparing(move) {
    const { change, now } = move;
    const live = liveTasksIn(move);
    const successors = live.filter((task) => task.VolumeChangeID === change.ID);
    const isSucceeded = (task: Task) =>
      successors.some((one) => replicaName(one) === replicaName(task) && isReady(one));
    const unready = live.find((task) => !isSucceeded(task));
    if (unready === undefined && stateOf(move, 'send') === 'settled')
      return [...enter(move, 'stopping', { StoppedAt: new Date(now).toISOString() }), setPasses(move, 'rest')];
    const isServed = live.every((task) => task.NodeID !== change.FromNodeID || isTaskRunning(task));
    const limit_ms = isServed ? prepare_ms_max : prepareUnserved_ms_max;
    if (now - Date.parse(change.PhaseAt) < limit_ms) return [];
    return `${nodeDisplayName(move.to)} was not ready for its tasks within ${limit_ms / 1000} s`;
  },

  stopping(move) {
    if (tasksOfGroup(move.view, move.from.ID, move.group).length > 0) return [];
    return [...enter(move, 'finishing'), setPasses(move, 'last')];
  },

  finishing(move) {
    const { change, to } = move;
    if (stateOf(move, 'send') !== 'done') return [];
    return [
      ...enter(move, 'installing'),
      order(change, 'install', { NodeID: to.ID, FormerCopyID: formerCopyID(change) }),
    ];
  },

  installing: completeOnceInstalled,
};

/**
 * An update with a task that cannot run on the node with its data, as after a new constraint, needs a move itself: this one, or one that is queued
 * behind it. If that node is down, the update goes on when it returns.
 */
function hasUpdateThatCanEnd(view: View, serviceID: string): boolean {
  const needsMove = (task: Task) =>
    waitsForVolumeNode(task) && nodeIDsOf(task.Status, 'volume-node').some((id) => isNodeUp(view, id));
  const status = view.get('Service', serviceID)?.UpdateStatus ?? null;
  return isUpdating(status) && ![...view.tasksOfService(serviceID)].some(needsMove);
}

function completeOnceInstalled(move: Stage): OperationInit[] {
  return stateOf(move, 'install') === 'done' ? completeChange(move.view, move.change, move.now) : [];
}

/** Some get their node only once the tasks before them have stopped, or the one whose namespaces they share has started. */
function isReady(successor: Task): boolean {
  return isTaskPrepared(successor) || hasReason(successor.Status, 'address-in-use', 'namespaces');
}

const liveTasksIn = ({ view, change }: Move) => change.Uses.flatMap((use) => liveTasksOf(view, use));

function failedSuccessor(move: Move): string | undefined {
  const isUnplaced = (task: Task) => task.NodeID === '' && !isReady(task) && move.change.Phase === 'preparing';
  const failed = liveTasksIn(move).find(
    (task) => task.VolumeChangeID === move.change.ID && (!mayRun(task) || isUnplaced(task)),
  );
  return (
    failed &&
    `${failed.Name} cannot run on ${nodeDisplayName(move.to)}: ${failed.Status?.Err || failed.Status?.Message}`
  );
}

function setPasses({ view, change }: Move, Passes: 'rest' | 'last'): OperationInit {
  return updateIfUnchanged('VolumeWork', { ...workOf(view, change, 'send'), Passes });
}
