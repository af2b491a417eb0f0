import type { OperationInit } from '../../model/types.js';
import { keepsItsName, volumeNamesOf } from '../../model/volume/copies.js';
import { nameOfVolume } from '../../model/volume/storage.js';
import type { View } from '../../store/view.js';
import { updateIfUnchanged } from '../replicated-store/optimistic-updates.js';
import { volumesWithCurrentData } from './replica-data.js';
import { lastStateOf, outdateStandby, standbysIn } from './standby.js';

/**
 * For a state from a backup. Its moves may have ended since, either way, and the volumes that it would have set aside may have current data again.
 * So nothing is done to a volume under its own name until its node has reported, and no key is removed from a repository.
 */
export function forgetMoves(view: View): OperationInit[] {
  const removalOf = (Kind: string) => (object: { ID: string }) => ({ Action: 'remove', Kind, ID: object.ID });
  const copies = [...view.list('VolumeCopy')];
  return [
    ...[...view.list('VolumeChange')].map(removalOf('VolumeChange')),
    ...[...view.list('VolumeWork')].map(removalOf('VolumeWork')),
    ...[...view.list('PasswordRotation')].map(removalOf('PasswordRotation')),
    ...copies.filter(({ IsInPlace, Volumes }) => IsInPlace || Volumes.some(keepsItsName)).map(removalOf('VolumeCopy')),
    ...supersedeOutdatedVolumes(view),
    // The first round of these may have completed since.
    ...standbysIn(view)
      .filter((copy) => lastStateOf(copy) === '')
      .map(outdateStandby),
    ...copies
      .filter(({ Purpose }) => Purpose === 'incoming' || Purpose === 'staged')
      .map((copy) => updateIfUnchanged('VolumeCopy', { ...copy, IsDiscarded: true })),
  ];
}

/**
 * What a promotion or restore has left on a node may have writes that nothing else has. It becomes a copy when
 * its node reports it, unless that has a later generation. Nodes report no aliases, so those may have been set aside already.
 */
function supersedeOutdatedVolumes(view: View): OperationInit[] {
  const left = [...view.list('VolumeCopy')].filter(
    (one) => one.IsInPlace && one.Purpose === 'outdated' && !one.IsDiscarded,
  );
  const current = volumesWithCurrentData(view); // requestVolumeChecks writes these, and a transaction may write an object only once
  return [...view.list('Volume')].flatMap((volume) => {
    const name = nameOfVolume(volume);
    const copy = left.find((one) => one.NodeID === volume.NodeID && volumeNamesOf(one).includes(name));
    const SupersededBy = copy && view.volumeOn(copy.HeirNodeID, name)?.Generation;
    if (!SupersededBy || volume.Description?.Alias || current.has(volume)) return [];
    return updateIfUnchanged('Volume', { ...volume, SupersededBy });
  });
}
