// What keeps backups from being a success although their snapshots are good: data that they lack or have from different moments, and a repository on the data's disk.

import { newProblem, serviceProblem } from '../../../manager/status/judgement.js';
import { kindsOf, specsByPath } from '../../../manager/volumes/host-directories.js';
import { tracksData } from '../../../manager/volumes/implicit-mounts.js';
import { backupsOfVolume } from '../../../manager/volumes/lost-data.js';
import { hasRun } from '../../../manager/volumes/replica-data.js';
import { contentsOfVolume, futureTask } from '../../../manager/volumes/service-data.js';
import { nodeNameByID } from '../../../model/node/node-names.js';
import { isRehearsal } from '../../../model/recovery.js';
import { stackOf } from '../../../model/service/stack-label.js';
import { quoteShellWord } from '../../../model/shell-words.js';
import type { Problem } from '../../../model/status/report.js';
import { isDesiredUp } from '../../../model/task/task-states.js';
import type { BackupRun, Service, Task, VolumeBackup } from '../../../model/types.js';
import { directoryVolumeName } from '../../../model/volume/aliases.js';
import { isPathWithin, labelledDirectoriesOf, volumeDirectoriesLabel } from '../../../model/volume/directories.js';
import { hostMountsOf } from '../../../model/volume/host-mounts.js';
import type { View } from '../../../store/view.js';
import { directoryNamed, savedPathsOf } from '../mounts/aliased-volumes.js';
import { isDataFile } from '../mounts/host-files.js';
import { heirOfVolume } from '../mounts/inherit-volumes.js';
import { databasesWithoutJournal, describeLeftOut, undumpedMounts } from '../mounts/left-out.js';
import { type WritableMount, writableMountsOf } from '../mounts/writable-mounts.js';
import { clusterBackupLabels } from './cluster-labels.js';
import {
  apartText,
  awaitsUpgrade,
  isExcludedMount,
  neededMountsOf,
  ofSystem,
  pathsSavedApart,
  whyNotIncluded,
} from './host-paths.js';
import { backupLabels, inherited, optedOut } from './labels.js';
import { backupLabelsOf, canBeCovered } from './settings.js';

const hasClusterBackups = (view: View) => clusterBackupLabels.times.read(view.cluster()?.Spec?.Labels) !== undefined;

export function defectsOf(view: View, services: readonly Service[], records: readonly VolumeBackup[]): string[] {
  const gaps = services.flatMap((service) => [...gapsOf(view, service).values()]);
  const mismatches = services.flatMap((service) => inconsistencyOf(view, service) ?? []);
  const runs = records.flatMap(({ Last }) => (Last?.IsOnOwnDisk ? Last : []));
  return [
    ...gaps.map((gap) => `Incomplete: ${gap}. To include or exclude it, see "shoal status".`),
    ...mismatches.map(({ Message, Details }) => `${Message}: ${Details}. See "shoal status".`),
    ...new Set(runs.map((run) => `${ownDiskText(view, run)}. ${ownDiskRemedy}`)),
  ];
}

const ownDiskText = (view: View, { Repository, NodeID }: BackupRun) =>
  `The backup repository ${Repository?.Location} is on the same disk of ${nodeNameByID(view, NodeID)} as the data, and would be lost with it`;
const ownDiskRemedy = 'Back up to S3, SFTP or another disk: see --backup-repository in "shoal swarm update --help".';

export function ownDiskProblems(view: View): Problem[] {
  const records = [...view.list('VolumeBackup')].filter(
    ({ Location, LastGood }) => LastGood?.IsOnOwnDisk && LastGood.Repository?.Location === Location,
  );
  const runs = new Map(records.map(({ Location, LastGood }) => [`${LastGood!.NodeID}:${Location}`, LastGood!]));
  return Array.from(runs, ([id, run]) =>
    newProblem('backup-on-same-disk', id, {
      Severity: 'error',
      Message: ownDiskText(view, run),
      Remedy: ownDiskRemedy,
    }),
  );
}

/** The sentences, by the target of their mount. */
function gapsOf(view: View, service: Service): Map<string, string> {
  const [spec, gaps] = [service.Spec!, new Map<string, string>()];
  const labels = backupLabelsOf(view, spec);
  if (backupLabels.times.read(spec.Labels) === optedOut || !(labels || hasClusterBackups(view))) return gaps;
  const add = (target: string, why: string | undefined) =>
    why &&
    !isExcludedMount(spec, target) &&
    gaps.set(target, `the backup leaves out ${target} of ${spec.Name}: ${why}`);
  const running = [...view.tasksOfService(service.ID)].filter(
    (task) => hasRun(task) && isDesiredUp(task) && !task.OneOff,
  );
  for (const one of running.length > 0 ? running : [futureTask(spec, 1)]) {
    const task = { ...one, Spec: spec.TaskTemplate };
    const isDump = backupLabels.command.read(labels) !== undefined;
    for (const mount of isDump ? undumpedMounts(view, spec, task) : writableMountsOf(view, task))
      add(
        mount.target,
        isDump ? 'it has only the output of the backup command' : whyUnsaved(view, service, task, mount),
      );
  }
  for (const mount of labels ? neededMountsOf(view, spec) : []) {
    const why = kindsOf(view, mount.path).has('shared') ? undefined : whyNotIncluded(view, spec, mount);
    add(mount.target, why && `${mount.path} ${why}`);
  }
  return gaps;
}

/** What a file server or a plugin keeps is still there after a restore. */
function whyUnsaved(view: View, service: Service, task: Task, mount: WritableMount): string | undefined {
  const [spec, stack, { kind, source, target }] = [service.Spec!, stackOf(service), mount];
  if (mount.isShared || mount.isDisposable) return undefined;
  const isUntracked = kind === 'anonymous' && !tracksData(service);
  if (isUntracked && contentsOfVolume(view, task, source) !== 'data') return undefined;
  const name = kind === 'directory' ? directoryVolumeName(source) : source;
  const isInSpec = kind !== 'directory' || hostMountsOf(task.Spec).some((one) => one.target === target);
  if (isUntracked || kind === 'driver' || !canBeCovered(spec) || !(isInSpec || directoryNamed(view, name)))
    return describeLeftOut(spec, mount);
  const hasBackups = (one: string) => backupsOfVolume(view, task.NodeID, one).some(({ Location }) => Location);
  // A directory that only another service manages is saved only where that service has it.
  const isAround = (path: string) => kind === 'directory' && isPathWithin(source, path);
  const foreign = savedPathsOf(view, spec).some(isAround)
    ? []
    : [...specsByPath(view).managing.keys()].filter(isAround);
  if (task.NodeID && foreign.length > 0 && !foreign.map(directoryVolumeName).some(hasBackups))
    return `${source} belongs to another service, which does not back it up on ${nodeNameByID(view, task.NodeID)}`;
  // The repository of a stack gets no volume of another one, which may have no backups itself.
  const volume = view.volumeOn(task.NodeID, name);
  if (stack === '' || !volume?.Owner || [volume.Owner.Stack, heirOfVolume(view, volume)].includes(stack))
    return undefined;
  return hasBackups(name) ? undefined : 'it belongs to another stack';
}

/** The command that lists the paths as directories of the service; '' if the service cannot have them. */
function listCommand(view: View, service: Service, paths: readonly string[]): string {
  const spec = service.Spec!;
  const all = [...labelledDirectoriesOf(spec.Labels), ...paths];
  const isListable = (path: string) =>
    !isDataFile(view, path) && hostMountsOf(spec.TaskTemplate).some((one) => one.path === path && one.isWritable);
  if (paths.length === 0 || !tracksData(service) || !paths.every(isListable)) return '';
  return `shoal service update --detach --${volumeDirectoriesLabel.flag} ${quoteShellWord(all.join())} ${spec.Name}`;
}

/** The command excludes data only if no command includes it. */
function adviceForGaps(view: View, service: Service, targets: readonly string[]) {
  const spec = service.Spec!;
  const leftOutAs = (why: string) =>
    neededMountsOf(view, spec).filter((one) => targets.includes(one.target) && whyNotIncluded(view, spec, one) === why);
  const lasting = targets.filter((target) => !leftOutAs(awaitsUpgrade).some((one) => one.target === target));
  if (lasting.length === 0) return { Remedy: 'Upgrade all managers: see "shoal upgrade --help".' };
  const hasCommand = backupLabels.command.read(spec.Labels) !== undefined;
  const { name } = hasCommand ? backupLabels.covers : backupLabels.exclude;
  // Moves take a listed directory along, which would harm the host in the case of /etc or /var.
  const listable = leftOutAs(ofSystem).filter(({ path }) => /^\/(?:home|mnt|opt|srv)$/.test(path));
  const Command = listCommand(
    view,
    service,
    listable.map(({ path }) => path),
  );
  if (Command)
    return {
      Command,
      Remedy: `Include it with this command; for a stack, set the label ${volumeDirectoriesLabel} in its file too. If it needs no backup, use the label ${name} instead.`,
    };
  const label = `${name}=${[...(spec.Labels[name]?.split(',') ?? []), ...lasting].join()}`;
  return {
    Remedy: `Keep such data in a named volume. If it ${hasCommand ? "is in the command's output, or " : ''}needs no backup, set this label; for a stack, in its file too:`,
    Command: `shoal service update --detach --label-add ${quoteShellWord(label)} ${spec.Name}`,
  };
}

export function coverageProblems(view: View): Problem[] {
  if (isRehearsal(view.cluster())) return [];
  return [...view.list('Service')].flatMap((service) => {
    const spec = service.Spec!;
    const problem = (fields: Pick<Problem, 'Severity' | 'Remedy'> & Partial<Problem>) =>
      serviceProblem('volume-backup-missing', service, {
        Message: `The backup of ${spec.Name} is incomplete`,
        ...fields,
      });
    if (!hasClusterBackups(view) && backupLabels.times.read(spec.Labels) === inherited)
      return problem({
        Severity: 'warning',
        Message: `${spec.Name} is not backed up`,
        Details: `It has the label ${backupLabels.times}=${inherited}, but the cluster has no backup setting`,
        Remedy: 'Configure cluster backups: see --backup in "shoal swarm update --help".',
      });
    const gaps = gapsOf(view, service);
    if (gaps.size > 0)
      return problem({
        Severity: 'error',
        Details: [...gaps.values()].join('; '),
        ...adviceForGaps(view, service, [...gaps.keys()]),
      });
    const inconsistency = inconsistencyOf(view, service);
    return inconsistency ? problem({ Severity: 'error', ...inconsistency }) : [];
  });
}

/** Why a database might not be whole after a restore. Only the owner knows whether it would be. */
function inconsistencyOf(view: View, service: Service) {
  const spec = service.Spec!;
  const Message = `The backup of ${spec.Name} may be inconsistent`;
  const apart = pathsSavedApart(view, spec);
  const Command = listCommand(view, service, apart);
  if (apart.length > 0)
    return {
      Message,
      Details: `${apartText(apart)}, so "shoal swarm restore" does not start it unasked`,
      Remedy: `If a database spreads over these mounts, ${Command ? `this command puts them into one snapshot; for a stack, set the label ${volumeDirectoriesLabel} in its file too` : 'keep them in one directory, or in named volumes'}. List independent mounts, such as logs or uploads, in the label ${backupLabels.covers}.`,
      Command,
    };
  const savesFiles = backupLabelsOf(view, spec) && !backupLabels.command.read(spec.Labels);
  const [database] = savesFiles ? databasesWithoutJournal(view, spec) : [];
  if (database === undefined) return undefined;
  return {
    Message,
    Details: `it has the SQLite database ${database}, but not its journal, which lies outside the mount and may have recent transactions`,
    Remedy: `Keep the database in a mounted directory or volume. To accept the risk, list ${database} in the label ${backupLabels.covers}.`,
  };
}
