import { updateIfUnchanged } from '../../../manager/replicated-store/optimistic-updates.js';
import type { BackupRun, OperationInit, Service, VolumeBackup } from '../../../model/types.js';
import { isNamedVolume } from '../../../model/volume/storage.js';
import type { View } from '../../../store/view.js';
import { isHostPathBackup } from './host-paths.js';
import { backupLabelsOf, isCoveredImplicitly } from './settings.js';
import { Subjects } from './subjects.js';

export interface AwaitedBackups {
  /** They begin the runs that are due. */
  operations: OperationInit[];
  /** Why the last attempt has failed; also during the next one. */
  failure?: string | undefined;
  retryAt_ms?: number | undefined;
}

/**
 * For a change of a service that needs a backup of all its volumes, requested at `from_ms` or later. Undefined: there is one, or the service has no backups.
 * Failed runs are repeated `retry_ms` later; once they succeed, so are those that have aged meanwhile. `view`: the whole state. Times are in milliseconds since 1970.
 */
export function backupsBeforeChange(
  view: View,
  service: Service,
  { from_ms, now_ms, retry_ms }: { from_ms: number; now_ms: number; retry_ms: number },
): AwaitedBackups | undefined {
  const { Spec } = service;
  const mounts = Spec?.TaskTemplate?.ContainerSpec?.Mounts ?? [];
  if (!backupLabelsOf(view, Spec)) return undefined;
  const subjects = new Subjects(view);
  const ids = subjects.ofService(service).map((subject) => subjects.saverOf(service, subject).subject.ID);
  const all = [...view.list('VolumeBackup')].filter(({ ID, Location }) => ids.includes(ID) && Location !== '');
  if (!mounts.some(isNamedVolume) && all.every(({ Volumes }) => Volumes.length === 0)) return undefined;
  const isRecent = (run: BackupRun | null) => Date.parse(run?.RequestedAt ?? '') >= from_ms;
  const isAtWork = ({ Run, NextAt }: VolumeBackup) => Run !== null || Date.parse(NextAt) <= now_ms;
  // Suspect files are still what the volumes have. A suspect dump may not be.
  const hasData = (run: BackupRun | null) => Boolean(run?.SnapshotID) && !(run!.Suspicion && run!.Command.length > 0);
  const hasFailed = ({ Last }: VolumeBackup) => isRecent(Last) && !hasData(Last);
  // Beside saved data, a host path that has never been included counts as little as one that cannot be.
  const isLeftOut = (record: VolumeBackup) => isHostPathBackup(record) && !record.LastGood && hasFailed(record);
  const records = all.every(isLeftOut) ? all : all.filter((record) => !isLeftOut(record));
  const failed = records.find(hasFailed)?.Last;
  const isAnyAtWork = records.some(isAtWork);
  // Its controller makes a run by the labels of whatever is due, and then finds the next planned time.
  const begin = (record: VolumeBackup) =>
    updateIfUnchanged('VolumeBackup', { ...record, NextAt: new Date(now_ms).toISOString() });
  if (failed) {
    const [failure, retryAt_ms] = [failed.Error || failed.Suspicion, Date.parse(failed.EndedAt) + retry_ms];
    if (isAnyAtWork) return { operations: [], failure };
    return retryAt_ms > now_ms
      ? { operations: [], failure, retryAt_ms }
      : { operations: records.filter(hasFailed).map(begin), failure };
  }
  const hasAged = ({ Last }: VolumeBackup) =>
    records.some((one) => Date.parse(one.Last?.RequestedAt ?? '') >= Date.parse(Last?.EndedAt ?? '') + retry_ms);
  const missing = records.filter((one) => (!isRecent(one.Last) && !isRecent(one.LastGood)) || hasAged(one));
  if ((records.length > 0 || isCoveredImplicitly(Spec)) && missing.length === 0 && !isAnyAtWork) return undefined;
  return { operations: missing.filter((record) => !isAtWork(record)).map(begin) };
}
