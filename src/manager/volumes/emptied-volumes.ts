import { factsOf, hasReason } from '../../model/reasons/reasons.js';
import { isDesiredUp } from '../../model/task/task-states.js';
import type { OperationInit, Service, Task, Volume } from '../../model/types.js';
import { historyOf } from '../../model/volume/generations.js';
import { nameOfVolume } from '../../model/volume/storage.js';
import type { View } from '../../store/view.js';
import { updateIfUnchanged } from '../replicated-store/optimistic-updates.js';
import { specsByPath } from './host-directories.js';
import { backupsOfVolume, copiesOfVolume, waitsOnLoss } from './lost-data.js';

// No report shows that the disk of a host directory is not mounted, or that a volume was created under the name of a lost one. So the node looks
// into these before it starts a task, and the task waits while one is empty.

const isChecked = ({ HasReappeared, Description }: Volume) => Boolean(HasReappeared || Description?.Alias?.Directory);

export function mustHaveData(view: View, volume: Volume | undefined): volume is Volume {
  if (!volume || volume.IsGivenUp || !isChecked(volume) || !waitsOnLoss(view)) return false;
  // A path that only backups include may be an inbox, which is often empty.
  const directory = volume.Description?.Alias?.Directory;
  if (directory && !specsByPath(view).managing.has(directory)) return false;
  return dataSeenAt_ms(view, volume) >= Date.parse(historyOf(volume));
}

/** The time of the latest backup or copy that is known to have data of the volume; 0 if there is none. */
function dataSeenAt_ms(view: View, volume: Volume): number {
  const name = nameOfVolume(volume);
  const saved = backupsOfVolume(view, volume.NodeID, name)
    .filter(({ LastGood, Volumes }) => LastGood?.Sizes[name] ?? (Volumes.length === 1 && LastGood?.Size))
    .map(({ LastGood }) => LastGood!.StartedAt);
  const copied = copiesOfVolume(view, volume.NodeID, name)
    .filter(({ Volumes, Size }) => Volumes.length === 1 && Size > 0)
    .map(({ StateAt }) => StateAt);
  return Math.max(0, ...[...saved, ...copied].map((time) => Date.parse(time) || 0));
}

/** The volumes for whose data the task waits on its node. */
function emptiedVolumesOf(view: View, task: Task): Volume[] {
  const names =
    task.VolumesWithData && isDesiredUp(task) ? factsOf(task.Status, 'volume-empty')?.volumes.split(',') : undefined;
  return names?.flatMap((name) => view.volumeOn(task.NodeID, name) ?? []) ?? [];
}

export function isEmptied(view: View, volume: Volume): boolean {
  if (!isChecked(volume)) return false;
  return [...view.tasksOfNode(volume.NodeID)].some((task) => emptiedVolumesOf(view, task).includes(volume));
}

/** For `--start-empty`: the emptied volumes of the service begin a new history, and all tasks that wait for them start. So do its tasks whose check fails. */
export function acceptEmptiedVolumes(view: View, service: Service, now_ms: number): OperationInit[] {
  const volumes = new Set([...view.tasksOfService(service.ID)].flatMap((task) => emptiedVolumesOf(view, task)));
  const waiting = [...view.list('Task')].filter((task) => emptiedVolumesOf(view, task).some((one) => volumes.has(one)));
  const unchecked = [...view.tasksOfService(service.ID)].filter(
    (task) => task.VolumesWithData && isDesiredUp(task) && hasReason(task.Status, 'volume-unchecked'),
  );
  const accept = (volume: Volume) => {
    // This manager's clock may be behind.
    const HistoryStartedAt = new Date(Math.max(now_ms, dataSeenAt_ms(view, volume) + 1)).toISOString();
    return updateIfUnchanged('Volume', { ...volume, HistoryStartedAt, Generation: view.index });
  };
  return [
    ...[...volumes].map(accept),
    ...[...waiting, ...unchecked].map((task) => updateIfUnchanged('Task', { ...task, VolumesWithData: undefined })),
  ];
}
