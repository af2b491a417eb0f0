import { updateIfUnchanged } from '../../../manager/replicated-store/optimistic-updates.js';
import { copyInPlaceOn } from '../../../manager/volumes/changes.js';
import { nodeDisplayName } from '../../../model/node/node-names.js';
import type { ChangePhase, Node, OperationInit, VolumeChange, VolumeWorkInit } from '../../../model/types.js';
import { volumeNamesOf } from '../../../model/volume/copies.js';
import type { View } from '../../../store/view.js';
import { volumeDataLabels } from '../labels.js';
import { type ChangeAction, changeActions, workIDOf, workOf } from './progress.js';

// What the phases of all kinds of changes are made of.

/** For a node to report a volume that it has created or removed. */
export const report_ms_max = 60_000;

export interface Stage {
  view: View;
  change: VolumeChange;
  now: number;
}

/** Why the change fails; or what to write, which may be nothing. */
export type Step = string | OperationInit[];

/** Writes its volumes and its copy too, unchanged: of two plans for them at once, the second is then rejected, and is made again. */
export function creationOfChange(view: View, change: VolumeChange): OperationInit[] {
  const all = view.all ?? view;
  const volumes = change.Volumes.flatMap(({ Name }) => all.volumeOn(change.FromNodeID, Name) ?? []);
  const copy = all.get('VolumeCopy', change.CopyID);
  return [
    { Action: 'create', VolumeChange: change },
    ...volumes.map((volume) => updateIfUnchanged('Volume', volume)),
    ...(copy ? [updateIfUnchanged('VolumeCopy', copy)] : []),
  ];
}

export function failedWork({ view, change }: Stage): string | undefined {
  const statuses = changeActions.map((action) => workOf(view, change, action)?.Status);
  return statuses.find((status) => status?.State === 'failed')?.Err;
}

export const stateOf = ({ view, change }: Stage, action: ChangeAction) => workOf(view, change, action)?.Status?.State;

export function rateOf({ view, change }: Stage): number {
  return Math.max(change.Rate || volumeDataLabels.rate.read(view.cluster()?.Spec?.Labels), 0);
}

export function updateChange({ change }: Stage, fields: Partial<VolumeChange>): OperationInit[] {
  return [updateIfUnchanged('VolumeChange', { ...change, ...fields })];
}

export function enter(stage: Stage, Phase: ChangePhase, fields: Partial<VolumeChange> = {}): OperationInit[] {
  return updateChange(stage, { Phase, PhaseAt: new Date(stage.now).toISOString(), Awaits: '', ...fields });
}

export function awaiting(stage: Stage, Awaits: string): OperationInit[] {
  return Awaits === stage.change.Awaits ? [] : updateChange(stage, { Awaits });
}

export function awaitingReport(stage: Stage, Awaits: string, failure: string): Step {
  const isOverdue = Awaits === stage.change.Awaits && stage.now - Date.parse(stage.change.UpdatedAt) >= report_ms_max;
  return isOverdue ? failure : awaiting(stage, Awaits);
}

/** Undefined if the node has nothing to set aside under the volumes' names. */
export function awaitingSetAside(stage: Stage, node: Node): Step | undefined {
  const former = volumeNamesOf(stage.change).find((name) => copyInPlaceOn(stage.view, node.ID, name));
  return former && awaiting(stage, `${nodeDisplayName(node)} to set the previous volume ${former} aside`);
}

export function order(change: VolumeChange, Action: ChangeAction, fields: VolumeWorkInit): OperationInit {
  const { Stack, Volumes, CopyID } = change;
  return { Action: 'create', VolumeWork: { ID: workIDOf(change, Action), Action, Stack, Volumes, CopyID, ...fields } };
}
