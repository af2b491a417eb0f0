import { managedDirectoriesOf } from '../../manager/volumes/host-directories.js';
import { hasOtherMountAt } from '../../manager/volumes/implicit-mounts.js';
import { hasNamedSuccessor } from '../../manager/volumes/named-successors.js';
import { localVolumesOf } from '../../model/service/local-volumes.js';
import type { Service } from '../../model/types.js';
import { parseAnonymousName } from '../../model/volume/aliases.js';
import { isPathWithin, labelledDirectoriesOf, volumeDirectoriesLabel } from '../../model/volume/directories.js';
import { hostMountsOf } from '../../model/volume/host-mounts.js';
import type { View } from '../../store/view.js';
import { backupLabels, manual } from '../volume-data/backups/labels.js';
import { backupLabelsOf } from '../volume-data/backups/settings.js';
import { volumeDataLabels } from '../volume-data/labels.js';
import { hasBackupsOrCopies } from '../volume-data/mounts/track-mounts.js';
import { copiesAskedBy } from '../volume-data/standby/settings.js';
import type { DataChange, DataLoss } from './data-change.js';

const { times, repository, command } = backupLabels;
const { copies } = volumeDataLabels;

type Ended = Pick<DataLoss, 'remedy'> & { what: string };

/** The backups and copies that an update, a rollback or the cluster's settings end. */
export const protectionLosses = (change: DataChange, old: Service, next: Service): DataLoss[] =>
  [...endedSettings(change, old, next), ...droppedData(change, old, next)].map((one) => disabling(old, one));

export function protectionOfRemoved({ before }: DataChange, service: Service): DataLoss[] {
  const [name, [backup]] = [service.Spec?.Name, backupsOf(before, service)];
  return [
    ...(backup ? [`the backups of ${name} to ${backup.Location}; its snapshots stay`] : []),
    ...(copiesAskedBy(service) > 0 ? [`the standby copies of ${name}`] : []),
  ].map((what) => disabling(service, { what }));
}

const disabling = ({ Spec }: Service, { what, ...rest }: Ended): DataLoss => ({
  services: [Spec!.Name],
  message: `this change disables ${what}`,
  ...rest,
});

const backupsOf = (view: View, { Spec }: Service) =>
  [...view.list('VolumeBackup')].filter(({ ServiceName, Location }) => ServiceName === Spec?.Name && Location);

function endedSettings({ before, after }: DataChange, old: Service, next: Service): Ended[] {
  const [had, has] = [backupLabelsOf(before, old.Spec), backupLabelsOf(after, next.Spec)];
  const name = next.Spec!.Name;
  const ended: Ended[] = [];
  if (had && repository.read(had) !== repository.read(has)) {
    const instead = has ? `; they go to ${repository.read(has)} instead` : '';
    const what = `the backups of ${name} to ${repository.read(had)} (label ${times})${instead}`;
    const remedy = "leave the cluster's backups on, or give the service its own --volume-backup first";
    const isByCluster = old === next && !has && backupsOf(before, old).length > 0;
    ended.push({
      what,
      ...(isByCluster && { remedy }),
    });
  }
  if (had && times.read(had) !== manual && times.read(has) === manual)
    ended.push({ what: `the scheduled backups of ${name} (label ${times})` });
  if (has && command.read(had) && !command.read(has)) ended.push({ what: `the dumps of ${name} (label ${command})` });
  if (copiesAskedBy(old) > 0 && copiesAskedBy(next) === 0)
    ended.push({ what: `the standby copies of ${name} (label ${copies})` });
  return ended;
}

function droppedData({ before, after }: DataChange, old: Service, next: Service): Ended[] {
  if (old === next || !hasBackupsOrCopies(before, old)) return [];
  const { Name, TaskTemplate, Mode } = next.Spec!;
  const ending = (data: string) => ({ what: `all backups and copies of ${data} for ${Name}` });
  const [volumes, directories] = [volumesOf(after, next), managedDirectoriesOf(after, next.Spec)];
  const ofDirectory = (path: string): Ended => {
    const isLabelled = labelledDirectoriesOf(old.Spec?.Labels).includes(path);
    const isInUse = hasBackupsOrCopies(after, next) && hostMountsOf(TaskTemplate).some((mount) => mount.path === path);
    if (isLabelled) return ending(`${path} (label ${volumeDirectoriesLabel})`);
    const remedy = `deploy the project with shoal stack deploy, or list ${path} in the label ${volumeDirectoriesLabel}`;
    return {
      ...ending(path),
      ...(isInUse && { remedy }),
    };
  };
  // Without replicas, all of their volumes are backed up.
  const replicas = Mode?.Replicated?.Replicas || Number.POSITIVE_INFINITY;
  const isScaledDown =
    replicas < (old.Spec?.Mode?.Replicated?.Replicas ?? 0) &&
    new Set(backupsOf(before, old).map(({ Slot }) => Slot)).size > replicas;
  return [
    ...volumesOf(before, old)
      .filter((one) => !volumes.includes(one))
      .map(ending),
    ...managedDirectoriesOf(before, old.Spec)
      .filter((path) => !directories.some((one) => isPathWithin(path, one)))
      .map(ofDirectory),
    ...(isScaledDown
      ? [{ what: `the backups of the removed replicas of ${Name}; their volumes and snapshots stay` }]
      : []),
  ];
}

function volumesOf(view: View, { Spec }: Service): string[] {
  const anonymous = [...view.list('VolumeLocation')].flatMap((location) => {
    const target = location.ServiceName === Spec?.Name && parseAnonymousName(location.Volume)?.target;
    const isKept =
      target && (!hasOtherMountAt(Spec.TaskTemplate, target) || hasNamedSuccessor(view, Spec.TaskTemplate, location));
    return isKept ? `the anonymous volume at ${target}` : [];
  });
  return [...localVolumesOf(Spec?.TaskTemplate ?? null), ...new Set(anonymous)];
}
