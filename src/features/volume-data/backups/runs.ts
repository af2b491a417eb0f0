import { closedVolumes, holdsTasks, isUnderWay } from '../../../manager/volumes/changes.js';
import { hasRun } from '../../../manager/volumes/replica-data.js';
import { namedVolumesOf } from '../../../manager/volumes/task-volumes.js';
import { unconfirmedExclusion } from '../../../manager/volumes/volume-checks.js';
import { complete } from '../../../model/encoding/codec.js';
import { newestLevel, supportedLevelOf, versionOfLevel } from '../../../model/feature-level.js';
import { clusterSetting } from '../../../model/labels/cluster-setting.js';
import { nodeNameByID } from '../../../model/node/node-names.js';
import { isRehearsal } from '../../../model/recovery.js';
import { isDesiredUp } from '../../../model/task/task-states.js';
import type { BackupRun, Volume, VolumeBackup, VolumeChange, VolumeWork } from '../../../model/types.js';
import { formatSpan } from '../../../model/units.js';
import { volumeNamesOf } from '../../../model/volume/copies.js';
import type { View } from '../../../store/view.js';
import { groupOfVolumes, replicaName, tasksOfGroup } from '../changes/group.js';
import { nodeObstacle } from '../changes/obstacles.js';
import { volumeDataLabels } from '../labels.js';
import { stagedVolumes } from '../machine/volume-paths.js';
import { directoryObstacle } from '../mounts/aliased-volumes.js';
import { awaitsVolumeBackups, imagesToSave, stateKeepWithin_ms } from './cluster-state.js';
import { pendingRemovals } from './deferred-retention.js';
import { historiesOf } from './history.js';
import { isHostPathBackup } from './host-paths.js';
import { backupLabels, isFolder } from './labels.js';
import { partialRestoreSuspicion } from './partial-restores.js';
import { overdueAfter } from './planned-runs.js';
import { backupSelection, directBackupOffer } from './selection.js';
import { seriesOf } from './series.js';
import { isCoveredImplicitly } from './settings.js';
import { isClusterState } from './state-snapshots.js';
import { type BackupSubject, isDumpOnly } from './subjects.js';
import { damageOf, isRetentionSuspended } from './verification/checks.js';

// A run waits, then has work on the node of its volumes, then ends. The controller removes the work and the staged copy once no run names them.

/** Whether that time has come; if not, the controller wakes for it. */
type IsDue = (at_ms: number) => boolean;

/** How long one run has its node to itself. Longer for files, as each staged copy needs disk space. */
const headStart_ms = { dump: 20_000, files: 300_000 };

export interface RunStep {
  record: VolumeBackup;
  /** To be created with it. */
  work?: VolumeWork;
}

/** The next step of a run that has work. `record`: with the node that the work was ordered from. */
export function watchRun(view: View, record: VolumeBackup, run: BackupRun, now: number, isDue: IsDue): VolumeBackup {
  const work = view.get('VolumeWork', run.WorkID);
  const { State, Err = '', Warning = '', Snapshots: [snapshot] = [], PauseMilliseconds = 0 } = work?.Status ?? {};
  const { ID: SnapshotID = '', Size = 0, Sizes = {}, Suspicion = '', Direct = [] } = snapshot ?? {};
  const { Expired = [], Damage = '', ImageError = '', IsOnOwnDisk } = work?.Status ?? {};
  const findings = { Damage, ImageError, ...(IsOnOwnDisk && { IsOnOwnDisk }) };
  const saved = { SnapshotID, Direct, Size, Sizes, Suspicion, PauseMilliseconds, Expired, ...findings };
  // A snapshot that is saved is good, whatever happens afterwards.
  const fail = (why: string) =>
    endRun(record, run, now, { ...saved, Error: snapshot ? `older backups were not removed: ${why}` : why });
  if (State === 'done' && snapshot !== undefined)
    return endRun(record, run, now, { ...saved, Error: Suspicion || Damage ? '' : Warning });
  if (run.IsCancelled) return fail('it was cancelled');
  const holding = changesOf(view, record).find(holdsTasks);
  if (holding !== undefined)
    return snapshot ? fail(`a ${holding.Kind} has begun`) : { ...record, Run: { ...run, WorkID: '', StartedAt: '' } };
  if (State === 'failed' && work?.Status?.OversizedVolume) {
    const { OversizedVolume, HasExceededPause } = work.Status;
    const failed = fail(Err + directBackupOffer(view, record, OversizedVolume));
    return HasExceededPause ? { ...failed, ExceededPauseMilliseconds: work.MaxPauseMilliseconds } : failed;
  }
  if (State === 'done' || State === 'failed') return fail(Err || 'its node has reported no snapshot');
  if (work === undefined) return fail('it was interrupted by a restore of the cluster');
  const limit_ms = timeLimit_ms(view, record);
  if (limit_ms > 0 && isDue(Date.parse(run.StartedAt) + limit_ms))
    return fail(`it exceeded its time limit of ${formatSpan(limit_ms)} (--volume-backup-timeout)`);
  const obstacle = obstacleTo(view, record);
  if (obstacle !== undefined) return fail(obstacle);
  const isDiscarded = work.CopyID !== '' && view.get('VolumeCopy', work.CopyID)?.IsDiscarded !== false;
  return isDiscarded ? fail('the copy that it reads was discarded') : record;
}

/** The next step of a run that has no work. `others`: the work of all backups under way. */
export function startRun(
  view: View,
  record: VolumeBackup,
  run: BackupRun,
  { now, isDue, others, newID }: { now: number; isDue: IsDue; others: readonly VolumeWork[]; newID(): string },
): RunStep {
  const fail = (why: string) => ({ record: endRun(record, run, now, { Error: why }) });
  const awaiting = (Awaits: string) => ({ record: { ...record, Run: { ...run, Awaits } } });
  if (run.IsCancelled) return fail('it was cancelled');
  const [change] = changesOf(view, record);
  if (change !== undefined) return awaiting(`the end of a ${change.Kind}`);
  const obstacle = obstacleTo(view, record);
  if (obstacle !== undefined) return fail(obstacle);
  const IsRepositoryDamaged = damageOf(view, record) !== '';
  if (awaitsVolumeBackups(view, record, isDue)) return awaiting('the backups of volumes');
  const { NodeID, Stack } = record;
  const { Repository, Command, IsAccepted, IsByStackToken } = run;
  const isDump = Command.length > 0;
  const Series = seriesOf(view, record, isDump);
  const onNode = others.filter((work) => work.NodeID === NodeID);
  const hasLimit = timeLimit_ms(view, record) > 0;
  // Runs of one series would take each other's container.
  if (onNode.some(({ Backup }) => !hasLimit || Backup?.Series === Series) || !isDue(nextTurn_ms(onNode, now)))
    return awaiting(`another backup on ${nodeNameByID(view, NodeID)}`);
  const hasHadOne = hasHadBackups(record, Repository?.Location ?? '');
  const hasMovedAway = hasHadOne && isFolder(record.Location) && record.LastGood!.NodeID !== NodeID;
  const ExpectsRepository = hasHadOne && !hasMovedAway;
  // Two that create one repository at once would damage it: restic has no lock for that.
  const mayCreateIt = (work: VolumeWork) =>
    work.Repository?.Location === Repository?.Location && !work.Backup?.ExpectsRepository && !work.Status?.Step;
  if (!ExpectsRepository && others.some(mayCreateIt)) return awaiting('another backup to open the repository');
  const TaskID = isDump && !isClusterState(record) ? runningTaskID(view, record) : '';
  if (TaskID === undefined)
    return fail(`no task of ${record.ServiceName || 'a service'} is running, so the backup command cannot run`);
  const { Direct, Excluded } = isDump ? { Direct: [], Excluded: [] } : backupSelection(view, record);
  const needsCopy = !isDump && stagedVolumes(record.Volumes, Direct, Excluded).length > 0;
  const MaxPauseMilliseconds = maxPause_ms(view, record);
  const ID = newID();
  const Volumes = record.Volumes.map((name) => ({
    ...view.volumeOn(NodeID, name)?.Description,
    Name: name,
    Mountpoint: '',
  }));
  const keepWithin_ms = clusterSetting(backupLabels.keepWithin, view.cluster());
  const Keep = isRetentionSuspended(view, record) ? {} : run.Keep;
  const work = complete('VolumeWork', {
    ...{ ID, Action: 'backup', NodeID, Stack, Volumes, CopyID: needsCopy ? ID : '', Repository },
    Backup: {
      ...{ Series, Command, TaskID, Keep, ExpectsRepository, IsAccepted, IsRepositoryDamaged, Direct, Excluded },
      HasExceededPause: MaxPauseMilliseconds <= record.ExceededPauseMilliseconds,
      Suspicion: partialRestoreSuspicion(view, NodeID, record.Volumes),
      ...(IsByStackToken && { IsByStackToken }),
      ...(isHostPathBackup(record) && { IsUnasked: true }),
      StopsCommand: hasLimit,
      Images: imagesToSave(view, record),
      RestoredSnapshotID: record.RestoredSnapshotID,
      MayBeEmpty: record.Location !== '' && isCoveredImplicitly(view.byName('Service', record.ServiceName)?.Spec),
      Histories: historiesOf(view, NodeID, record.Volumes),
      KeepWithinMilliseconds: Math.max(keepWithin_ms, isClusterState(record) ? stateKeepWithin_ms : 0),
      FormerNode: hasMovedAway ? nodeNameByID(view, record.LastGood!.NodeID) : '',
    },
    Rate: volumeDataLabels.rate.read(view.cluster()?.Spec?.Labels),
    MaxPauseMilliseconds,
  });
  const StartedAt = new Date(now).toISOString();
  return { record: { ...record, Run: { ...run, Awaits: '', WorkID: ID, NodeID, StartedAt } }, work };
}

/** When a node with these backups begins another. None that hangs blocks it, and the wait grows so that slow ones do not pile up. */
function nextTurn_ms(works: readonly VolumeWork[], now: number): number {
  const endOfHeadStart = ({ CreatedAt, Backup }: VolumeWork) =>
    (Date.parse(CreatedAt) || now) + headStart_ms[Backup?.Command.length ? 'dump' : 'files'] * works.length ** 2;
  return Math.max(0, ...works.map(endOfHeadStart));
}

/** 0: none. Such a run waits until its node has no other, and leaves its command running. */
export function timeLimit_ms(view: View, { ServiceName }: BackupSubject): number {
  const own = backupLabels.timeout.read(view.byName('Service', ServiceName)?.Spec?.Labels);
  return own ?? clusterSetting(backupLabels.defaultTimeout, view.cluster());
}

/** Then a missing repository, such as on a disk that is not mounted, is not created anew. A run by hand with `--repository` does that. */
function hasHadBackups({ Location, LastGood }: VolumeBackup, location: string): boolean {
  return Location === location && LastGood?.Repository?.Location === location;
}

export function endRun(record: VolumeBackup, run: BackupRun, now: number, fields: Partial<BackupRun>): VolumeBackup {
  const Last = { ...run, Awaits: '', WorkID: '', EndedAt: new Date(now).toISOString(), ...fields };
  const RetentionDeferredAt = pendingRemovals(Last).length > 0 ? record.RetentionDeferredAt || Last.EndedAt : '';
  const ended = { ...record, Run: null, Last, RetentionDeferredAt };
  if (Last.SnapshotID === '') return ended;
  const verdict = Last.Suspicion === '' ? { LastGood: Last, Suspect: null, RestoredSnapshotID: '' } : { Suspect: Last };
  return { ...ended, ...verdict, ExceededPauseMilliseconds: 0, OverdueAt: overdueAfter(record, now) };
}

function changesOf(view: View, { NodeID, Volumes }: BackupSubject): VolumeChange[] {
  return [...view.list('VolumeChange')].filter(
    (change) =>
      isUnderWay(change) &&
      [change.FromNodeID, change.ToNodeID].includes(NodeID) &&
      volumeNamesOf(change).some((name) => Volumes.includes(name)),
  );
}

/** A snapshot of something else than the current data would push good ones out. */
export function obstacleTo(view: View, subject: BackupSubject): string | undefined {
  if (isRehearsal(view.cluster())) return 'a rehearsal makes no backups';
  if (subject.Volumes.length === 0) return `${subject.ServiceName} has no data in a named local volume of its own`;
  const node = view.get('Node', subject.NodeID);
  if (isDumpOnly(view, subject)) return node ? nodeObstacle(node) : `no task of ${subject.ServiceName} runs`;
  if (node === undefined) return 'its node was removed';
  if (isClusterState(subject)) return nodeObstacle(node);
  const where = nodeNameByID(view, node.ID);
  // It would ignore the limit of the size.
  if (isHostPathBackup(subject) && supportedLevelOf(node) < newestLevel)
    return `${where} needs shoal ${versionOfLevel(newestLevel)} to back up a host path that no label lists`;
  const closed =
    changesOf(view, subject).length > 0 ? [] : closedVolumes(view).filter(({ nodeID }) => nodeID === node.ID);
  const obstacleOf = (name: string) => {
    const volume = view.volumeOn(node.ID, name);
    if (!volume?.Description || volume.IsMissing) return `${where} does not have the volume ${name}`;
    if (volume.Description.Driver !== 'local' || Object.keys(volume.Description.Options).length > 0)
      return `the volume ${name} has a driver or options, so its data is not in the engine's data directory`;
    if (volume.IsGivenUp || closed.some(({ names }) => names.includes(name)))
      return `the data of the volume ${name} on ${where} was given up, or has moved`;
    return isUnwritten(view, volume)
      ? `no task has run with the volume ${name} on ${where} yet`
      : (unconfirmedExclusion(view, volume)?.why.text ?? directoryObstacle(view, name));
  };
  return nodeObstacle(node) ?? subject.Volumes.map(obstacleOf).find((obstacle) => obstacle !== undefined);
}

/** The mark is cleared a moment after the first task has started. */
export function isUnwritten(view: View, volume: Volume): boolean {
  if (!volume.IsUnwritten) return false;
  const tasks = [...view.tasksOfNode(volume.NodeID)].filter(hasRun);
  return !tasks.some((task) => namedVolumesOf(view, task).some((one) => one.volume?.ID === volume.ID));
}

function runningTaskID(view: View, subject: BackupSubject): string | undefined {
  const tasks = tasksOfGroup(view, subject.NodeID, {
    names: subject.Volumes,
    uses: [{ ...subject, Sources: [] }],
  }).filter(
    (task) =>
      task.ServiceName === subject.ServiceName && !task.OneOff && task.Status?.State === 'running' && isDesiredUp(task),
  );
  return (tasks.find((task) => replicaName(task) === replicaName(subject)) ?? tasks[0])?.ID;
}

/** The least that a service which would be paused has asked for. */
function maxPause_ms(view: View, { NodeID, Volumes, ServiceName }: BackupSubject): number {
  const { maxPause } = volumeDataLabels;
  const tasks = tasksOfGroup(view, NodeID, groupOfVolumes(view, NodeID, Volumes));
  const names = [ServiceName, ...tasks.map((task) => task.ServiceName)];
  const given = names
    .map((name) => view.byName('Service', name)?.Spec?.Labels ?? {})
    .filter((labels) => maxPause.name in labels);
  return Math.min(...(given.length > 0 ? given : [{}]).map(maxPause.read));
}
