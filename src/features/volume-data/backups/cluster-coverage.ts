// What the cluster's backup setting and dump commands leave out.

import { serviceProblem } from '../../../manager/status/judgement.js';
import { canBeCopied } from '../../../manager/volumes/host-directories.js';
import { tracksData } from '../../../manager/volumes/implicit-mounts.js';
import { futureTask } from '../../../manager/volumes/service-data.js';
import { isGlobal } from '../../../model/service/service-mode.js';
import { quoteShellWord } from '../../../model/shell-words.js';
import type { Problem } from '../../../model/status/report.js';
import type { Service, ServiceSpec } from '../../../model/types.js';
import { labelledDirectoriesOf } from '../../../model/volume/directories.js';
import type { View } from '../../../store/view.js';
import { isDataFile } from '../mounts/host-files.js';
import {
  databasesWithoutJournal,
  dumpWarnings,
  leftOutOfSpec,
  leftOutOfTasks,
  leftOutWarning,
  leftOutWarnings,
  unmanagedMounts,
} from '../mounts/left-out.js';
import { latestTasksOf, writableMountsOf } from '../mounts/writable-mounts.js';
import { clusterBackupLabels } from './cluster-labels.js';
import { backupLabels, inherited, optedOut } from './labels.js';
import { backupLabelsOf, canBeCovered, isCoveredImplicitly } from './settings.js';

/** The writable mounts that no backup has, of services that have not opted out. */
export const leftOutOfClusterBackups = (view: View): string[] =>
  [...view.list('Service')].flatMap((service) => leftOutOfService(view, service));

function leftOutOfService(view: View, service: Service): string[] {
  const { Spec } = service;
  if (!Spec || backupLabels.times.read(Spec.Labels) === optedOut) return [];
  if (tracksData(service)) return [...leftOutOfSpec(view, 'the backup', Spec), ...leftOutOfTasks(view, service)];
  if (canBeCovered(Spec)) {
    const mounts = writableMountsOf(view, latestTasksOf(view, service).get(0) ?? futureTask(Spec, 0)).filter(
      ({ kind }) => kind !== 'named',
    );
    return [...mounts.map((mount) => leftOutWarning('the backup', Spec, mount)), ...leftOutOfTasks(view, service)];
  }
  return leftOutWarnings(view, 'the backup', [{ ServiceName: Spec.Name, Slot: isGlobal(Spec.Mode) ? 0 : 1 }], []);
}

/** For services that rely on the setting or on a dump, and have data that it leaves out. */
export function coverageProblems(view: View): Problem[] {
  const isSet = clusterBackupLabels.times.read(view.cluster()?.Spec?.Labels) !== undefined;
  const records = [...view.list('VolumeBackup')].filter(({ Location }) => Location);
  const covered = new Set(records.map(({ ServiceName }) => ServiceName));
  const hasVolumes = (name: string) => records.some((one) => one.ServiceName === name && one.Volumes.length > 0);
  return [...view.list('Service')].flatMap((service) => {
    const { Name = '', Labels } = service.Spec ?? {};
    const problem = (Details: string, Remedy: string, Command = '') =>
      serviceProblem('volume-backup-missing', service, {
        Severity: 'warning',
        Message: `${Name} is ${hasVolumes(Name) && backupLabelsOf(view, service.Spec) ? 'only partly' : 'not'} backed up`,
        Details,
        Remedy,
        Command,
      });
    if (!isSet && backupLabels.times.read(Labels) === inherited)
      return problem(
        `It has the label ${backupLabels.times}=${inherited}, but the cluster has no backup setting`,
        'Configure cluster backups: see --backup in "shoal swarm update --help".',
      );
    const hasDumps = covered.has(Name) && backupLabels.command.read(Labels);
    const [notDumped] = hasDumps ? dumpWarnings(view, service.Spec!) : [];
    if (notDumped)
      return problem(
        notDumped,
        `Include them in the command's output, or back up files instead. List the mount paths that the output covers, or that need no backup, in the label ${backupLabels.covers}.`,
      );
    const leftOut =
      isSet && (!covered.has(Name) || isCoveredImplicitly(service.Spec)) ? leftOutOfService(view, service) : [];
    const files = savesFiles(view, service) ? unmanagedMounts(view, service.Spec!).filter(({ isFile }) => isFile) : [];
    if (files[0] && files.length >= leftOut.length)
      return problem(
        files.map((file) => leftOutWarning('the backup', service.Spec!, file)).join('; '),
        `If a file needs no backup, list its mount path in the label ${backupLabels.covers}. Otherwise copy it while the application does not write, and put it into the new mount:`,
        `shoal cp ${quoteShellWord(`${Name}:${files[0].target}`)} ${Name}-data`,
      );
    const [database] = savesFiles(view, service) ? databasesWithoutJournal(view, service.Spec!) : [];
    if (database && leftOut.length === 0)
      return problem(
        `the backup has the SQLite database ${database}, but not its journal, which lies outside the mount. It may lack recent transactions, or be inconsistent if one was being written`,
        `Keep the database in a mounted directory or volume. To accept the risk, list ${database} in the label ${backupLabels.covers}.`,
      );
    if (leftOut.length === 0) return [];
    const label = `${backupLabels.times}=${covered.has(Name) ? inherited : optedOut}`;
    const how = tracksData(service)
      ? 'Directories can be included, single files cannot. For a stack, add the label to the stack file too. Then run "shoal swarm backup".'
      : canBeCovered(service.Spec!)
        ? 'Of a global service, only named volumes can be backed up.'
        : 'Backups need a replicated service without --volume-placement ignore.';
    return problem(
      leftOut.join('; '),
      `If this data needs no backup, give the service the label ${label}. ${how}`,
      tracksData(service) ? includeCommand(view, service.Spec!) : '',
    );
  });
}

/** Also with the service's own schedule: its other project paths are backed up without a label, so its owner expects the same of single files. */
function savesFiles(view: View, { Spec }: Service): boolean {
  const labels = backupLabelsOf(view, Spec);
  return labels !== undefined && !backupLabels.command.read(labels);
}

function includeCommand(view: View, spec: ServiceSpec): string {
  // Only the node knows whether a path is a single file; a name with an extension probably is.
  const paths = unmanagedMounts(view, spec)
    .map(({ source }) => source)
    .filter((path) => canBeCopied(view, path) && !isDataFile(view, path) && !/[^/]\.\w+$/.test(path));
  const directories = quoteShellWord([...labelledDirectoriesOf(spec.Labels), ...paths].join(','));
  return paths.length === 0 ? '' : `shoal service update --volume-directories ${directories} ${spec.Name}`;
}
