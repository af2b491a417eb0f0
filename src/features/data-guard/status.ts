import { type FeatureStatus, serviceProblem } from '../../manager/status/judgement.js';
import { hasOtherMountAt } from '../../manager/volumes/implicit-mounts.js';
import { isPromotable } from '../../manager/volumes/standby.js';
import { quoteShellWord } from '../../model/shell-words.js';
import type { RecordedLoss, Service } from '../../model/types.js';
import { parseAnonymousName } from '../../model/volume/aliases.js';
import { acceptLossFlagName } from '../../model/volume/data-loss.js';
import { mountAt } from '../../model/volume/spec-mounts.js';
import type { View } from '../../store/view.js';
import { clusterBackupLabels } from '../volume-data/backups/cluster-labels.js';
import { endedBackups } from '../volume-data/backups/ended-backups.js';
import { backupLabels } from '../volume-data/backups/labels.js';
import { lateWriteProblems } from './late-writes.js';
import { sourceOfMount } from './mount-losses.js';
import type {} from './problem-codes.js';
import { openLosses } from './recorded-losses.js';

export const dataGuardStatus: FeatureStatus = {
  problems: (view, now_ms) => [...recordedProblems(view, now_ms), ...lateWriteProblems(view)],
};

const recordedProblems = (view: View, now_ms: number) =>
  [...view.list('Service')].flatMap((service) => {
    if (!service.DataLosses) return [];
    const { Name } = service.Spec!;
    // That problem also covers automatic rollbacks.
    const hasEnded = endedBackups(view, now_ms).some(({ ServiceName }) => ServiceName === Name);
    const backupSettings = [backupLabels.times.name, clusterBackupLabels.times.name];
    const losses = openLosses(view, service, now_ms).filter(
      ({ Label }) => !(hasEnded && backupSettings.includes(Label)),
    );
    if (losses.length === 0) return [];
    const isOfLabels = losses.every(({ Label }) => Label);
    const problem = serviceProblem('data-loss', service, {
      Severity: 'warning',
      Message: isOfLabels
        ? `A change has disabled backups or copies of ${Name}`
        : `A change has left data of ${Name} behind`,
      Details: losses.map(({ Message }) => Message).join('; '),
      ...repairOf(view, service, losses.find(({ Label }) => !Label) ?? losses[0]!),
    });
    const dismissal = {
      Remedy: 'If that was intended:',
      Command: `shoal service update --${acceptLossFlagName} ${Name}`,
    };
    return { ...problem, Alternatives: [dismissal] };
  });

const where = 'also in the stack file or tool that deploys the service';

interface Repair {
  Remedy: string;
  Command?: string;
}

/** A mount at a mistyped target is removed too, or the corrected file would count as the next loss. */
function repairOfMount(service: Service, { Source, Target }: RecordedLoss): Repair {
  const present = mountAt(service.Spec, Target);
  const moved = service
    .DataLosses!.Losses.filter((one) => one.Source === Source && one.Target === Target)
    .map(({ NewTarget }) => mountAt(service.Spec, NewTarget))
    .find((one) => one && sourceOfMount(one) === Source);
  const subpath = moved?.VolumeOptions?.Subpath;
  const mount = [
    `type=${Source.startsWith('/') ? 'bind' : 'volume'},source=${Source},target=${Target}`,
    ...(subpath ? [`volume-subpath=${subpath}`] : []),
    ...(present?.ReadOnly ? ['readonly'] : []),
  ];
  const removal = moved ? `--mount-rm ${quoteShellWord(moved.Target)} ` : '';
  const rescue = present
    ? ''
    : `New files in ${Target} are deleted with their container or hidden by the mount, so first save them with "shoal cp". `;
  return {
    Remedy: `${rescue}${moved ? `Only if the program uses ${Target}, mount` : 'Mount'} ${Source} again, ${where}:`,
    Command: `shoal service update ${removal}--mount-add ${quoteShellWord(mount.join(','))} ${service.Spec!.Name}`,
  };
}

function repairOf(view: View, service: Service, loss: RecordedLoss): Repair {
  const { Name, TaskTemplate } = service.Spec!;
  const { At, Source, Target, Label } = loss;
  if (Label) return { Remedy: `Set the label ${Label} and its settings again, ${where}.` };
  if (Source) return repairOfMount(service, loss);
  const copy = [...view.list('VolumeCopy')].find(
    (one) =>
      one.Retired?.ServiceName === Name &&
      isPromotable(one) &&
      Date.parse(one.StateAt) >= Date.parse(At) &&
      parseAnonymousName(one.Volumes[0]!.Name)?.target === Target,
  );
  if (copy) {
    const Remedy = `To get the former files back, promote their copy, and then restart the service without another mount at ${Target}:`;
    return { Remedy, Command: `shoal volume promote --copy ${copy.ID} ${copy.Volumes[0]!.Name}` };
  }
  if (hasOtherMountAt(TaskTemplate, Target))
    return {
      Remedy: `Roll back, which leaves behind what was written to ${Target} since:`,
      Command: `shoal service rollback --${acceptLossFlagName} ${Name}`,
    };
  return { Remedy: 'Restore the data from a backup, or look for an old copy:', Command: 'shoal volume ls' };
}
