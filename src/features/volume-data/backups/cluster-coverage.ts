// The data that backups lack although its owner has not excluded it. While there is some, they do not count as a success.

import { serviceProblem } from '../../../manager/status/judgement.js';
import { kindsOf } from '../../../manager/volumes/host-directories.js';
import { tracksData } from '../../../manager/volumes/implicit-mounts.js';
import { backupsOfVolume } from '../../../manager/volumes/lost-data.js';
import { futureTask } from '../../../manager/volumes/service-data.js';
import { isRehearsal } from '../../../model/recovery.js';
import { stackOf } from '../../../model/service/stack-label.js';
import { quoteShellWord } from '../../../model/shell-words.js';
import type { Problem } from '../../../model/status/report.js';
import { isDesiredUp } from '../../../model/task/task-states.js';
import type { Service, ServiceSpec, Task } from '../../../model/types.js';
import { formatBytes } from '../../../model/units.js';
import { directoryVolumeName } from '../../../model/volume/aliases.js';
import { cleanPath, volumeDirectoriesLabel } from '../../../model/volume/directories.js';
import { type HostMount, hostMountsOf, isUnpinned } from '../../../model/volume/host-mounts.js';
import { requestedDriverOf, storageOf } from '../../../model/volume/storage.js';
import type { View } from '../../../store/view.js';
import { unasked_bytes_max } from '../machine/volume-paths.js';
import { heirOfVolume } from '../mounts/inherit-volumes.js';
import {
  databasesWithoutJournal,
  leftOutMounts,
  leftOutWarning,
  savedDirectoryNames,
  undumpedMounts,
} from '../mounts/left-out.js';
import { contentsOfVolume, latestTasksOf, type WritableMount, writableMountsOf } from '../mounts/writable-mounts.js';
import { clusterBackupLabels } from './cluster-labels.js';
import { isExcludedMount, unaskedPathsOf, uncopiableFilesOf, unlistedDirectoriesOf } from './host-paths.js';
import { backupLabels, inherited, optedOut } from './labels.js';
import { backupLabelsOf, canBeCovered } from './settings.js';

interface Gap {
  /** Of the mount. */
  target: string;
  text: string;
}

const hasClusterBackups = (view: View) => clusterBackupLabels.times.read(view.cluster()?.Spec?.Labels) !== undefined;

export const gapTextsOf = (view: View, services: Iterable<Service>): string[] =>
  [...services].flatMap((service) => gapsOf(view, service).map(({ text }) => text));

function gapsOf(view: View, service: Service): Gap[] {
  const spec = service.Spec!;
  if (backupLabels.times.read(spec.Labels) === optedOut || !(backupLabelsOf(view, spec) || hasClusterBackups(view)))
    return [];
  const lacking = (target: string, why: string) => ({
    target,
    text: `the backup leaves out ${target} of ${spec.Name}: ${why}`,
  });
  const running = [...latestTasksOf(view, service).values()].filter(isDesiredUp);
  const tasks = (running.length > 0 ? running : [futureTask(spec, 1)]).map((task) => ({
    ...task,
    Spec: spec.TaskTemplate,
  }));
  const ofTask = (task: Task): Gap[] => {
    if (backupLabels.command.read(backupLabelsOf(view, spec)))
      return undumpedMounts(view, spec, task).map(({ target }) =>
        lacking(target, 'it has only the output of the backup command'),
      );
    const unsaved = leftOutMounts(view, task, savedDirectoryNames(view, spec));
    const foreign = writableMountsOf(view, task).filter((mount) => isOfOtherStack(view, service, task, mount));
    return [
      ...unsaved
        .filter((mount) => isLostWithNode(view, service, task, mount))
        .map((mount) => ({ target: mount.target, text: leftOutWarning('the backup', spec, mount) })),
      ...foreign.map(({ target }) => lacking(target, 'it belongs to another stack')),
    ];
  };
  const gaps = [
    ...tasks.flatMap(ofTask),
    ...uncopiableFilesOf(view, spec).map(({ target, path }) =>
      lacking(target, `${path} cannot be copied by this path`),
    ),
    ...oversizedMounts(view, spec).map(({ target, path }) =>
      lacking(target, `${path} has more than ${formatBytes(unasked_bytes_max)}, which is too much to include unasked`),
    ),
  ];
  return [...new Map(gaps.map((gap) => [gap.target, gap])).values()].filter(
    ({ target }) => !isExcludedMount(spec, target),
  );
}

/** For a mount that is in no saved directory. What a file server or a plugin keeps is still there after a restore. */
function isLostWithNode(view: View, service: Service, task: Task, { kind, source, target }: WritableMount): boolean {
  const spec = service.Spec!;
  if (kind === 'named') return !canBeCovered(spec);
  if (kind === 'anonymous') return !tracksData(service) && contentsOfVolume(view, task, source) === 'data';
  const mount = spec.TaskTemplate!.ContainerSpec!.Mounts.find(({ Target }) => cleanPath(Target) === target);
  if (kind === 'driver') {
    const driver = view.volumeOn(task.NodeID, source)?.Description ?? (mount && requestedDriverOf(mount));
    return !driver || storageOf(driver) !== 'shared';
  }
  const hostMount = hostMountsOf(spec.TaskTemplate).find((one) => one.target === target);
  return hostMount ? !isUnpinned(spec, hostMount) && !kindsOf(view, source).has('shared') : mount?.Type !== 'bind';
}

/** The repository of a stack gets no volume of another one, which may have no backups itself. */
function isOfOtherStack(view: View, service: Service, { NodeID }: Task, { kind, source }: WritableMount): boolean {
  const [stack, name] = [stackOf(service), kind === 'directory' ? directoryVolumeName(source) : source];
  const volume = view.volumeOn(NodeID, name);
  if (stack === '' || kind === 'driver' || kind === 'anonymous' || !volume?.Owner) return false;
  if (volume.Owner.Stack === stack || heirOfVolume(view, volume) === stack) return false;
  return !backupsOfVolume(view, NodeID, name).some(({ Location }) => Location);
}

/** Those that the last backup has omitted, and that the owner has not asked for since. */
function oversizedMounts(view: View, spec: ServiceSpec): HostMount[] {
  const [unasked, direct] = [unaskedPathsOf(view, spec), backupLabels.direct.read(spec.Labels)];
  if (unasked.length === 0) return [];
  const omitted = [...view.list('VolumeBackup')].flatMap(({ Location, Last }) => (Location && Last?.Omitted) || []);
  return hostMountsOf(spec.TaskTemplate).filter(
    ({ path, target }) =>
      unasked.includes(path) && omitted.includes(directoryVolumeName(path)) && !direct?.includes(target),
  );
}

export function coverageProblems(view: View): Problem[] {
  if (isRehearsal(view.cluster())) return [];
  return [...view.list('Service')].flatMap((service) => {
    const spec = service.Spec!;
    const problem = (fields: Pick<Problem, 'Severity' | 'Details' | 'Remedy' | 'Command'>) =>
      serviceProblem('volume-backup-missing', service, {
        Message: `The backup of ${spec.Name} is incomplete`,
        ...fields,
      });
    if (!hasClusterBackups(view) && backupLabels.times.read(spec.Labels) === inherited)
      return serviceProblem('volume-backup-missing', service, {
        Severity: 'warning',
        Message: `${spec.Name} is not backed up`,
        Details: `It has the label ${backupLabels.times}=${inherited}, but the cluster has no backup setting`,
        Remedy: 'Configure cluster backups: see --backup in "shoal swarm update --help".',
      });
    const gaps = gapsOf(view, service);
    if (gaps.length > 0) {
      const [first, ...Alternatives] = gapAdvice(view, spec, gaps);
      return {
        ...problem({ Severity: 'error', Details: gaps.map(({ text }) => text).join('; '), ...first! }),
        Alternatives,
      };
    }
    const savesFiles = backupLabelsOf(view, spec) && !backupLabels.command.read(spec.Labels);
    const [database] = savesFiles ? databasesWithoutJournal(view, spec) : [];
    if (database === undefined) return [];
    return problem({
      Severity: 'warning',
      Details: `the backup has the SQLite database ${database}, but not its journal, which lies outside the mount. It may lack recent transactions, or be inconsistent if one was being written`,
      Remedy: `Keep the database in a mounted directory or volume. To accept the risk, list ${database} in the label ${backupLabels.covers}.`,
      Command: '',
    });
  });
}

/** The ways to close the gaps, the safe one first. */
function gapAdvice(view: View, spec: ServiceSpec, gaps: readonly Gap[]): { Remedy: string; Command: string }[] {
  const advise = (Remedy: string, { name }: { name: string }, paths: readonly string[]) => {
    const label = `${name}=${[...(spec.Labels[name]?.split(',') ?? []), ...paths].join()}`;
    return {
      Remedy: `${Remedy}, set this label; for a stack, in its file too:`,
      Command: `shoal service update --detach --label-add ${quoteShellWord(label)} ${spec.Name}`,
    };
  };
  const targets = gaps.map(({ target }) => target);
  if (backupLabels.command.read(spec.Labels))
    return [advise("If the command's output has this data, or it needs no backup", backupLabels.covers, targets)];
  const exclusion = advise('If this data needs no backup', backupLabels.exclude, targets);
  const [large] = oversizedMounts(view, spec);
  if (large === undefined) return [exclusion];
  const inclusion = unlistedDirectoriesOf(view, spec).includes(large.path)
    ? advise(`To include ${large.path}`, volumeDirectoriesLabel, [large.path])
    : advise(`To include ${large.path}, without a pause`, backupLabels.direct, [large.target]);
  return [inclusion, exclusion];
}
