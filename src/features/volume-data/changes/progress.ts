import type { OperationInit, VolumeChange, VolumeWork, VolumeWorkStatus } from '../../../model/types.js';
import type { View } from '../../../store/view.js';

export const changeActions = ['create', 'send', 'restore', 'install'] as const;
export type ChangeAction = (typeof changeActions)[number];

/** Work is named after the change or the copy that it is for. */
export const workIDOf = (owner: { ID: string }, action: string): string => `${owner.ID}.${action}`;

export function workOf(view: View, change: VolumeChange, action: ChangeAction): VolumeWork | undefined {
  return view.get('VolumeWork', workIDOf(change, action));
}

/** Undefined before the first report of the node that fills the copy, and once the change has ended. */
export function progressOf(view: View, change: VolumeChange): VolumeWorkStatus | undefined {
  if (change.Restore?.InPlace) return workOf(view, change, 'install')?.Status ?? undefined;
  return workOf(view, change, change.Kind === 'restore' ? 'restore' : 'send')?.Status ?? undefined;
}

/** Whatever its node has reported meanwhile. */
export const removeWork = ({ ID }: VolumeWork): OperationInit => ({ Action: 'remove', Kind: 'VolumeWork', ID });
