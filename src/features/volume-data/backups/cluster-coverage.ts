// What the cluster's backup setting leaves out.
import { serviceProblem } from '../../../manager/status/judgement.js';
import { volumePlacementOf } from '../../../model/service/local-volumes.js';
import { isGlobal } from '../../../model/service/service-mode.js';
import type { Problem } from '../../../model/status/report.js';
import type { Service } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import { leftOutOfSpec, leftOutWarnings } from '../mounts/left-out.js';
import { clusterBackupLabels } from './cluster-labels.js';
import { backupLabels, inherited, optedOut } from './labels.js';

/** The writable mounts that no backup has, of services that have not opted out. */
export const leftOutOfClusterBackups = (view: View): string[] =>
  [...view.list('Service')].flatMap((service) => leftOutOfService(view, service));

function leftOutOfService(view: View, { Spec }: Service): string[] {
  if (!Spec || backupLabels.times.read(Spec.Labels) === optedOut) return [];
  if (!isGlobal(Spec.Mode) && volumePlacementOf(Spec.Labels) !== 'ignore')
    return leftOutOfSpec(view, 'the backup', Spec);
  return leftOutWarnings(view, 'the backup', [{ ServiceName: Spec.Name, Slot: isGlobal(Spec.Mode) ? 0 : 1 }], []);
}

/** For services that rely on the setting, and have no backups at all. */
export function coverageProblems(view: View): Problem[] {
  const isSet = clusterBackupLabels.times.read(view.cluster()?.Spec?.Labels) !== undefined;
  const covered = new Set([...view.list('VolumeBackup')].map(({ Location, ServiceName }) => Location && ServiceName));
  return [...view.list('Service')].flatMap((service) => {
    const { Name = '', Labels } = service.Spec ?? {};
    const problem = (Details: string, Remedy: string) =>
      serviceProblem('volume-backup-missing', service, {
        Severity: 'warning',
        Message: `${Name} is not backed up`,
        Details,
        Remedy,
      });
    if (!isSet && backupLabels.times.read(Labels) === inherited)
      return problem(
        `It has the label ${backupLabels.times}=${inherited}, but the cluster has no backup setting`,
        'Set one: see --backup in "shoal swarm update --help".',
      );
    const leftOut = isSet && !covered.has(Name) ? leftOutOfService(view, service) : [];
    if (leftOut.length === 0) return [];
    return problem(leftOut.join('; '), `If it needs no backup, give it the label ${backupLabels.times}=${optedOut}.`);
  });
}
