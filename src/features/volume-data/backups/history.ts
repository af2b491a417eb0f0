// The history of a volume is named by the time at which its data began. A new volume begins one; moves, promotions and restores continue one.

import { updateIfUnchanged } from '../../../manager/replicated-store/optimistic-updates.js';
import type { BackupSnapshot, OperationInit, VolumeChange } from '../../../model/types.js';
import { historyOf } from '../../../model/volume/generations.js';
import type { View } from '../../../store/view.js';

/** By name. An anonymous volume that is not kept has none. */
export function historiesOf(view: View, nodeID: string, names: readonly string[]): Record<string, string> {
  const volumes = names.flatMap((name) => view.volumeOn(nodeID, name) ?? []);
  const named = volumes.filter(({ Description }) => Description?.Anonymous === null);
  return Object.fromEntries(named.map((volume) => [volume.Description!.Name, historyOf(volume)]));
}

/** After a restore or promotion, a suspect backup says nothing about the volumes any more. */
export function resetSuspicions(view: View, { FromNodeID, Volumes, Restore }: VolumeChange): OperationInit[] {
  const fields = { Suspect: null, RestoredSnapshotID: Restore?.SnapshotID ?? '' };
  return [...view.list('VolumeBackup')]
    .filter((record) => record.NodeID === FromNodeID && Volumes.some(({ Name }) => record.Volumes.includes(Name)))
    .map((record) => updateIfUnchanged('VolumeBackup', { ...record, ...fields }));
}

/** Those that volumes continue when the snapshot is restored. */
export const historiesOfSnapshot = ({ Volumes, Histories, Time }: BackupSnapshot): Record<string, string> =>
  Object.fromEntries(Volumes.map((name) => [name, Histories[name] ?? Time]));
