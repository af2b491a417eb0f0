import { updateIfUnchanged } from '../../../manager/replicated-store/optimistic-updates.js';
import type { OperationInit, VolumeChange } from '../../../model/types.js';
import { volumeNamesOf } from '../../../model/volume/copies.js';
import { isPathWithin } from '../../../model/volume/directories.js';
import type { View } from '../../../store/view.js';
import { shortSnapshotID } from './labels.js';

// A restore in place that ends halfway leaves a mixture of two states. Its volumes are marked until a restore covers the path, or the owner accepts the data.

export function markPartlyRestored(view: View, change: VolumeChange): OperationInit[] {
  const { InPlace, SnapshotID } = change.Restore!;
  if (!InPlace?.IsHalfDone) return [];
  const mark = { [InPlace.Path]: `${InPlace.Command} --snapshot ${shortSnapshotID(SnapshotID)}` };
  return volumeNamesOf(change)
    .flatMap((name) => view.volumeOn(change.ToNodeID, name) ?? [])
    .map((volume) => updateIfUnchanged('Volume', { ...volume, PartlyRestored: { ...volume.PartlyRestored, ...mark } }));
}

const markedVolumes = (view: View, nodeID: string, names: readonly string[]) =>
  names
    .flatMap((name) => view.volumeOn(nodeID, name) ?? [])
    .filter(({ PartlyRestored }) => Object.keys(PartlyRestored).length > 0);

/** Removes the marks within `path`, or all. */
export function clearPartlyRestored(
  view: View,
  nodeID: string,
  names: readonly string[],
  path?: string,
): OperationInit[] {
  return markedVolumes(view, nodeID, names).map((volume) => {
    const left = Object.entries(volume.PartlyRestored).filter(([marked]) => path && !isPathWithin(marked, path));
    return updateIfUnchanged('Volume', { ...volume, PartlyRestored: Object.fromEntries(left) });
  });
}

export const partialRestoreSuspicion = (view: View, nodeID: string, names: readonly string[]): string =>
  markedVolumes(view, nodeID, names).length > 0 ? 'its files are only partly restored' : '';
