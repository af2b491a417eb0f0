import type { OperationInit } from '../../model/types.js';
import type { View } from '../../store/view.js';
import { updateIfUnchanged } from '../replicated-store/optimistic-updates.js';
import { lastStateOf, outdateStandby, standbysIn } from './standby.js';

/**
 * For a state from a backup. Its moves may have ended since, either way, and the volumes that it would have set aside may have current data again.
 * So nothing is done to a volume under its own name any more, and no key is removed from a repository.
 */
export function forgetMoves(view: View): OperationInit[] {
  const removalOf = (Kind: string) => (object: { ID: string }) => ({ Action: 'remove', Kind, ID: object.ID });
  const copies = [...view.list('VolumeCopy')];
  return [
    ...[...view.list('VolumeChange')].map(removalOf('VolumeChange')),
    ...[...view.list('VolumeWork')].map(removalOf('VolumeWork')),
    ...[...view.list('PasswordRotation')].map(removalOf('PasswordRotation')),
    ...copies.filter(({ IsInPlace }) => IsInPlace).map(removalOf('VolumeCopy')),
    // The first round of these may have completed since.
    ...standbysIn(view)
      .filter((copy) => lastStateOf(copy) === '')
      .map(outdateStandby),
    ...copies
      .filter(({ Purpose }) => Purpose === 'incoming' || Purpose === 'staged')
      .map((copy) => updateIfUnchanged('VolumeCopy', { ...copy, IsDiscarded: true })),
  ];
}
