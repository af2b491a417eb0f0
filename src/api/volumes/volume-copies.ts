import { changesUnderWay, copyInPlaceOn } from '../../manager/volumes/changes.js';
import { shownText, withHostPaths } from '../../manager/volumes/shown-text.js';
import { copiesToContinueFrom, isPromotable, standbysIn } from '../../manager/volumes/standby.js';
import { complete } from '../../model/encoding/codec.js';
import { nodeNameByID } from '../../model/node/node-names.js';
import type { Volume, VolumeCopy, VolumeCopyDetails, VolumeDetails } from '../../model/types.js';
import { copyLabel, copyVolumeName, volumeNamesOf } from '../../model/volume/copies.js';
import { nameOfVolume } from '../../model/volume/storage.js';
import { type View, wholeView } from '../../store/view.js';

// What copies and changes add to the list of volumes. Each `view` is the caller's.

/** Of a standby: whether the volumes that it follows are out of reach. */
export function hasLostSource(view: View, copy: VolumeCopy): boolean {
  const volumes = volumeNamesOf(copy).map((name) => wholeView(view).volumeOn(copy.SourceNodeID, name));
  const isUp = view.get('Node', copy.SourceNodeID)?.Status?.State === 'ready';
  return !isUp || volumes.some((volume) => volume === undefined || volume.IsMissing || volume.IsGivenUp);
}

/** The newest first, then those that are not complete yet. */
function standbysFrom(view: View, nodeID: string, name: string): VolumeCopy[] {
  const filling = standbysIn(view).filter(
    (copy) => copy.SourceNodeID === nodeID && copy.StateAt === '' && volumeNamesOf(copy).includes(name),
  );
  return [...copiesToContinueFrom(view, nodeID, name), ...filling];
}

export function describeCopy(view: View, copy: VolumeCopy): VolumeCopyDetails {
  const { ID, CreatedAt, Purpose, NodeID, SourceNodeID, StateAt, ExpiresAt, IsDiscarded } = copy;
  return {
    ID,
    CreatedAt,
    Purpose,
    Volumes: volumeNamesOf(copy),
    HostPaths: Object.fromEntries(
      copy.Volumes.flatMap(({ Name, Alias }) => (Alias?.ProjectPath ? [[Name, Alias.Directory]] : [])),
    ),
    NodeID,
    Node: nodeNameByID(view, NodeID),
    SourceNodeID,
    SourceNode: nodeNameByID(view, SourceNodeID),
    StateAt,
    Size: copy.Size || -1,
    ExpiresAt,
    IsDiscarded,
    IsPromotable: isPromotable(copy),
    IsSourceLost: SourceNodeID !== '' && hasLostSource(view, copy),
    Error: withHostPaths(view, shownText(view, copy.Error, copy)),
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

/** Of a volume that is part of a copy, has standbys, or takes part in a change. */
export function moveDetailsOf(view: View, volume: Volume): Partial<VolumeDetails> {
  const [name, { NodeID }] = [nameOfVolume(volume), volume];
  const inPlace = copyInPlaceOn(view, NodeID, name);
  const part = inPlace ? { copy: inPlace, of: name } : partOfCopy(view, volume);
  if (part !== undefined) {
    const { Purpose } = part.copy;
    const State = Purpose === 'moved' || Purpose === 'replaced' ? 'old-copy' : Purpose;
    return { State, Copy: describeCopy(view, part.copy), CopyOf: part.of ?? '' };
  }
  const changes = changesUnderWay(view).filter((one) => volumeNamesOf(one).includes(name));
  if (changes.some(({ FromNodeID, ToNodeID }) => ToNodeID === NodeID && FromNodeID !== NodeID))
    return { State: 'incoming' };
  const Standbys = standbysFrom(view, NodeID, name).map((copy) => describeCopy(view, copy));
  const change = changes.find(({ FromNodeID }) => FromNodeID === NodeID);
  if (change === undefined) return { Standbys };
  const { ID, Kind, ToNodeID, Phase } = change;
  return { Standbys, Move: { ID, Kind, ToNodeID, ToNode: nodeNameByID(view, ToNodeID), Phase } };
}
