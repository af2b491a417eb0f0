import { isDeepStrictEqual } from 'node:util';
import { isUpdating } from '../../../manager/reconcile/policy.js';
import { isTaskPrepared, isTaskRunning } from '../../../manager/reconcile/slots/task-state.js';
import { updateIfUnchanged } from '../../../manager/replicated-store/optimistic-updates.js';
import { holdsTasks, isUnderWay, volumeNamesOf } from '../../../manager/volumes/changes.js';
import { isActive } from '../../../model/node/availability.js';
import { nodeDisplayName } from '../../../model/node/node-names.js';
import { hasReason } from '../../../model/reasons/reasons.js';
import type { Node, OperationInit, Task, VolumeChange, VolumeWorkInit } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import { volumeDataLabels } from '../labels.js';
import { completeChange, failChange, formerCopyID } from './endings.js';
import { groupOfChange, liveTasksOf, type MovingGroup, mayRun, replicaName, tasksOfGroup } from './group.js';
import { nodeObstacle, sourceObstacle, targetObstacle } from './obstacles.js';
import { type ChangeAction, workIDOf, workOf } from './progress.js';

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

/** For a node to report a volume that it has created or removed. */
const report_ms_max = 60_000;

interface Move {
  view: View;
  change: VolumeChange;
  from: Node;
  to: Node;
  group: MovingGroup;
  now: number;
}

/** Why the move fails; or what to write, which may be nothing. */
type Step = string | OperationInit[];

/** The next step of a move that is under way. */
export function advanceChange(view: View, change: VolumeChange, now: number): OperationInit[] {
  const step = nextStep(view, change, now);
  return typeof step === 'string' ? failChange(view, change, now, step) : step;
}

function nextStep(view: View, change: VolumeChange, now: number): Step {
  if (change.IsCancelled) return 'it was cancelled';
  const [from, to] = [view.get('Node', change.FromNodeID), view.get('Node', change.ToNodeID)];
  if (change.Phase === 'installing' && from?.Status?.State !== 'ready' && to !== undefined)
    return failedWork({ view, change }) ?? completeOnceInstalled({ view, change, now });
  if (from === undefined || to === undefined) return 'one of its nodes was removed';
  const group = groupOfChange(view, change);
  const move = { view, change, from, to, group, now };
  const obstacle = nodeObstacle(from) ?? nodeObstacle(to) ?? sourceObstacle(view, from, group) ?? failedWork(move);
  if (obstacle !== undefined) return obstacle;
  if (!isActive(to)) return `the availability of ${nodeDisplayName(to)} is ${to.Spec?.Availability}`;
  if (group.names.length > change.Volumes.length) return 'its services have other volumes now than when it began';
  if (!holdsTasks(change))
    return isDeepStrictEqual(group.uses, change.Uses) ? steps[change.Phase]!(move) : update(move, { Uses: group.uses });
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
      isUnderWay(other) &&
      other.Phase !== 'waiting' &&
      (nodes.includes(other.FromNodeID) || nodes.includes(other.ToNodeID));
    const other = [...view.list('VolumeChange')].find(isBusy);
    if (other !== undefined) return awaiting(move, 'another move of its nodes');
    const node = nodeDisplayName(to);
    const inPlace = [...view.list('VolumeCopy')].filter(({ IsInPlace, NodeID }) => IsInPlace && NodeID === to.ID);
    const former = inPlace.flatMap(volumeNamesOf).find((name) => group.names.includes(name));
    if (former !== undefined) return awaiting(move, `${node} to set the former volume ${former} aside`);
    const left = group.names.find((name) => view.volumeOn(to.ID, name)?.IsGivenUp);
    if (left !== undefined) {
      const failure = `${node} still has a former volume ${left}; remove it there with docker volume rm`;
      return awaitingReport(move, `the removal of the former volume ${left} on ${node}`, failure);
    }
    const { CopyID: ID, Stack, Volumes, Rate } = change;
    const usualRate = volumeDataLabels.rate.read(view.cluster()?.Spec?.Labels ?? {});
    return (
      targetObstacle(view, from, to, group) ?? [
        ...enter(move, 'filling'),
        {
          Action: 'create',
          VolumeCopy: { ID, Purpose: 'incoming', Stack, Volumes, NodeID: to.ID },
        },
        order(change, 'create', { NodeID: to.ID }),
        order(change, 'send', {
          NodeID: from.ID,
          PeerNodeID: to.ID,
          Rate: Math.max(Rate || usualRate, 0),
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
    const updated = tasks.find(({ ServiceID }) => isUpdating(view.get('Service', ServiceID)?.UpdateStatus ?? null));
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

function completeOnceInstalled(move: Pick<Move, 'view' | 'change' | 'now'>): OperationInit[] {
  return stateOf(move, 'install') === 'done' ? completeChange(move.view, move.change, move.now) : [];
}

/** Some get their node only once the tasks before them have stopped, or the one whose namespaces they share has started. */
function isReady(successor: Task): boolean {
  const { Status } = successor;
  return isTaskPrepared(successor) || hasReason(Status, 'address-in-use') || hasReason(Status, 'namespaces');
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

function failedWork({ view, change }: Pick<Move, 'view' | 'change'>): string | undefined {
  for (const action of ['create', 'send', 'install'] as const) {
    const status = workOf(view, change, action)?.Status;
    if (status?.State === 'failed') return status.Err;
  }
  return undefined;
}

const stateOf = ({ view, change }: Pick<Move, 'view' | 'change'>, action: ChangeAction) =>
  workOf(view, change, action)?.Status?.State;

function update({ change }: Move, fields: Partial<VolumeChange>): OperationInit[] {
  return [updateIfUnchanged('VolumeChange', { ...change, ...fields })];
}

function enter(move: Move, Phase: string, fields: Partial<VolumeChange> = {}): OperationInit[] {
  return update(move, { Phase, PhaseAt: new Date(move.now).toISOString(), Awaits: '', ...fields });
}

function awaiting(move: Move, Awaits: string): OperationInit[] {
  return Awaits === move.change.Awaits ? [] : update(move, { Awaits });
}

function awaitingReport(move: Move, Awaits: string, failure: string): Step {
  const isOverdue = Awaits === move.change.Awaits && move.now - Date.parse(move.change.UpdatedAt) >= report_ms_max;
  return isOverdue ? failure : awaiting(move, Awaits);
}

function order(change: VolumeChange, Action: ChangeAction, fields: VolumeWorkInit): OperationInit {
  const { Stack, Volumes, CopyID } = change;
  return { Action: 'create', VolumeWork: { ID: workIDOf(change, Action), Action, Stack, Volumes, CopyID, ...fields } };
}

function setPasses({ view, change }: Move, Passes: 'rest' | 'last'): OperationInit {
  return updateIfUnchanged('VolumeWork', { ...workOf(view, change, 'send'), Passes });
}
