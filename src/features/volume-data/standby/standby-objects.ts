import { updateIfUnchanged } from '../../../manager/replicated-store/optimistic-updates.js';
import type { OperationInit, VolumeCopy, VolumeCopyInit, VolumeWork } from '../../../model/types.js';
import { volumeNamesOf } from '../../../model/volume/copies.js';
import type { View } from '../../../store/view.js';

// Each standby is fed by one work `keep`. One that has failed stays until the next try, and so tells every manager why a copy is lacking.
// If no node can keep the copy, the leader writes such a work itself, without a peer.

export const isStandby = ({ Purpose, IsDiscarded }: VolumeCopy): boolean => Purpose === 'standby' && !IsDiscarded;

export const standbysIn = (view: View): VolumeCopy[] => [...view.list('VolumeCopy')].filter(isStandby);

export const keepsIn = (view: View): VolumeWork[] =>
  [...view.list('VolumeWork')].filter(({ Action }) => Action === 'keep');

export const hasFailed = ({ Status }: VolumeWork): boolean => Status?.State === 'failed';

export const isComplete = ({ StateAt }: VolumeCopy): boolean => StateAt !== '';

/** When it was last complete; '' if never. */
export const lastStateOf = ({ StateAt, MissingStateAt }: VolumeCopy): string => StateAt || MissingStateAt;

export const hasOneOf = (names: readonly string[], object: Pick<VolumeCopy, 'Volumes'>): boolean =>
  volumeNamesOf(object).some((name) => names.includes(name));

export const updateCopy = (copy: VolumeCopy, fields: VolumeCopyInit): OperationInit =>
  updateIfUnchanged('VolumeCopy', { ...copy, ...fields });

export const discardStandby = (copy: VolumeCopy): OperationInit => updateCopy(copy, { IsDiscarded: true });

/** It may be the only data of its time, so it is kept until its owner removes it. */
export const outdateStandby = (copy: VolumeCopy): OperationInit =>
  updateCopy(copy, { Purpose: 'outdated', ExpiresAt: '', StateAt: lastStateOf(copy), MissingStateAt: '', Error: '' });
