import { updateIfUnchanged } from '../../manager/replicated-store/optimistic-updates.js';
import { managedDirectoriesOf } from '../../manager/volumes/host-directories.js';
import { hasOtherMountAt } from '../../manager/volumes/implicit-mounts.js';
import { trash_ms } from '../../model/trash.js';
import type { OperationInit, RecordedLoss, Service } from '../../model/types.js';
import { parseAnonymousName } from '../../model/volume/aliases.js';
import { suitsImage } from '../../model/volume/kept-volumes.js';
import { mountAt, mountsIn } from '../../model/volume/spec-mounts.js';
import type { View } from '../../store/view.js';
import { clusterBackupLabels } from '../volume-data/backups/cluster-labels.js';
import { backupLabelsOf, isCoveredImplicitly } from '../volume-data/backups/settings.js';
import { volumeAt } from '../volume-data/mounts/track-mounts.js';
import { type DataLoss, viewAfter } from './data-change.js';
import { sourceOfMount } from './mount-losses.js';

/** They are replicated with their service. */
const losses_max = 10;

/** The service's losses that are neither undone nor older than the copies of deleted data. */
export function openLosses(view: View, service: Service, now_ms: number): RecordedLoss[] {
  const isUndone = ({ At, Source, Target, Label }: RecordedLoss) => {
    if (Label === clusterBackupLabels.times.name)
      return !isCoveredImplicitly(service.Spec) || backupLabelsOf(view, service.Spec);
    if (Label && Source) return managedDirectoriesOf(view, service.Spec).includes(Source);
    if (Label) return Label in service.Spec!.Labels;
    if (Source)
      return mountsIn(service.Spec).some((one) => sourceOfMount(one) === Source) && mountAt(service.Spec, Target);
    // The anonymous volume from before the change is kept again, or another one was promoted or restored.
    return [...view.list('VolumeLocation')].some((location) => {
      const { serviceName, target } = parseAnonymousName(location.Volume) ?? {};
      const [volume, spec] = [volumeAt(view, location), service.Spec!.TaskTemplate];
      if (serviceName !== service.Spec!.Name || target !== Target || !volume || !location.Contents) return false;
      const isFormer = Date.parse(volume.CreatedAt) <= Date.parse(At) || volume.HistoryStartedAt !== '';
      return isFormer && !hasOtherMountAt(spec, Target) && suitsImage(location.Contents, spec);
    });
  };
  return (service.DataLosses?.Losses ?? []).filter(
    (loss) => now_ms - Date.parse(loss.At) < trash_ms && !isUndone(loss),
  );
}

/** The operations, with the losses stored in their services, and without those that the change undoes. */
export function withRecordedLosses(
  view: View,
  operations: readonly OperationInit[],
  losses: readonly DataLoss[],
  now_ms: number,
): OperationInit[] {
  const names = [
    ...losses.flatMap(({ services }) => services),
    ...operations.flatMap(({ Service }) => (Service?.DataLosses ? Service.Spec!.Name! : [])),
  ];
  const all = [...operations];
  if (names.length === 0) return all;
  const [after, At] = [viewAfter(view, operations), new Date(now_ms).toISOString()];
  for (const service of [...new Set(names)].flatMap((name) => after.byName('Service', name) ?? [])) {
    const added = losses
      .filter(({ services }) => services.includes(service.Spec!.Name))
      .map(({ message, subject }) => ({ At, Message: message, ...subject }));
    const earlier = openLosses(after, service, now_ms).filter(
      (one) => !added.some(({ Message }) => Message === one.Message),
    );
    const Losses = [...earlier, ...added].slice(0, losses_max);
    const Service = { ...service, DataLosses: Losses.length > 0 ? { Losses } : undefined };
    const at = all.findLastIndex((operation) => operation.Service?.ID === service.ID);
    if (at < 0) all.push(updateIfUnchanged('Service', Service));
    else all[at] = { ...all[at], Service };
  }
  return all;
}
