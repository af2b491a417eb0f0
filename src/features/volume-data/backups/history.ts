// The history of a volume is named by the time at which its data began. A new volume begins one; moves, promotions and restores continue one.

import type { BackupSnapshot, Volume } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import { isDisposable } from '../mounts/writable-mounts.js';

export const historyOf = ({ HistoryStartedAt, CreatedAt }: Volume): string => HistoryStartedAt || CreatedAt;

/** By name. Anonymous volumes have none where each new task gets new ones. */
export function historiesOf(view: View, nodeID: string, names: readonly string[]): Record<string, string> {
  const volumes = names.flatMap((name) => view.volumeOn(nodeID, name) ?? []);
  const named = volumes.filter(
    ({ Description }) => Description?.Anonymous === null && !isDisposable(view, Description.Name),
  );
  return Object.fromEntries(named.map((volume) => [volume.Description!.Name, historyOf(volume)]));
}

/** Those that volumes continue when the snapshot is restored. */
export const historiesOfSnapshot = ({ Volumes, Histories, Time }: BackupSnapshot): Record<string, string> =>
  Object.fromEntries(Volumes.map((name) => [name, Histories[name] ?? Time]));
