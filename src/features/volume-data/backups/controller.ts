import { isDeepStrictEqual } from 'node:util';
import type { Controller, ControllerPlan, FeatureController } from '../../../manager/controllers/controller.js';
import { updateIfUnchanged } from '../../../manager/replicated-store/optimistic-updates.js';
import { waitsOnLoss } from '../../../manager/volumes/lost-data.js';
import { complete } from '../../../model/encoding/codec.js';
import { ShoalError } from '../../../model/errors.js';
import { newID } from '../../../model/ids.js';
import type { Random } from '../../../model/random.js';
import { isRehearsal } from '../../../model/recovery.js';
import { compareCodeUnits } from '../../../model/text.js';
import type { BackupRun, Node, OperationInit, Service, Task, VolumeBackup, VolumeWork } from '../../../model/types.js';
import { volumeNamesOf } from '../../../model/volume/copies.js';
import type { Change, View } from '../../../store/view.js';
import { replicaName } from '../changes/group.js';
import { removeWork } from '../changes/progress.js';
import { stagedVolumes } from '../machine/volume-paths.js';
import { hasWorkEnded } from '../work/states.js';
import { isStateBehind, stateService, stateSubject } from './cluster-state.js';
import { planDeferredRetention } from './deferred-retention.js';
import { isHostPathBackup } from './host-paths.js';
import { backupLabels } from './labels.js';
import { planSecretsTests } from './passwords/secrets-test.js';
import { nextAfter, overdueAfter, retryTime, withLabels } from './planned-runs.js';
import { endRun, type RunStep, startRun, watchRun } from './runs.js';
import { backupLabelsOf, isCoveredImplicitly, settingsOf } from './settings.js';
import { type BackupSubject, Subjects } from './subjects.js';

/** For which a manager waits for a list of snapshots; the node may have to pull the image. */
export const listing_ms_max = 5 * 60_000;
/** For a record that no labels lead to. */
const record_ms = 30 * 24 * 3_600_000;

/** A dry run has no nodes that would do the work. */
export const createBackupController: FeatureController = ({ monotonic_ms }) => monotonic_ms && backupController;

/** Keeps a record for the volumes of each service with backups, starts and ends their runs, and removes what those leave behind. */
export const backupController: Controller = { name: 'volume backups', isPeriodic: true, concerns, plan };

function concerns({ kind, before, after }: Change, view: View): boolean {
  if (kind === 'VolumeBackup' || kind === 'Cluster') return true;
  if (kind === 'Service')
    return [before, after].some((one) => backupLabelsOf(view, (one as Service | undefined)?.Spec));
  if (kind === 'VolumeWork') {
    const { Repository, Restore, Status } = (after ?? before) as VolumeWork;
    const isFurther = hasWorkEnded(Status) || Status?.Step !== (before as VolumeWork | undefined)?.Status?.Step;
    return Boolean(Repository ?? Restore) && (!before || !after || isFurther);
  }
  if (view.count('VolumeBackup') === 0) return false;
  if (kind === 'Task') {
    const task = (after ?? before) as Task;
    const spec = view.get('Service', task.ServiceID)?.Spec;
    const isStateless = !task.Spec?.ContainerSpec?.Mounts.length && !view.get('VolumeBackup', replicaName(task));
    return backupLabelsOf(view, spec) !== undefined && !(isStateless && isCoveredImplicitly(spec));
  }
  if (kind === 'Node')
    return (before as Node | undefined)?.Status?.State !== (after as Node | undefined)?.Status?.State;
  return ['Volume', 'VolumeLocation', 'VolumeChange', 'VolumeCopy', 'NodePaths'].includes(kind);
}

interface Planning {
  view: View;
  now: number;
  random: Random;
  /** Whether that time has come; if not, the controller wakes for it. */
  isDue(at_ms: number): boolean;
  /** Of backups, with those of this plan. */
  works: VolumeWork[];
}

/** A record as it should be, and the service whose labels lead to it. */
interface Wanted {
  record: VolumeBackup;
  service?: Service;
}

function plan(view: View, now: number, random: Random): ControllerPlan {
  let wakeAt: number | undefined;
  const isDue = (at_ms: number) => {
    if (at_ms > now) wakeAt = Math.min(wakeAt ?? at_ms, at_ms);
    return at_ms <= now;
  };
  const works = [...view.list('VolumeWork')].filter(({ Action }) => Action === 'backup');
  const planning = { view, now, random, isDue, works };
  const Operations: OperationInit[] = [];
  const named = new Set([...view.list('BackupCheck')].map(({ Run }) => Run?.WorkID));
  for (const wanted of wantedRecords(view, now)) {
    const stored = view.get('VolumeBackup', wanted.record.ID);
    const { record, work } = advance(planning, wanted);
    named.add(record.Run?.WorkID);
    if (stored === undefined) Operations.push({ Action: 'create', VolumeBackup: record });
    else if (!isDeepStrictEqual(record, stored)) Operations.push(updateIfUnchanged('VolumeBackup', record));
    else if (!wanted.service && hasExpired(planning, record))
      Operations.push({
        Action: 'remove',
        Kind: 'VolumeBackup',
        ID: record.ID,
        ExpectedVersion: record.Version?.Index ?? 0,
      });
    if (work === undefined) continue;
    works.push(work);
    Operations.push(...creationOf(work));
  }
  Operations.push(...leftovers(planning, named));
  if (Operations.length === 0) Operations.push(...planDeferredRetention(view, isDue, random));
  if (Operations.length === 0) Operations.push(...planSecretsTests(view, now, isDue));
  if (Operations.length === 0) return { transactions: [], wakeAt };
  return { transactions: [{ Origin: 'reconcile', Time: new Date(now).toISOString(), Operations }], wakeAt: now };
}

/** A good backup stays on record as long as its volumes do: their tasks wait for it after a loss. */
function hasExpired({ view, isDue }: Planning, { Run, Last, LastGood, NodeID, Volumes }: VolumeBackup): boolean {
  if (Run || (LastGood && waitsOnLoss(view) && Volumes.some((name) => view.volumeOn(NodeID, name)))) return false;
  return !Last || isDue(Date.parse(Last.EndedAt) + record_ms);
}

/** Those whose runs have waited longest first. While a run has work, its record keeps the volumes and the node of that. */
export function wantedRecords(view: View, now: number): Wanted[] {
  const subjects = new Subjects(view);
  const wanted = new Map<string, Wanted>();
  const add = (subject: BackupSubject, service?: Service) => {
    const record = withLabels(recordOf(view, subject), backupLabelsOf(view, service?.Spec), now);
    wanted.set(subject.ID, { record, ...(service && { service }) });
  };
  for (const service of view.list('Service'))
    for (const subject of backupLabelsOf(view, service.Spec) ? subjects.ofService(service) : [])
      if (subjects.saverOf(service, subject).subject === subject) add(subject, service);
  const state = stateService();
  if (backupLabelsOf(view, state.Spec)) add(stateSubject(view), state);
  for (const record of view.list('VolumeBackup')) if (!wanted.has(record.ID)) add(subjects.followed(record));
  const requestedAt = ({ record }: Wanted) => record.Run?.RequestedAt ?? '';
  return [...wanted.values()].sort((a, b) => compareCodeUnits(requestedAt(a), requestedAt(b)));
}

/** The stored record of the subject, or a new one. What a service of that name in another stack has left is not passed on. */
export function recordOf(view: View, subject: BackupSubject): VolumeBackup {
  const stored = view.get('VolumeBackup', subject.ID);
  if (stored?.Run?.WorkID) return stored;
  if (stored?.Stack === subject.Stack) return { ...stored, ...subject };
  return complete('VolumeBackup', { ...subject, Version: stored?.Version ?? null });
}

function advance({ view, now, random, isDue, works }: Planning, { record, service }: Wanted): RunStep {
  const { Run: run } = record;
  // A dump needs a running task. While the stack is stopped, its data does not change either.
  const skipsDumps = service?.Stop && !isHostPathBackup(record) && backupLabels.command.read(service.Spec?.Labels);
  if (skipsDumps && run && (run.WorkID || run.Attempt > 0) && !run.IsCancelled)
    return { record: { ...record, Run: { ...run, IsCancelled: true } } };
  if (run?.WorkID) return { record: watchRun(view, record, run, now, isDue) };
  if (run) return startRun(view, record, run, { now, isDue, others: works, newID: () => newID(random) });
  if (service === undefined || isRehearsal(view.cluster())) return { record };
  const isPlanned = isDue(Date.parse(record.NextAt)) || isStateBehind(view, record);
  const decided = isPlanned ? { ...record, NextAt: nextAfter(record, now) } : record;
  if (skipsDumps) return { record: isPlanned ? { ...decided, OverdueAt: overdueAfter(record, now) } : record };
  if (!isPlanned && !isDue(Date.parse(retryTime(record)))) return { record };
  const Attempt = isPlanned ? 1 : record.Last!.Attempt + 1;
  return { record: withRun(view, decided, service, { ID: newID(random), Attempt }, now) };
}

/** The record with a new run by the service's labels, which has failed already if those cannot be used. */
export function withRun(view: View, record: VolumeBackup, service: Service, fields: Partial<BackupRun>, now: number) {
  const run = complete('BackupRun', { RequestedAt: new Date(now).toISOString(), ...fields });
  try {
    return {
      ...record,
      Run: { ...run, ...settingsOf(view, service), ...(isHostPathBackup(record) && { Command: [] }) },
    };
  } catch (thrown) {
    if (!(thrown instanceof ShoalError)) throw thrown;
    return endRun(record, run, now, { Error: thrown.message });
  }
}

function creationOf(work: VolumeWork): OperationInit[] {
  const { CopyID: ID, Stack, NodeID, Backup } = work;
  const names = stagedVolumes(volumeNamesOf(work), Backup!.Direct, Backup!.Excluded);
  const Volumes = work.Volumes.filter(({ Name }) => names.includes(Name));
  const staged = { Action: 'create', VolumeCopy: { ID, Purpose: 'staged' as const, Stack, Volumes, NodeID } };
  return [...(ID === '' ? [] : [staged]), { Action: 'create', VolumeWork: work }];
}

/** The work and the staged copies that no run names, and listings whose manager no longer waits. */
function leftovers({ view, isDue }: Planning, named: ReadonlySet<string | undefined>): OperationInit[] {
  const isLeft = ({ ID, Action, CreatedAt }: VolumeWork) =>
    Action === 'backup' ? !named.has(ID) : Action === 'snapshots' && isDue(Date.parse(CreatedAt) + 2 * listing_ms_max);
  const copies = [...view.list('VolumeCopy')].filter(
    ({ ID, Purpose, IsDiscarded }) => Purpose === 'staged' && !IsDiscarded && !named.has(ID),
  );
  return [
    ...[...view.list('VolumeWork')].filter(isLeft).map(removeWork),
    ...copies.map((copy) => updateIfUnchanged('VolumeCopy', { ...copy, IsDiscarded: true })),
  ];
}
