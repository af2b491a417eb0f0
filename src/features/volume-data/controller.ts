import type { Controller, ControllerPlan, FeatureController } from '../../manager/controllers/controller.js';
import { updateIfUnchanged } from '../../manager/replicated-store/optimistic-updates.js';
import { changesUnderWay, isUnderWay } from '../../manager/volumes/changes.js';
import { isActive } from '../../model/node/availability.js';
import type { OperationInit, Task, VolumeChange } from '../../model/types.js';
import { volumeNamesOf } from '../../model/volume/copies.js';
import type { Change, View } from '../../store/view.js';
import { advanceChange } from './changes/advance.js';
import { tendCopy } from './changes/old-copies.js';

/** For the limits of a phase. */
const look_ms = 5_000;
/** For changes that have ended. */
const keep_ms = 24 * 3_600_000;

/** A dry run has no nodes that would do the work. */
export const createVolumeDataController: FeatureController = ({ monotonic_ms }) => monotonic_ms && controller;

/** Takes changes of volumes through their phases, and has nodes set aside and remove what they leave behind. */
const controller: Controller = { name: 'volume data', concerns, plan };

function concerns({ kind, before, after }: Change, view: View): boolean {
  if (kind === 'VolumeChange' || kind === 'VolumeCopy' || kind === 'VolumeWork') return true;
  if (view.count('VolumeChange') + view.count('VolumeCopy') === 0) return false;
  if (kind !== 'Task') return ['Lease', 'Node', 'Service', 'Volume', 'VolumeLocation'].includes(kind);
  const { NodeID, ServiceName, DesiredState } = (after ?? before) as Task;
  const isRemoved = after === undefined || DesiredState === 'remove';
  if (isRemoved && [...view.list('VolumeCopy')].some((copy) => copy.IsInPlace && copy.NodeID === NodeID)) return true;
  return changesUnderWay(view).some(
    (change) => change.FromNodeID === NodeID || change.Uses.some((use) => use.ServiceName === ServiceName),
  );
}

/** One step of one move at a time: moves of the same nodes must see one another's phases. */
function plan(view: View, now: number): ControllerPlan {
  let wakeAt: number | undefined;
  const isDue = (at_ms: number) => {
    if (at_ms > now) wakeAt = Math.min(wakeAt ?? at_ms, at_ms);
    return at_ms <= now;
  };
  const commit = (Operations: OperationInit[]) => ({
    transactions: [{ Origin: 'reconcile', Time: new Date(now).toISOString(), Operations }],
    wakeAt: now,
  });
  for (const change of view.list('VolumeChange')) {
    if (change.Phase === 'preparing' || change.Awaits !== '') isDue(now + look_ms);
    const operations = isUnderWay(change) ? advanceChange(view, change, now) : retire(view, change, isDue);
    if (operations.length > 0) return { ...commit(operations), ...outcomeOf(change, operations) };
  }
  const operations = [...view.list('VolumeCopy')].flatMap((copy) => tendCopy(view, copy, isDue));
  return operations.length > 0 ? commit(operations) : { transactions: [], wakeAt };
}

/** A move that has failed keeps its tasks on their node for as long as that is drained and has their data. */
function retire(view: View, change: VolumeChange, isDue: (at_ms: number) => boolean): OperationInit[] {
  if (!change.DefersDrain)
    return isDue(Date.parse(change.PhaseAt) + keep_ms)
      ? [{ Action: 'remove', Kind: 'VolumeChange', ID: change.ID }]
      : [];
  const from = view.get('Node', change.FromNodeID);
  const hasData = volumeNamesOf(change).every((name) => view.volumeOn(change.FromNodeID, name)?.IsGivenUp === false);
  if (from !== undefined && !isActive(from) && hasData) return [];
  return [updateIfUnchanged('VolumeChange', { ...change, DefersDrain: false })];
}

function outcomeOf(before: VolumeChange, operations: readonly OperationInit[]): Pick<ControllerPlan, 'outcome'> {
  const { Phase: phase, Error: reason } = operations.find((one) => one.VolumeChange)?.VolumeChange ?? before;
  if (phase === before.Phase) return {};
  const details = { kind: before.Kind, volumes: volumeNamesOf(before), phase, ...(reason && { reason }) };
  return { outcome: { message: 'a change of volumes is in another phase', details } };
}
