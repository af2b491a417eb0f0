import { isDeepStrictEqual } from 'node:util';
import { hasOtherMountAt } from '../../manager/volumes/implicit-mounts.js';
import { localVolumesOf } from '../../model/service/local-volumes.js';
import type { Service } from '../../model/types.js';
import { parseAnonymousName } from '../../model/volume/aliases.js';
import { labelledDirectoriesOf, volumeDirectoriesLabel } from '../../model/volume/directories.js';
import type { View } from '../../store/view.js';
import { backupLabels, manual } from './backups/labels.js';
import { backupLabelsOf } from './backups/settings.js';
import { volumeDataLabels } from './labels.js';
import { copiesAskedBy } from './standby/settings.js';

/** About the backups and copies that an update or rollback ends. An automatic rollback has no client to warn, so its update does. */
export function endedProtectionWarnings(after: Service, before: Service, view: View): string[] {
  const mayRollBack =
    after.PreviousSpec !== null &&
    after.Spec?.UpdateConfig?.FailureAction === 'rollback' &&
    !isDeepStrictEqual(after.Spec.TaskTemplate, before.Spec?.TaskTemplate);
  const atRisk = mayRollBack ? endedProtection(view, after, before) : [];
  return [
    ...endedProtection(view, before, after).map((what) => `this change disables ${what}`),
    ...atRisk.map((what) => `if this update fails, its automatic rollback disables ${what}`),
  ];
}

export function removalWarnings(service: Service, view: View): string[] {
  const name = service.Spec?.Name;
  const backup = [...view.list('VolumeBackup')].find(({ ServiceName, Location }) => ServiceName === name && Location);
  return [
    ...(backup ? [`this change disables the backups of ${name} to ${backup.Location}; its snapshots stay`] : []),
    ...(copiesAskedBy(service) > 0 ? [`this change disables the standby copies of ${name}`] : []),
  ];
}

function endedProtection(view: View, before: Service, after: Service): string[] {
  const { times, repository, command } = backupLabels;
  const [had, has] = [before, after].map(({ Spec }) => backupLabelsOf(view, Spec));
  const name = after.Spec?.Name;
  const ended: string[] = [];
  if (had && repository.read(had) !== repository.read(has)) {
    const instead = has ? `; they go to ${repository.read(has)} instead` : '';
    ended.push(`the backups of ${name} to ${repository.read(had)} (label ${times})${instead}`);
  }
  if (had && times.read(had) !== manual && times.read(has) === manual)
    ended.push(`the scheduled backups of ${name} (label ${times})`);
  if (has && command.read(had) && !command.read(has)) ended.push(`the dumps of ${name} (label ${command})`);
  if (copiesAskedBy(before) > 0 && copiesAskedBy(after) === 0)
    ended.push(`the standby copies of ${name} (label ${volumeDataLabels.copies})`);
  if (volumeDirectoriesLabel.read(before.Spec?.Labels) && !volumeDirectoriesLabel.read(after.Spec?.Labels))
    ended.push(`the placement of ${name} by its host directories: it may start on a node that lacks their data`);
  if (!had && copiesAskedBy(before) === 0) return ended;
  const dropped = dataOf(view, before).filter((one) => !dataOf(view, after).includes(one));
  return [...ended, ...dropped.map((one) => `all backups and copies of ${one} for ${name}`)];
}

function dataOf(view: View, { Spec }: Service): string[] {
  const directories = labelledDirectoriesOf(Spec?.Labels).map((path) => `${path} (label ${volumeDirectoriesLabel})`);
  const anonymous = [...view.list('VolumeLocation')]
    .flatMap(({ Volume, ServiceName }) => (ServiceName === Spec?.Name && parseAnonymousName(Volume)?.target) || [])
    .filter((target) => !hasOtherMountAt(Spec?.TaskTemplate, target))
    .map((target) => `the anonymous volume at ${target}`);
  return [...localVolumesOf(Spec?.TaskTemplate ?? null), ...directories, ...new Set(anonymous)];
}
