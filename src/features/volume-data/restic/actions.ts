import { buffer } from 'node:stream/consumers';
import { maskKnown, plainText, secretsWithin } from '../../../model/access/mask-output.js';
import { codeOf, messageOf, ShoalError } from '../../../model/errors.js';
import type { BackupRepository, BackupSnapshot } from '../../../model/types.js';
import { formatBytes } from '../../../model/units.js';
import { volumeNamesOf } from '../../../model/volume/copies.js';
import { volumeDirectoriesLabel } from '../../../model/volume/directories.js';
import { expiredReplacedData } from '../backups/replaced-data.js';
import { expiredSnapshots } from '../backups/retention.js';
import { imageSnapshotName, isClusterState, passphraseOf, stateName } from '../backups/state-snapshots.js';
import { isAlternative, isGood, sharesHistory } from '../backups/suspect-snapshots.js';
import type { InPlaceRequest, KeyChange, RepositoryUse, SaveRequest } from '../machine/backup-machine.js';
import { stagedVolumes } from '../machine/volume-paths.js';
import { SpoiledFreeze, takeConsistentState } from '../work/consistent-state.js';
import type { WorkContext } from '../work/work-context.js';
import { saveImages, unneededImages } from './save-images.js';

/** A list is one entry in Raft's log. */
export const listedSnapshots_max = 300;
const cancelCheck_ms = 1_000;

/** Of a host path that no label lists. More is rather a media library than an application's data, and could fill a disk or a bucket. */
const unasked_bytes_max = 10 * 1024 ** 3;

/** Saves a consistent state of the volumes, or the output of a command, and then forgets the snapshots that are no longer to be kept. */
export async function backUp(context: WorkContext): Promise<void> {
  const { work, report } = context;
  const order = given(work.Backup, 'what to back up');
  const { Series, Command, TaskID, ExpectsRepository } = order;
  const { backups, use } = open(context, work.Repository);
  use.isDamaged = order.IsRepositoryDamaged;
  use.onFinding = (finding) => {
    use.isDamaged ||= 'Damage' in finding;
    report(finding);
  };
  // First, so that no task stands still for a backup that cannot be saved.
  // A repository that a worker created would not open with the password.
  const earlier = await backups.prepare(use, {
    series: Series,
    mayCreate: !ExpectsRepository && !use.access.IsWorkerKey,
  });
  const isDump = Command.length > 0;
  const time_ms = work.CopyID === '' ? context.clock.now() : await stage(context);
  report({ Step: 'saving', DoneBytes: 0 });
  const secrets = isDump ? [...context.secretsOf(TaskID), ...secretsWithin(Command.join(' '))] : [];
  const source = isDump
    ? { taskID: TaskID, command: Command, stopsOnAbort: order.StopsCommand, secrets }
    : { copyID: work.CopyID };
  const subject = { Series, Volumes: volumeNamesOf(work), IsDump: isDump, Stack: work.Stack };
  const restored = earlier.find(({ ID, IsDump }) => ID === order.RestoredSnapshotID && IsDump === isDump);
  const good = earlier.filter((one) => isGood(one) && isAlternative(one, subject)).slice(-listedSnapshots_max);
  // A snapshot may have unmasked errors, which must still equal the masked ones. `findSuspicion` runs where the task's secrets must not go.
  const snapshots = (restored ? [restored] : good).map((one) => ({
    ...one,
    DumpErrors: maskKnown(plainText(one.DumpErrors), secrets),
  }));
  const request = {
    series: Series,
    stack: work.Stack,
    time_ms,
    volumes: volumeNamesOf(work),
    source,
    histories: order.Histories,
    ...(order.IsByStackToken && { isByStackToken: true }),
    direct: order.Direct,
    excluded: order.Excluded,
    images: order.Images.map(({ Reference }) => imageSnapshotName(Reference)),
    baseline: order.IsAccepted
      ? undefined
      : { snapshots, formerNode: order.FormerNode, mayBeEmpty: order.MayBeEmpty, known: order.Suspicion },
  };
  const snapshot = await (isClusterState(subject) ? saveState(context, use, request) : backups.save(use, request));
  report({ Snapshots: [snapshot], DoneBytes: snapshot.Size, TotalBytes: snapshot.Size });
  await saveImages(context, use, earlier);
  if (!Object.values(order.Keep).some((count) => count > 0)) return;
  // After damage, retention could keep incomplete snapshots in the place of sound ones.
  if (use.isDamaged || snapshot.Suspicion) return;
  const removable = earlier.filter((one) => one.IsByStackToken || !order.IsByStackToken);
  await applyRetention(context, removable, snapshot).catch((error) => {
    report({ Warning: `older backups were not removed: ${messageOf(error)}` });
  });
}

async function applyRetention(
  context: WorkContext,
  earlier: readonly BackupSnapshot[],
  snapshot: BackupSnapshot,
): Promise<void> {
  const history = [...earlier.filter((one) => sharesHistory(one, snapshot)), snapshot];
  const { Keep: keep, KeepWithinMilliseconds: within_ms, DefersRetention } = context.work.Backup!;
  const expired = expiredSnapshots(history, { keep, within_ms, now_ms: context.clock.now() });
  expired.push(...expiredReplacedData(earlier, snapshot));
  if (isClusterState(snapshot)) expired.push(...unneededImages([...earlier, snapshot], snapshot.Series, expired));
  const Expired = expired.slice(0, listedSnapshots_max).map(({ ID, Time }) => ({ ID, Time, IsRemoved: false }));
  context.report({ Expired });
  if (Expired.length > 0 && !DefersRetention) await forgetSnapshots(context, Expired);
}

/** Reports which are gone, also if it fails halfway. */
export async function forgetSnapshots(
  context: WorkContext,
  expired = context.work.Backup!.ExpiredIDs.map((ID) => ({ ID, Time: '' })),
): Promise<void> {
  const { work, report } = context;
  const { backups, use } = open(context, work.Repository);
  const reportLeft = (left: readonly { ID: string }[]) =>
    report({ Expired: expired.map((one) => ({ ...one, IsRemoved: !left.some(({ ID }) => ID === one.ID) })) });
  const ids = expired.map(({ ID }) => ID);
  report({ Step: 'forgetting' });
  await backups.forget(use, work.Backup!.Series, ids).catch(async (error) => {
    reportLeft(await backups.list(use).catch(() => expired));
    throw error;
  });
  reportLeft([]);
}

export async function reportSnapshots(context: WorkContext): Promise<void> {
  const { work, report } = context;
  const { backups, use } = open(context, work.Repository);
  const names = volumeNamesOf(work);
  const { IDPrefix = '', Series = '', Stacks = [], Path: path, Offset: offset = 0 } = work.SnapshotFilter ?? {};
  if (path)
    return report({ Files: await backups.listFiles(use, { snapshotID: IDPrefix, volume: names[0]!, path, offset }) });
  const found = (await backups.list(use)).filter(
    (snapshot) =>
      snapshot.ID.startsWith(IDPrefix) &&
      (Series === '' || snapshot.Series === Series) &&
      (Stacks.length === 0 || Stacks.includes(snapshot.Stack)) &&
      (names.length === 0 || snapshot.Volumes.some((name) => names.includes(name))),
  );
  // However many follow them, a restore needs the newest and the newest good one of each series.
  const needed = new Set(new Map(found.map((one) => [`${one.Series} ${isGood(one)}`, one])).values());
  const Snapshots = found
    .filter((one, at) => at >= found.length - listedSnapshots_max || needed.has(one))
    .map((one) => ({ ...one, Images: [] }));
  report({ Snapshots, OlderSnapshots: found.length - Snapshots.length });
}

export async function restoreSnapshot(context: WorkContext): Promise<void> {
  const { work } = context;
  const {
    Repository,
    SnapshotID,
    Sources,
    InPlace,
    ShortageAdvice: shortageAdvice,
  } = given(work.Restore, 'what to restore');
  if (InPlace) return runInPlace(context, 'check');
  const { backups, use } = open(context, Repository);
  const volumes = volumeNamesOf(work).map((name, at) => ({ name, source: Sources[at] ?? name }));
  await backups.restore(use, { snapshotID: SnapshotID, copyID: work.CopyID, volumes, shortageAdvice });
}

/** The part of a restore in place for which the tasks have stopped. */
export async function installSnapshot(context: WorkContext): Promise<void> {
  const { machine, work, report } = context;
  const IsUndecided = Boolean(work.Restore?.InPlace?.IsHalfDone || work.Status?.IsUndecided);
  report({ IsUndecided });
  const user = (await machine.users(volumeNamesOf(work))).find(({ isRunning }) => isRunning);
  if (user) throw new ShoalError('failed-precondition', `the container ${user.name} uses the data; stop it first`);
  await (IsUndecided ? runInPlace(context, 'resume') : beginInPlace(context));
}

/** It can be cancelled while the job says that no file has changed: only that knows of an attempt which was never reported. */
async function beginInPlace(context: WorkContext): Promise<void> {
  const cancellation = new AbortController();
  let isUntouched = false;
  const report: WorkContext['report'] = (status) => {
    if (status.IsUndecided !== undefined) isUntouched = !status.IsUndecided;
    context.report(status);
  };
  const signal = AbortSignal.any([context.signal, cancellation.signal]);
  const done = runInPlace({ ...context, report, signal }, 'begin').then(() => 'done');
  while ((await Promise.race([done, context.untilChange(cancelCheck_ms)])) !== 'done')
    if (isUntouched && context.work.Restore?.InPlace?.IsCancelled) cancellation.abort();
}

function runInPlace(context: WorkContext, step: InPlaceRequest['step']): Promise<void> {
  const { CopyID: restoreID, Stack: stack, Volumes: volumes, Restore } = context.work;
  const { Repository, SnapshotID: snapshotID, InPlace, RequiresEmptyDirectories: isRecovery } = Restore!;
  const { backups, use } = open(context, Repository);
  const { Path: path, Excluded: excluded } = InPlace!;
  return backups.restoreInPlace(use, { restoreID, snapshotID, stack, volumes, path, excluded, step, isRecovery });
}

export function changePassword(context: WorkContext, change: KeyChange['change']): Promise<void> {
  const { backups, use } = open(context, context.work.Repository);
  return backups.changeKeys(use, { change, ifMissing: context.work.Backup?.ExpectsRepository ? 'fail' : 'skip' });
}

export function addWorkerKey(context: WorkContext): Promise<void> {
  const { backups, use } = open(context, context.work.Repository);
  const ifMissing = context.work.Backup?.ExpectsRepository ? 'fail' : 'create';
  return backups.changeKeys(use, { change: 'add', ifMissing });
}

/** Fills the work's copy, on this node, with a state that the volumes had at one moment, and resolves with that moment. */
async function stage(context: WorkContext): Promise<number> {
  const { machine, work, signal, report, clock } = context;
  report({ Step: 'staging' });
  // A work that begins again may find its copy committed, and so closed to transfers.
  await machine.remove(work.CopyID);
  const peer = { nodeID: work.NodeID, address: '', name: 'this node' };
  const { Direct, Excluded: excluded } = work.Backup!;
  const volumes = stagedVolumes(volumeNamesOf(work), Direct, excluded);
  let measured = { largest: 0, withMostFiles: 0, length_bytes: 0 };
  const isTooLarge = () => work.Backup!.IsUnasked && measured.length_bytes > unasked_bytes_max;
  const onMeasured = (found: typeof measured) => {
    measured = found;
    if (isTooLarge()) void transfer.close();
  };
  const request = { workID: work.ID, copyID: work.CopyID, volumes, excluded, peer, rate: work.Rate };
  const transfer = await machine.send({ ...request, onMeasured }, signal);
  try {
    const { frozenAt_ms } = await takeConsistentState(context, transfer, volumes);
    return Math.floor(clock.now() - (clock.monotonic() - frozenAt_ms));
  } catch (error) {
    if (isTooLarge()) {
      report({ OversizedVolume: volumes[0]! });
      const text = `it has more than ${formatBytes(unasked_bytes_max)}, which is too much to include unasked`;
      throw new ShoalError(
        'failed-precondition',
        `${text}. A replicated service that writes to it can list it in the label ${volumeDirectoriesLabel}`,
      );
    }
    if (error instanceof SpoiledFreeze && error.isTooLong)
      report({ OversizedVolume: volumes[measured.withMostFiles]!, HasExceededPause: true });
    // A transfer to a new copy is refused only for lack of room.
    if (codeOf(error) === 'failed-precondition') report({ OversizedVolume: volumes[measured.largest]! });
    throw error;
  } finally {
    await transfer.close();
  }
}

export function open(
  { machine, work, order, signal, report }: WorkContext,
  repository: BackupRepository | null | undefined,
) {
  const use: RepositoryUse = {
    workID: work.ID,
    location: given(repository, 'the repository').Location,
    access: given(order.Access, "the repository's password; does its secret still exist?"),
    rate: work.Rate,
    signal,
    onProgress: ({ done_bytes, total_bytes }) => report({ DoneBytes: done_bytes, TotalBytes: total_bytes }),
    onLockedOut: (IsLockedOut) => report({ IsLockedOut }),
    onFinding: report,
  };
  return { backups: machine.backups, use };
}

function given<Value>(value: Value | null | undefined, what: string): Value {
  if (value === null || value === undefined)
    throw new ShoalError('failed-precondition', `the node was not told ${what}`);
  return value;
}

/** Saves the cluster's state, and reads it back. It is never suspect: it shrinks when services are removed. */
async function saveState(
  { machine, host }: WorkContext,
  use: RepositoryUse,
  request: SaveRequest,
): Promise<BackupSnapshot> {
  const file = await host?.backUpState?.(passphraseOf(use.access.Passphrase));
  if (file === undefined) throw new ShoalError('failed-precondition', 'its node is not a manager');
  const data = await buffer(file);
  const snapshot = await machine.backups.save(use, { ...request, source: { data }, baseline: undefined });
  if (data.equals(await machine.backups.readDump(use, snapshot.ID, stateName))) return snapshot;
  throw new ShoalError('unavailable', 'the repository returned data that differs from what was saved');
}
