import { isEnabled } from '../../model/feature-level.js';
import type { OperationInit } from '../../model/types.js';
import { volumeNamesOf } from '../../model/volume/copies.js';
import { nameOfVolume } from '../../model/volume/storage.js';
import type { View } from '../../store/view.js';
import { updateIfUnchanged } from '../replicated-store/optimistic-updates.js';
import { currentData, volumeOfData } from './replica-data.js';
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
    ...copies.filter(({ IsInPlace }) => IsInPlace).map(removalOf('VolumeCopy')),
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
 * Volumes that were to be set aside without an expiry may have writes that nothing else has, and only a copy is protected from pruning.
 * They become one when their node reports, unless it then has a later generation of them.
 */
function supersedeOutdatedVolumes(view: View): OperationInit[] {
  if (!isEnabled('volume-recovery', view.cluster())) return [];
  const kept = [...view.list('VolumeCopy')].filter((one) => one.IsInPlace && !one.IsDiscarded && one.ExpiresAt === '');
  const current = new Set([...currentData(view).values()].map((data) => volumeOfData(view, data)));
  return [...view.list('Volume')].flatMap((volume) => {
    const name = nameOfVolume(volume);
    const copy = kept.find((one) => one.NodeID === volume.NodeID && volumeNamesOf(one).includes(name));
    if (copy === undefined || current.has(volume)) return [];
    const SupersededBy = view.volumeOn(copy.HeirNodeID, name)?.Generation ?? copy.Version!.Index;
    return updateIfUnchanged('Volume', { ...volume, SupersededBy });
  });
}
