import { isDeepStrictEqual } from 'node:util';
import type { Controller, ControllerPlan, FeatureController } from '../../../../manager/controllers/controller.js';
import { updateIfUnchanged } from '../../../../manager/replicated-store/optimistic-updates.js';
import { withHostPaths } from '../../../../manager/volumes/shown-text.js';
import { complete } from '../../../../model/encoding/codec.js';
import { ShoalError } from '../../../../model/errors.js';
import { newID } from '../../../../model/ids.js';
import type { Random } from '../../../../model/random.js';
import { isRehearsal } from '../../../../model/recovery.js';
import type { BackupCheck, BackupCheckRun, Node, OperationInit, VolumeWork } from '../../../../model/types.js';
import type { Change, View } from '../../../../store/view.js';
import { removeWork } from '../../changes/progress.js';
import { volumeDataLabels } from '../../labels.js';
import { hasWorkEnded } from '../../work/states.js';
import { isFolder } from '../labels.js';
import { nextAfter } from '../planned-runs.js';
import { fitNodeID, whyNodeUnfit } from '../working-nodes.js';
import { backupsIn } from './checks.js';
import { orderOf } from './orders.js';
import { wantedChecks } from './wanted-checks.js';

const hour_ms = 3_600_000;
const run_ms_max = 48 * hour_ms;
/** Runs of one kind take turns on a node, so that test restores do not compete for its disk. A long one holds up the next only for this time. */
const turn_ms = hour_ms / 2;

/** A dry run has no nodes that would do the work. */
export const createBackupCheckController: FeatureController = ({ monotonic_ms }) =>
  monotonic_ms && backupCheckController;

/** Starts and ends repository checks and test restores. The controller of backups discards their scratch copies. */
export const backupCheckController: Controller = { name: 'backup checks', isPeriodic: true, concerns, plan };

function concerns({ kind, before, after }: Change, view: View): boolean {
  if (kind === 'BackupCheck' || kind === 'VolumeBackup' || kind === 'Cluster') return true;
  if (view.count('BackupCheck') === 0) return false;
  if (kind === 'VolumeWork') return !after || hasWorkEnded((after as VolumeWork).Status);
  if (kind === 'Node')
    return (before as Node | undefined)?.Status?.State !== (after as Node | undefined)?.Status?.State;
  return kind === 'Service' || kind === 'Secret';
}

interface Planning {
  view: View;
  now: number;
  Time: string;
  random: Random;
  /** Whether that time has come; if not, the controller wakes for it. */
  isDue(at_ms: number): boolean;
  checks: Map<string, BackupCheck>;
  Operations: OperationInit[];
}

function plan(view: View, now: number, random: Random): ControllerPlan {
  if (isRehearsal(view.cluster())) return { transactions: [] };
  let wakeAt: number | undefined;
  const isDue = (at_ms: number) => {
    if (at_ms > now) wakeAt = Math.min(wakeAt ?? at_ms, at_ms);
    return at_ms <= now;
  };
  const [checks, Time, Operations] = [wantedChecks(view, now), new Date(now).toISOString(), [] as OperationInit[]];
  const requested_ms = ({ Run }: BackupCheck) => (Run ? Date.parse(Run.RequestedAt) : now);
  for (const wanted of [...checks.values()].sort((a, b) => requested_ms(a) - requested_ms(b))) {
    const check = advance({ view, now, Time, random, isDue, checks, Operations }, wanted);
    const stored = view.get('BackupCheck', check.ID);
    checks.set(check.ID, check);
    if (stored === undefined) Operations.push({ Action: 'create', BackupCheck: check });
    else if (!isDeepStrictEqual(complete('BackupCheck', check), stored))
      Operations.push(updateIfUnchanged('BackupCheck', check));
  }
  for (const { ID } of view.list('BackupCheck'))
    if (!checks.has(ID)) Operations.push({ Action: 'remove', Kind: 'BackupCheck', ID });
  const named = new Set([...checks.values()].map(({ Run }) => Run?.WorkID));
  for (const work of view.list('VolumeWork'))
    if ((work.Check || work.TestRestore) && !named.has(work.ID)) Operations.push(removeWork(work));
  if (Operations.length === 0) return { transactions: [], wakeAt };
  return { transactions: [{ Origin: 'reconcile', Time, Operations }], wakeAt: now };
}

function advance(planning: Planning, check: BackupCheck): BackupCheck {
  const { view, now, Time, random, isDue } = planning;
  const { Run: run } = check;
  if (run === null) {
    // A node that is down says nothing about its backups, and is a problem of its own.
    if ((needsItsNode(check) && whyNodeUnfit(view, check.NodeID)) || !isDue(Date.parse(check.NextAt))) return check;
    const Run = complete('BackupCheckRun', { ID: newID(random), RequestedAt: Time });
    return { ...check, Run, NextAt: nextAfter(check, now) };
  }
  if (run.IsCancelled) return endRun(check, { ...run, Error: 'it was cancelled' }, Time);
  try {
    return run.WorkID === '' ? startRun(planning, check, run) : watchRun(planning, check, run);
  } catch (thrown) {
    if (!(thrown instanceof ShoalError)) throw thrown;
    // It has no result, so it is retried.
    const NextAt = [check.NextAt, new Date(now + hour_ms).toISOString()].sort()[0]!;
    return endRun(run.IsTrial ? check : { ...check, NextAt }, { ...run, Error: thrown.message }, Time);
  }
}

function startRun(planning: Planning, check: BackupCheck, run: BackupCheckRun): BackupCheck {
  const { view, Time, random, isDue, checks, Operations } = planning;
  const { Stack, Repository, BackupID } = check;
  const NodeID = fitNodeID(view, check.NodeID, needsItsNode(check));
  const unfit = whyNodeUnfit(view, NodeID);
  if (unfit) throw new ShoalError('unavailable', unfit);
  const hasTurn = ({ Run, BackupID: other }: BackupCheck) =>
    Run?.WorkID && Run.NodeID === NodeID && !other === !BackupID && !isDue(Date.parse(Run.StartedAt) + turn_ms);
  if ([...checks.values()].some(hasTurn) || awaitsBackups(planning, check, run)) return check;
  const isPruning = (work: VolumeWork) =>
    work.Status?.Step === 'forgetting' && work.Repository?.Location === Repository!.Location;
  if ([...view.list('VolumeWork')].some(isPruning)) return check;
  const ID = newID(random);
  const Run = { ...run, NodeID, WorkID: ID, StartedAt: Time };
  const Rate = volumeDataLabels.rate.read(view.cluster()?.Spec?.Labels);
  const VolumeWork = { ID, NodeID, Stack, Repository, Rate, ...orderOf(view, check, Run) };
  const Volumes = VolumeWork.TestRestore?.Volumes?.map((Name) => ({ Name }));
  if (Volumes) Operations.push({ Action: 'create', VolumeCopy: { ID, Purpose: 'staged', Stack, Volumes, NodeID } });
  Operations.push({ Action: 'create', VolumeWork });
  return { ...check, Run };
}

/** Between a repair and its check. `StartedAt` is the end of the repair then. */
function awaitsBackups({ view, now }: Planning, check: BackupCheck, { StartedAt }: BackupCheckRun): boolean {
  const pending =
    StartedAt === '' ? [] : backupsIn(view, check).filter(({ Run, NextAt }) => Run || Date.parse(NextAt) <= now);
  return pending.some(({ Last }) => (Last?.RequestedAt ?? '') < StartedAt);
}

function watchRun({ view, Time, isDue, Operations }: Planning, check: BackupCheck, run: BackupCheckRun): BackupCheck {
  const work = view.get('VolumeWork', run.WorkID);
  if (work === undefined) return { ...check, Run: null }; // the cluster's state was restored
  if (!hasWorkEnded(work.Status)) {
    const isLate = isDue(Date.parse(run.StartedAt) + run_ms_max);
    const obstacle = isLate ? `it did not finish within ${run_ms_max / hour_ms} hours` : whyNodeUnfit(view, run.NodeID);
    if (obstacle) throw new ShoalError('unavailable', obstacle);
    return check;
  }
  const { State, Err, Damage, Output, Snapshots, Warning } = work.Status!;
  const note = Warning && `${withHostPaths(view, Warning)}\n`;
  if (State === 'failed' && Snapshots.length === 0) throw new ShoalError('unavailable', Err);
  const ended = {
    ...run,
    Output: run.Output + note + Output,
    SnapshotID: Snapshots[0]?.ID ?? '',
    Error: Err || Damage,
  };
  if (work.TestRestore)
    return endRun(check, { ...ended, Command: work.TestRestore.Command?.Container?.Command ?? [] }, Time);
  if (run.Repair === '')
    return endRun({ ...check, Damage, IsRepaired: check.IsRepaired && Damage !== '' }, ended, Time);
  // New backups upload what the volumes still have of the lost data, which heals older snapshots too.
  for (const record of backupsIn(view, check))
    if (record.Location !== '') Operations.push(updateIfUnchanged('VolumeBackup', { ...record, NextAt: Time }));
  return { ...check, IsRepaired: true, Run: { ...ended, Repair: '', WorkID: '', StartedAt: Time } };
}

function endRun(check: BackupCheck, run: BackupCheckRun, EndedAt: string): BackupCheck {
  // The command that has failed stays on record for the next run, until one has a verdict of its own.
  const hasVerdict = run.Command.length > 0 ? !run.IsTrial && !run.IsCancelled : run.Error === '';
  const { Command } = check.Failure && !hasVerdict ? check.Last! : run;
  const ended = { ...check, Run: null, Last: { ...run, Command, WorkID: '', EndedAt } };
  if (run.IsTrial || run.IsCancelled) return ended;
  return { ...ended, Failure: run.Error, ...(run.Error === '' && { PassedAt: EndedAt, Passes: check.Passes + 1 }) };
}

/** A test restore stays on the node of the data, which may not be allowed elsewhere. Managers have the repository's password anyway. */
const needsItsNode = ({ BackupID, Repository }: BackupCheck) => BackupID !== '' || isFolder(Repository!.Location);
