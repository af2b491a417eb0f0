import { closedVolumes, holdsTasks, isUnderWay } from '../../../manager/volumes/changes.js';
import { hasRun } from '../../../manager/volumes/replica-data.js';
import { namedVolumesOf } from '../../../manager/volumes/task-volumes.js';
import { complete } from '../../../model/encoding/codec.js';
import { nodeNameByID } from '../../../model/node/node-names.js';
import { isDesiredUp } from '../../../model/task/task-states.js';
import type { BackupRun, Volume, VolumeBackup, VolumeChange, VolumeWork } from '../../../model/types.js';
import { volumeNamesOf } from '../../../model/volume/copies.js';
import type { View } from '../../../store/view.js';
import { replicaName, tasksOfGroup } from '../changes/group.js';
import { nodeObstacle } from '../changes/obstacles.js';
import { volumeDataLabels } from '../labels.js';
import { overdueAfter } from './planned-runs.js';
import { seriesOf } from './series.js';
import type { BackupSubject } from './subjects.js';

// A run waits, then has work on the node of its volumes, then ends. The controller removes the work and the staged copy once no run names them.

export interface RunStep {
  record: VolumeBackup;
  /** To be created with it. */
  work?: VolumeWork;
}

/** The next step of a run that has work. `record`: with the node that the work was ordered from. */
export function watchRun(view: View, record: VolumeBackup, run: BackupRun, now: number): VolumeBackup {
  const work = view.get('VolumeWork', run.WorkID);
  const { State, Err = '', Warning = '', Snapshots: [snapshot] = [], PauseMilliseconds = 0 } = work?.Status ?? {};
  const saved = { SnapshotID: snapshot?.ID ?? '', Size: snapshot?.Size ?? 0, PauseMilliseconds };
  if (State === 'done' && snapshot !== undefined) return endRun(record, run, now, { ...saved, Error: Warning });
  // A snapshot that is saved is good, whatever happens afterwards.
  const fail = (why: string) =>
    endRun(record, run, now, { ...saved, Error: snapshot ? `older backups were not removed: ${why}` : why });
  if (run.IsCancelled) return fail('it was cancelled');
  const holding = changesOf(view, record).find(holdsTasks);
  if (holding !== undefined)
    return snapshot ? fail(`a ${holding.Kind} has begun`) : { ...record, Run: { ...run, WorkID: '', StartedAt: '' } };
  if (State === 'done' || State === 'failed') return fail(Err || 'its node has reported no snapshot');
  if (work === undefined) return fail('it was interrupted by a restore of the cluster');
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
  { now, others, newID }: { now: number; others: readonly VolumeWork[]; newID(): string },
): RunStep {
  const fail = (why: string) => ({ record: endRun(record, run, now, { Error: why }) });
  const awaiting = (Awaits: string) => ({ record: { ...record, Run: { ...run, Awaits } } });
  if (run.IsCancelled) return fail('it was cancelled');
  const [change] = changesOf(view, record);
  if (change !== undefined) return awaiting(`the end of a ${change.Kind}`);
  const obstacle = obstacleTo(view, record);
  if (obstacle !== undefined) return fail(obstacle);
  const { NodeID, Stack } = record;
  if (others.some((work) => work.NodeID === NodeID)) return awaiting(`another backup on ${nodeNameByID(view, NodeID)}`);
  const { Repository, Command, Keep } = run;
  const ExpectsRepository = hasHadBackups(record, Repository?.Location ?? '');
  // Two that create one repository at once would damage it: restic has no lock for that.
  const mayCreateIt = (work: VolumeWork) =>
    work.Repository?.Location === Repository?.Location && !work.Backup?.ExpectsRepository && !work.Status?.Step;
  if (!ExpectsRepository && others.some(mayCreateIt)) return awaiting('another backup to open the repository');
  const isDump = Command.length > 0;
  const TaskID = isDump ? runningTaskID(view, record) : '';
  if (TaskID === undefined)
    return fail(`no task of ${record.ServiceName || 'a service'} runs, in which to run the command`);
  const ID = newID();
  const Volumes = record.Volumes.map((name) => ({ ...view.volumeOn(NodeID, name)!.Description, Mountpoint: '' }));
  const work = complete('VolumeWork', {
    ...{ ID, Action: 'backup', NodeID, Stack, Volumes, CopyID: isDump ? '' : ID, Repository },
    Backup: { Series: seriesOf(view, record, isDump), Command, TaskID, Keep, ExpectsRepository },
    Rate: volumeDataLabels.rate.read(view.cluster()?.Spec?.Labels),
    MaxPauseMilliseconds: maxPause_ms(view, record),
  });
  const StartedAt = new Date(now).toISOString();
  return { record: { ...record, Run: { ...run, Awaits: '', WorkID: ID, NodeID, StartedAt } }, work };
}

/** Then a missing repository, such as on a disk that is not mounted, is not created anew. A run by hand with `--repository` does that. */
function hasHadBackups({ Location, LastGood }: VolumeBackup, location: string): boolean {
  return Location === location && LastGood?.Repository?.Location === location;
}

export function endRun(record: VolumeBackup, run: BackupRun, now: number, fields: Partial<BackupRun>): VolumeBackup {
  const Last = { ...run, Awaits: '', WorkID: '', EndedAt: new Date(now).toISOString(), ...fields };
  const ended = { ...record, Run: null, Last };
  return Last.SnapshotID === '' ? ended : { ...ended, LastGood: Last, OverdueAt: overdueAfter(record, now) };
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
  if (subject.Volumes.length === 0) return `${subject.ServiceName} has no data in a named local volume of its own`;
  const node = view.get('Node', subject.NodeID);
  if (node === undefined) return 'its node was removed';
  const where = nodeNameByID(view, node.ID);
  const closed =
    changesOf(view, subject).length > 0 ? [] : closedVolumes(view).filter(({ nodeID }) => nodeID === node.ID);
  const obstacleOf = (name: string) => {
    const volume = view.volumeOn(node.ID, name);
    if (!volume?.Description || volume.IsMissing) return `${where} does not have the volume ${name}`;
    if (volume.Description.Driver !== 'local' || Object.keys(volume.Description.Options).length > 0)
      return `the volume ${name} has a driver or options, so its data is not in the engine's own folder`;
    if (volume.IsGivenUp || closed.some(({ names }) => names.includes(name)))
      return `the data of the volume ${name} on ${where} was given up, or has moved`;
    return isUnwritten(view, volume) ? `no task has run with the volume ${name} on ${where} yet` : undefined;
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
  const tasks = tasksOfGroup(view, subject.NodeID, { names: subject.Volumes, uses: [] }).filter(
    (task) => task.ServiceName === subject.ServiceName && task.Status?.State === 'running' && isDesiredUp(task),
  );
  return (tasks.find((task) => replicaName(task) === replicaName(subject)) ?? tasks[0])?.ID;
}

/** The least that a service which would be paused has asked for. */
function maxPause_ms(view: View, { NodeID, Volumes, ServiceName }: BackupSubject): number {
  const { maxPause } = volumeDataLabels;
  const names = [
    ServiceName,
    ...tasksOfGroup(view, NodeID, { names: Volumes, uses: [] }).map((task) => task.ServiceName),
  ];
  const given = names
    .map((name) => view.byName('Service', name)?.Spec?.Labels ?? {})
    .filter((labels) => maxPause.name in labels);
  return Math.min(...(given.length > 0 ? given : [{}]).map(maxPause.read));
}
