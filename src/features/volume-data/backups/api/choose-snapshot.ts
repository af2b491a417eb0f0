import { ShoalError } from '../../../../model/errors.js';
import type { BackupSnapshot } from '../../../../model/types.js';
import { isDirectoryName } from '../../../../model/volume/aliases.js';
import { shortTime } from '../../../../model/wording.js';
import type { View } from '../../../../store/view.js';
import { replicaName } from '../../changes/group.js';
import { historiesOf } from '../history.js';
import { shortSnapshotID } from '../labels.js';
import { isOfCluster, ownerInSeries, seriesOf } from '../series.js';
import type { BackupSubject } from '../subjects.js';
import { preferredSnapshots } from '../suspect-snapshots.js';

export interface Choice {
  /** Of the volume in the snapshots. */
  name: string;
  /** The beginning of an ID; '' for the newest good one. */
  id: string;
  /** What the volume is part of, if it exists. */
  subject: BackupSubject | undefined;
}

/** Throws rather than choose between series. `snapshots`: of the volume, the oldest first. `view`: the whole state. */
export function chooseSnapshot(
  view: View,
  snapshots: readonly BackupSnapshot[],
  { name, id, subject }: Choice,
): BackupSnapshot {
  const found =
    id === ''
      ? newestOfEachSeries(likely(view, preferredSnapshots(snapshots), subject))
      : snapshots.filter(({ ID }) => ID.startsWith(id));
  if (found.length === 1 && (id !== '' || !isOfOtherReplica(view, found[0]!, subject))) return found[0]!;
  if (found.length === 0)
    throw new ShoalError(
      'not-found',
      `the repository has no snapshot ${id && `${id} `}of the volume ${name}; "shoal volume ls" shows the names of volumes`,
    );
  const lines = found.map(
    ({ ID, Time, Series }) => `\n  ${id ? ID : shortSnapshotID(ID)}  ${shortTime(Time)}  ${Series}`,
  );
  const several = id
    ? `several snapshots begin with ${id}`
    : found.length === 1
      ? `only another replica has snapshots of ${name}`
      : `${name} is in several series, of which these are the newest snapshots`;
  throw new ShoalError('invalid-argument', `${several}; choose one with --snapshot:${lines.join('')}`);
}

const newestOfEachSeries = (snapshots: readonly BackupSnapshot[]) =>
  [...Map.groupBy(snapshots, ({ Series }) => Series).values()].map((series) => series.at(-1)!);

/**
 * Without those of other replicas, and older ones from when the group had other volumes. Those of other clusters stay: a new cluster may have backed up an empty
 * database before its owner restores the real one.
 */
function likely(
  view: View,
  snapshots: readonly BackupSnapshot[],
  subject: BackupSubject | undefined,
): readonly BackupSnapshot[] {
  if (subject === undefined) return snapshots;
  const owner = ownerInSeries(seriesOf(view, subject, false));
  const histories = Object.entries(historiesOf(view, subject.NodeID, subject.Volumes));
  // Another service that shares the data may have saved it last.
  const isShared = (one: BackupSnapshot) =>
    !one.Series.startsWith(`${subject.ServiceName}.`) &&
    isOfSamePlace(view, one, subject) !== false &&
    histories.some(([name, history]) => one.Histories[name] === history);
  const ofReplica = snapshots.filter((one) => ownerInSeries(one.Series) === owner || isShared(one));
  if (ofReplica.length === 0) return snapshots;
  const newest = ofReplica.findLast(({ Series }) => isOfCluster(view, Series));
  const groupOf = ({ Series, Volumes }: BackupSnapshot) => `${ownerInSeries(Series)}:${Volumes}`;
  return ofReplica.filter((one) => !isOfCluster(view, one.Series) || groupOf(one) === groupOf(newest!));
}

/** Whether it was saved for the subject's stack and on its node; undefined if that is no longer known. Histories are times, and do not tell. */
function isOfSamePlace(
  view: View,
  { Series, Stack, Volumes }: BackupSnapshot,
  subject: BackupSubject,
): boolean | undefined {
  const owner = ownerInSeries(Series);
  const saver = [...view.list('VolumeBackup')].find(
    (one) => replicaName(one) === owner && Volumes.includes(one.Volumes[0]!),
  );
  const node = /\.node-(\w+)$/.exec(owner)?.[1] ?? saver?.NodeID;
  return Stack === subject.Stack && (node === undefined ? undefined : subject.NodeID.startsWith(node));
}

/** A host path has the same name on every node and in every stack, whatever its data. */
function isOfOtherReplica(view: View, snapshot: BackupSnapshot, subject: BackupSubject | undefined): boolean {
  const owner = ownerInSeries(snapshot.Series);
  if (!subject || !isOfCluster(view, snapshot.Series) || owner === ownerInSeries(seriesOf(view, subject, false)))
    return false;
  const [, service] = /^(.+)\.(?:\d+|node-\w+)$/.exec(owner) ?? [];
  return (
    service === subject.ServiceName ||
    !(isOfSamePlace(view, snapshot, subject) ?? !snapshot.Volumes.every(isDirectoryName))
  );
}
