// Removing snapshots locks a repository exclusively. So backups that share one only report what has expired, and one work removes it all afterwards.

import { isDeepStrictEqual } from 'node:util';
import { updateIfUnchanged } from '../../../manager/replicated-store/optimistic-updates.js';
import { newID } from '../../../model/ids.js';
import type { Random } from '../../../model/random.js';
import { isRehearsal } from '../../../model/recovery.js';
import type { BackupRepository, BackupRun, OperationInit, VolumeBackup, VolumeWork } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import { removeWork } from '../changes/progress.js';
import { hasWorkEnded } from '../work/states.js';
import { isFolder } from './labels.js';
import { workerKeyAction } from './passwords/worker-keys.js';
import { isRetentionSuspended } from './verification/checks.js';

/** After it, a repository that is never idle is locked all the same. */
const deferral_ms_max = 6 * 3_600_000;
const removal_ms_max = 12 * 3_600_000;
/** As many as a node's report may have. */
const removals_max = 1_000;

/** After an error the next backup tries again. */
export const pendingRemovals = (run: BackupRun | null): string[] =>
  run?.Error === '' ? run.Expired.filter(({ IsRemoved }) => !IsRemoved).map(({ ID }) => ID) : [];

/** The next step, for a state in which runs have none. `isDue` as in the controller. */
export function planDeferredRetention(view: View, isDue: (at_ms: number) => boolean, random: Random): OperationInit[] {
  if (isRehearsal(view.cluster())) return [];
  const records = [...view.list('VolumeBackup')];
  const works = [...view.list('VolumeWork')].filter(
    ({ Action }) => Action !== 'snapshots' && Action !== workerKeyAction,
  );
  const waiting = records.flatMap(({ Run }) => (Run?.WorkID === '' ? Run : []));
  const users = [...works.map((work) => work.Restore ?? work), ...waiting];
  const countUsers = (repository: BackupRepository | null) =>
    users.filter(({ Repository }) => Repository?.Location === repository?.Location).length;
  const isUp = (nodeID: string) => view.get('Node', nodeID)?.Status?.State === 'ready';
  for (const work of works) {
    const { Action, Backup, Repository, NodeID, Status, CreatedAt } = work;
    if (Action === 'backup' && !Backup?.DefersRetention && countUsers(Repository) > 1)
      return [updateIfUnchanged('VolumeWork', { ...work, Backup: { ...Backup, DefersRetention: true } })];
    if (Action === 'forget' && (hasWorkEnded(Status) || !isUp(NodeID) || isDue(Date.parse(CreatedAt) + removal_ms_max)))
      return [removeWork(work), ...records.flatMap((record) => recordRemoval(record, work))];
  }
  const pending = records.filter(
    (one) => pendingRemovals(one.Last).length > 0 && isUp(one.Last!.NodeID) && !isRetentionSuspended(view, one),
  );
  for (const { Last, RetentionDeferredAt } of pending) {
    const { Repository, NodeID } = Last!;
    if (works.some((work) => work.Action === 'forget' && work.Repository?.Location === Repository!.Location)) continue;
    if (countUsers(Repository) > 0 && !isDue(Date.parse(RetentionDeferredAt) + deferral_ms_max)) continue;
    const isHere = (run: BackupRun) =>
      isDeepStrictEqual(run.Repository, Repository) && (run.NodeID === NodeID || !isFolder(Repository!.Location));
    const ids = pending.flatMap((record) => (isHere(record.Last!) ? pendingRemovals(record.Last) : []));
    const Backup = { Series: 'retention', ExpiredIDs: ids.slice(0, removals_max) };
    return [{ Action: 'create', VolumeWork: { ID: newID(random), Action: 'forget', NodeID, Repository, Backup } }];
  }
  return [];
}

function recordRemoval(record: VolumeBackup, { Backup, Status }: VolumeWork): OperationInit[] {
  if (!pendingRemovals(record.Last).some((id) => Backup?.ExpiredIDs.includes(id))) return [];
  const removed = new Set(Status?.Expired.filter(({ IsRemoved }) => IsRemoved).map(({ ID }) => ID));
  const Expired = record.Last!.Expired.map((one) => ({ ...one, IsRemoved: one.IsRemoved || removed.has(one.ID) }));
  const failure = `older backups were not removed: ${Status?.Err || 'the node did not finish'}`;
  const Last = { ...record.Last, Expired, Error: Status?.State === 'done' ? '' : failure };
  return [updateIfUnchanged('VolumeBackup', { ...record, Last, LastGood: Last, RetentionDeferredAt: '' })];
}
