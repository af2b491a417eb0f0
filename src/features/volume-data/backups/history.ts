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

/** A snapshot of 0.3.0 names no history. It belongs to one that had begun by its time. */
export function isInHistory({ Histories, Time }: BackupSnapshot, volume: string, history: string | undefined): boolean {
  if (history === undefined) return true;
  return Histories[volume] === undefined ? Date.parse(Time) >= Date.parse(history) : Histories[volume] === history;
}

/** Whether retention counts `earlier` together with `snapshot`. */
export const sharesHistory = (earlier: BackupSnapshot, snapshot: BackupSnapshot): boolean =>
  earlier.Series === snapshot.Series &&
  snapshot.Volumes.every((name) => isInHistory(earlier, name, snapshot.Histories[name]));
