import { updateIfUnchanged } from '../../../manager/replicated-store/optimistic-updates.js';
import { replicaOf, volumeNamesOf } from '../../../manager/volumes/changes.js';
import { currentData, volumeLocationID, writeLocation } from '../../../manager/volumes/replica-data.js';
import type { OperationInit, VolumeChange, VolumeCopyInit } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import { removeWork, workOf } from './progress.js';

/** For old copies, and for moves that have ended. */
export const keep_ms = 24 * 3_600_000;

/** The copy of what the target had under the volumes' names. */
export const formerCopyID = ({ CopyID }: VolumeChange): string => `${CopyID}-former`;

/** The copy that a move leaves on the node that it comes from. */
export const oldCopyID = ({ CopyID }: VolumeChange): string => `${CopyID}-old`;

/** The one transaction after which the data is on the new node, and its tasks may start there. */
export function completeChange(view: View, change: VolumeChange, now: number): OperationInit[] {
  const { FromNodeID, ToNodeID } = change;
  const sent = workOf(view, change, 'send')?.Status;
  const operations = endChange(view, change, now, {
    Phase: 'done',
    DefersDrain: false,
    SentBytes: sent?.SentBytes ?? 0,
    LastPassMilliseconds: sent?.PassMilliseconds ?? 0,
  });
  const current = currentData(view);
  for (const use of change.Uses) {
    const replica = replicaOf(use);
    const tasks = [...view.tasksOfNode(FromNodeID)].filter((task) => task.ServiceName === use.ServiceName);
    for (const source of use.Sources) {
      // Below that of the successor, which tells again once it has run.
      const known = current.get(volumeLocationID(source, replica))?.index ?? 0;
      const index = Math.max(known, ...tasks.filter(({ Slot }) => Slot === use.Slot).map((task) => task.CreatedIndex));
      operations.push(writeLocation(view, { replica, source, nodeID: ToNodeID, isLocal: true, index }));
    }
  }
  for (const name of volumeNamesOf(change)) {
    const [old, moved] = [view.volumeOn(FromNodeID, name), view.volumeOn(ToNodeID, name)];
    const Owner = old?.Owner ?? { Stack: change.Stack };
    if (moved) operations.push(updateIfUnchanged('Volume', { ...moved, Owner, IsUnwritten: false, IsGivenUp: false }));
  }
  const Size = sent?.TotalBytes ?? 0;
  operations.push(...leaveInPlace(view, change, now, { ID: oldCopyID(change), Purpose: 'moved', Size }, FromNodeID));
  if (workOf(view, change, 'install')?.Status?.HadData) operations.push(keepFormer(change, now));
  return operations;
}

/** The data stays where it was. What the target has got under the volumes' names is set aside. */
export function failChange(view: View, change: VolumeChange, now: number, why: string): OperationInit[] {
  const operations = endChange(view, change, now, { Phase: 'failed', Error: why });
  if (view.get('Node', change.ToNodeID) === undefined) return operations;
  const [create, install] = [workOf(view, change, 'create'), workOf(view, change, 'install')];
  if (create !== undefined && create.Status?.State !== 'failed') {
    // Until the target has said that the volumes are new, they may be somebody's own.
    const expiry = create.Status?.State === 'done' ? {} : { ExpiresAt: '' };
    const left = { ID: `${change.CopyID}-left`, Purpose: 'replaced', ...expiry };
    operations.push(...leaveInPlace(view, change, now, left, change.ToNodeID));
  }
  if (install !== undefined && install.Status?.State !== 'failed') operations.push(keepFormer(change, now));
  return operations;
}

function endChange(view: View, change: VolumeChange, now: number, fields: Partial<VolumeChange>): OperationInit[] {
  const PhaseAt = new Date(now).toISOString();
  const incoming = view.get('VolumeCopy', change.CopyID);
  return [
    updateIfUnchanged('VolumeChange', { ...change, PhaseAt, Awaits: '', ...fields }),
    ...(['create', 'send', 'install'] as const).flatMap((action) => workOf(view, change, action) ?? []).map(removeWork),
    ...(incoming ? [updateIfUnchanged('VolumeCopy', { ...incoming, IsDiscarded: true })] : []),
  ];
}

function keepFormer(change: VolumeChange, now: number): OperationInit {
  return keepCopy(change, now, { ID: formerCopyID(change), Purpose: 'replaced', NodeID: change.ToNodeID });
}

/** The volumes are marked too, so that no replica is drawn to them, also if their machine joins again as another node. */
function leaveInPlace(
  view: View,
  change: VolumeChange,
  now: number,
  copy: VolumeCopyInit,
  NodeID: string,
): OperationInit[] {
  const volumes = volumeNamesOf(change).flatMap((name) => view.volumeOn(NodeID, name) ?? []);
  return [
    keepCopy(change, now, { ...copy, NodeID, IsInPlace: true }),
    ...volumes.map((volume) => updateIfUnchanged('Volume', { ...volume, IsGivenUp: true })),
  ];
}

function keepCopy({ Stack, Volumes }: VolumeChange, now: number, copy: VolumeCopyInit): OperationInit {
  return {
    Action: 'create',
    VolumeCopy: { Stack, Volumes, ExpiresAt: new Date(now + keep_ms).toISOString(), ...copy },
  };
}
