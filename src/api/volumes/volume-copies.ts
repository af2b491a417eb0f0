import { isUnderWay, volumeNamesOf } from '../../manager/volumes/changes.js';
import { complete } from '../../model/encoding/codec.js';
import { nodeNameByID } from '../../model/node/node-names.js';
import type { Volume, VolumeCopy, VolumeCopyDetails, VolumeDetails } from '../../model/types.js';
import { copyLabel, copyVolumeName } from '../../model/volume/copies.js';
import { nameOfVolume } from '../../model/volume/storage.js';
import type { View } from '../../store/view.js';
import { wholeView } from '../access/visible-view.js';

// What moves add to the list of volumes. Each `view` is the caller's.

export function describeCopy(view: View, copy: VolumeCopy): VolumeCopyDetails {
  const { ID, CreatedAt, Purpose, NodeID, ExpiresAt, IsDiscarded } = copy;
  return {
    ID,
    CreatedAt,
    Purpose,
    Volumes: volumeNamesOf(copy),
    NodeID,
    Node: nodeNameByID(view, NodeID),
    Size: copy.Size || -1,
    ExpiresAt,
    IsDiscarded,
    Error: copy.Error,
  };
}

/** The copy that the engine's volume is a part of, and whose data it has: undefined for the part with the copy's state. */
function partOfCopy(view: View, volume: Volume): { copy: VolumeCopy; of: string | undefined } | undefined {
  const copy = view.get('VolumeCopy', volume.Description?.Labels[copyLabel] ?? '');
  if (copy?.NodeID !== volume.NodeID) return undefined;
  const parts = [undefined, ...volumeNamesOf(copy)].map((of) => ({ copy, of }));
  return parts.find(({ of }) => copyVolumeName(copy.ID, of) === nameOfVolume(volume));
}

/** The parts of a copy have no labels of a stack, and belong to that of the copy. The part with its state is of no interest. */
export function listedVolumesOf(view: View, nodeID: string): Volume[] {
  return [...wholeView(view).volumesOfNode(nodeID)].flatMap((volume) => {
    const part = partOfCopy(view, volume);
    if (part === undefined) return view.get('Volume', volume.ID) ?? [];
    return part.of === undefined ? [] : { ...volume, Owner: complete('VolumeOwner', { Stack: part.copy.Stack }) };
  });
}

/** Of a volume that moves, is to get the data of a move, or has what one has left. */
export function moveDetailsOf(view: View, volume: Volume): Partial<VolumeDetails> {
  const [name, { NodeID }] = [nameOfVolume(volume), volume];
  const inPlace = [...view.list('VolumeCopy')].find(
    (copy) => copy.IsInPlace && copy.NodeID === NodeID && volumeNamesOf(copy).includes(name),
  );
  const part = inPlace ? { copy: inPlace, of: name } : partOfCopy(view, volume);
  if (part !== undefined) {
    const State = part.copy.Purpose === 'incoming' ? 'incoming' : 'old-copy';
    return { State, Copy: describeCopy(view, part.copy), CopyOf: part.of ?? '' };
  }
  const changes = [...view.list('VolumeChange')].filter((one) => isUnderWay(one) && volumeNamesOf(one).includes(name));
  if (changes.some(({ ToNodeID }) => ToNodeID === NodeID)) return { State: 'incoming' };
  const change = changes.find(({ FromNodeID }) => FromNodeID === NodeID);
  if (change === undefined) return {};
  const { ID, ToNodeID, Phase } = change;
  return { Move: { ID, ToNodeID, ToNode: nodeNameByID(view, ToNodeID), Phase } };
}
