import { maskKnown, plainText, secretsWithin } from '../../../model/access/mask-output.js';
import { messageOf, ShoalError } from '../../../model/errors.js';
import type { BackupRepository, BackupSnapshot } from '../../../model/types.js';
import { volumeNamesOf } from '../../../model/volume/copies.js';
import { expiredSnapshots } from '../backups/retention.js';
import { imageSnapshotName, isClusterState } from '../backups/state-snapshots.js';
import { isAlternative, isGood, sharesHistory } from '../backups/suspect-snapshots.js';
import type { RepositoryUse } from '../machine/backup-machine.js';
import { takeConsistentState } from '../work/consistent-state.js';
import type { WorkContext } from '../work/work-context.js';
import { saveImages, unneededImages } from './save-images.js';
import { saveState } from './save-state.js';

/** A list is one entry in Raft's log. */
export const listedSnapshots_max = 300;

/** Saves a consistent state of the volumes, or the output of a command, and then forgets the snapshots that are no longer to be kept. */
export async function backUp(context: WorkContext): Promise<void> {
  const { work, report } = context;
  const order = given(work.Backup, 'what to back up');
  const { Series, Command, TaskID, ExpectsRepository } = order;
  const { backups, use } = open(context, work.Repository);
  use.isDamaged = order.IsRepositoryDamaged;
  use.onFinding = (damage) => {
    use.isDamaged = true;
    report(damage);
  };
  // First, so that no task stands still for a backup that cannot be saved.
  const earlier = await backups.prepare(use, { series: Series, mayCreate: !ExpectsRepository });
  const isDump = Command.length > 0;
  const time_ms = isDump ? context.clock.now() : await stage(context);
  report({ Step: 'saving', DoneBytes: 0 });
  const secrets = isDump ? [...context.secretsOf(TaskID), ...secretsWithin(Command.join(' '))] : [];
  const source = isDump
    ? { taskID: TaskID, command: Command, stopsOnAbort: order.StopsCommand, secrets }
    : { copyID: work.CopyID };
  const subject = { Series, Volumes: volumeNamesOf(work), IsDump: isDump, Stack: work.Stack };
  const restored = earlier.find(({ ID, IsDump }) => ID === order.RestoredSnapshotID && IsDump === isDump);
  const good = earlier.filter((one) => isGood(one) && isAlternative(one, subject)).slice(-listedSnapshots_max);
  // Errors that were accepted before 0.5.0 are not masked, and must still equal today's. `findSuspicion` runs where the task's secrets must not go.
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
    images: order.Images.map(({ Reference }) => imageSnapshotName(Reference)),
    baseline: order.IsAccepted ? undefined : { snapshots, formerNode: order.FormerNode, mayBeEmpty: order.MayBeEmpty },
  };
  const snapshot = await (isClusterState(subject) ? saveState(context, use, request) : backups.save(use, request));
  report({ Snapshots: [snapshot], DoneBytes: snapshot.Size, TotalBytes: snapshot.Size });
  await saveImages(context, use, earlier);
  if (!Object.values(order.Keep).some((count) => count > 0)) return;
  // After damage, retention could keep incomplete snapshots in the place of sound ones. The warning is for managers of 0.3.0.
  const doubt = use.isDamaged ? 'the repository is damaged' : snapshot.Suspicion;
  if (doubt) return report({ Warning: `older backups were not removed: ${doubt}` });
  await applyRetention(context, earlier, snapshot).catch((error) => {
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
  const { IDPrefix = '', Series = '', Stacks = [] } = work.SnapshotFilter ?? {};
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
  const { Repository, SnapshotID, Sources } = given(work.Restore, 'what to restore');
  const { backups, use } = open(context, Repository);
  const volumes = volumeNamesOf(work).map((name, at) => ({ name, source: Sources[at] ?? name }));
  await backups.restore(use, { snapshotID: SnapshotID, copyID: work.CopyID, volumes });
}

/** Fills the work's copy, on this node, with a state that the volumes had at one moment, and resolves with that moment. */
async function stage(context: WorkContext): Promise<number> {
  const { machine, work, signal, report, clock } = context;
  report({ Step: 'staging' });
  // A work that begins again may find its copy committed, and so closed to transfers.
  await machine.remove(work.CopyID);
  const peer = { nodeID: work.NodeID, address: '', name: 'this node' };
  const request = { workID: work.ID, copyID: work.CopyID, volumes: volumeNamesOf(work), peer, rate: work.Rate };
  const transfer = await machine.send(request, signal);
  try {
    const { frozenAt_ms } = await takeConsistentState(context, transfer);
    return Math.floor(clock.now() - (clock.monotonic() - frozenAt_ms));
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
