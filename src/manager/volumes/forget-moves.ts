import type { OperationInit, VolumeCopy } from '../../model/types.js';
import type { View } from '../../store/view.js';
import { updateIfUnchanged } from '../replicated-store/optimistic-updates.js';

/** Its first round may have completed since, so it is kept like a copy that was begun after the backup. */
const isUnfilledStandby = ({ Purpose, StateAt, MissingStateAt, IsDiscarded }: VolumeCopy): boolean =>
  Purpose === 'standby' && StateAt === '' && MissingStateAt === '' && !IsDiscarded;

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
    ...copies
      .filter(isUnfilledStandby)
      .map((copy) => updateIfUnchanged('VolumeCopy', { ...copy, Purpose: 'outdated', MayBeNewer: true, Error: '' })),
    ...copies
      .filter(({ Purpose }) => Purpose === 'incoming' || Purpose === 'staged')
      .map((copy) => updateIfUnchanged('VolumeCopy', { ...copy, IsDiscarded: true })),
  ];
}
