import { messageOf, ShoalError } from '../../../model/errors.js';
import type { BackupRepository } from '../../../model/types.js';
import { volumeNamesOf } from '../../../model/volume/copies.js';
import type { RepositoryUse } from '../machine/backup-machine.js';
import { takeConsistentState } from '../work/consistent-state.js';
import type { WorkContext } from '../work/work-context.js';

/** A list is one entry in Raft's log. */
export const listedSnapshots_max = 300;

/** Saves a consistent state of the volumes, or the output of a command, and then forgets the snapshots that are no longer to be kept. */
export async function backUp(context: WorkContext): Promise<void> {
  const { work, report } = context;
  const { Series, Command, TaskID, Keep, ExpectsRepository } = given(work.Backup, 'what to back up');
  const { backups, use } = open(context, work.Repository);
  // First, so that no task stands still for a backup that cannot be saved.
  await backups.prepare(use, { series: Series, mayCreate: !ExpectsRepository });
  const isDump = Command.length > 0;
  const time_ms = isDump ? context.clock.now() : await stage(context);
  report({ Step: 'saving', DoneBytes: 0 });
  const source = isDump ? { taskID: TaskID, command: Command } : { copyID: work.CopyID };
  const snapshot = await backups.save(use, {
    series: Series,
    stack: work.Stack,
    time_ms,
    volumes: volumeNamesOf(work),
    source,
  });
  report({ Snapshots: [snapshot], DoneBytes: snapshot.Size, TotalBytes: snapshot.Size });
  if (!Object.values(Keep).some((count) => count > 0)) return;
  report({ Step: 'forgetting' });
  await backups.forget(use, Series, Keep).catch((error) => {
    report({ Warning: `older backups were not removed: ${messageOf(error)}` });
  });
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
  const Snapshots = found.slice(-listedSnapshots_max);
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

function open({ machine, work, order, signal, report }: WorkContext, repository: BackupRepository | null | undefined) {
  const use: RepositoryUse = {
    workID: work.ID,
    location: given(repository, 'the repository').Location,
    access: given(order.Access, "the repository's password; does its secret still exist?"),
    rate: work.Rate,
    signal,
    onProgress: ({ done_bytes, total_bytes }) => report({ DoneBytes: done_bytes, TotalBytes: total_bytes }),
    onLockedOut: (IsLockedOut) => report({ IsLockedOut }),
  };
  return { backups: machine.backups, use };
}

function given<Value>(value: Value | null | undefined, what: string): Value {
  if (value === null || value === undefined)
    throw new ShoalError('failed-precondition', `the node was not told ${what}`);
  return value;
}
