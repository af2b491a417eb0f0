import { updateIfUnchanged } from '../../../manager/replicated-store/optimistic-updates.js';
import type { OperationInit, VolumeCopy, VolumeCopyInit, VolumeWork } from '../../../model/types.js';
import { volumeNamesOf } from '../../../model/volume/copies.js';
import type { View } from '../../../store/view.js';

// Each standby is fed by one work `keep`. One that has failed stays until the next try, and so tells every manager why a copy is lacking.
// If no node can keep the copy, the leader writes such a work itself, without a peer.

export const keepsIn = (view: View): VolumeWork[] =>
  [...view.list('VolumeWork')].filter(({ Action }) => Action === 'keep');

export const hasFailed = ({ Status }: VolumeWork): boolean => Status?.State === 'failed';

export const isComplete = ({ StateAt }: VolumeCopy): boolean => StateAt !== '';

export const hasOneOf = (names: readonly string[], object: Pick<VolumeCopy, 'Volumes'>): boolean =>
  volumeNamesOf(object).some((name) => names.includes(name));

export const updateCopy = (copy: VolumeCopy, fields: VolumeCopyInit): OperationInit =>
  updateIfUnchanged('VolumeCopy', { ...copy, ...fields });
