import { waitsOnLoss } from '../../../manager/volumes/lost-data.js';
import { isCopyReported, lastStateOf, outdateStandby } from '../../../manager/volumes/standby.js';
import { nodeNameByID } from '../../../model/node/node-names.js';
import type { OperationInit, VolumeCopy } from '../../../model/types.js';
import { copyVolumeNames, volumeNamesOf } from '../../../model/volume/copies.js';
import type { View } from '../../../store/view.js';
import type { MovingGroup } from '../changes/group.js';
import { discardUnneededCopy, isOnReadyNode, mayBeTheLast } from '../changes/old-copies.js';
import { isComplete, updateCopy } from './standby-objects.js';

// What becomes of a standby when something happens to the volumes that it was made of, or to its own.

/** Follows its volumes to the node as which their machine has joined again, and ends it as a standby once they are no current data any more. */
export function followOrigin(
  view: View,
  copy: VolumeCopy,
  groups: readonly MovingGroup[],
): OperationInit[] | undefined {
  const { SourceNodeID, Origin } = copy;
  const knownIDs = Origin?.NodeID === SourceNodeID ? Origin.VolumeIDs : undefined;
  const [NodeID, ...others] = new Set(knownIDs?.map((id) => view.get('Volume', id)?.NodeID));
  const end = () =>
    lastStateOf(copy) !== '' || mayHaveLastData(view, copy) ? [outdateStandby(copy)] : discardUnneededCopy(view, copy);
  if (NodeID !== undefined && NodeID !== SourceNodeID && others.length === 0) {
    // A machine without proof of its former node may be reinstalled, with a new, empty volume of that name.
    if (waitsOnLoss(view) && !view.get('Node', SourceNodeID)?.SuccessorID) return end();
    return [updateCopy(copy, { SourceNodeID: NodeID, Origin: { NodeID, VolumeIDs: knownIDs } })];
  }
  const names = volumeNamesOf(copy);
  const volumes = names.flatMap((name) => view.volumeOn(SourceNodeID, name) ?? []);
  if (view.get('Node', SourceNodeID) === undefined || volumes.some((one) => one.IsMissing || one.IsGivenUp))
    return end();
  if (knownIDs === undefined) {
    // A VolumeChange has given it another source, which may not have reported the volumes yet.
    const VolumeIDs = volumes.map(({ ID }) => ID);
    return volumes.length < names.length
      ? undefined
      : [updateCopy(copy, { Origin: { NodeID: SourceNodeID, VolumeIDs } })];
  }
  const areSame = volumes.length === names.length && volumes.every(({ ID }) => knownIDs.includes(ID));
  const areCurrent = groups.some((group) => names.every((name) => group.names.includes(name)));
  return areSame && areCurrent ? undefined : end();
}

/** Its source reports each round, so a lost one may have completed the first round without anyone knowing. */
const mayHaveLastData = (view: View, copy: VolumeCopy): boolean =>
  isCopyReported(view, copy, copy.NodeID) && mayBeTheLast(view, copy);

/** For a standby that nothing feeds: while a copier mounts its volumes, nobody can remove them. A disk that was missing may come back. */
export function followOwnVolumes(view: View, copy: VolumeCopy): OperationInit | undefined {
  if (!isOnReadyNode(view, copy) || lastStateOf(copy) === '') return undefined;
  const isThere = copyVolumeNames(copy.ID, volumeNamesOf(copy)).every(
    (name) => view.volumeOn(copy.NodeID, name)?.IsMissing === false,
  );
  if (isThere === isComplete(copy)) return undefined;
  if (isThere) return updateCopy(copy, { StateAt: copy.MissingStateAt, MissingStateAt: '', Error: '' });
  const why = `the volumes of the copy have disappeared from ${nodeNameByID(view, copy.NodeID)}`;
  return updateCopy(copy, { StateAt: '', MissingStateAt: copy.StateAt, Error: why });
}
