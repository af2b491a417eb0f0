import { ShoalError } from '../../../../model/errors.js';
import { copyVolumeName } from '../../../../model/volume/copies.js';
import { open } from '../../restic/actions.js';
import type { WorkContext } from '../../work/work-context.js';

/** Has the file `dump` for the command. */
const dumpDirectory = '/backup';

export function checkRepository(context: WorkContext): Promise<void> {
  const { backups, use } = open(context, context.work.Repository);
  return backups.check(use, context.work.Check!);
}

/** Restores a snapshot into the work's copy, runs the owner's command on that, and removes it. */
export async function testRestore(context: WorkContext): Promise<void> {
  const { machine, work, report } = context;
  const { SnapshotID, Volumes, Command } = work.TestRestore!;
  const { backups, use } = open(context, work.Repository);
  const [snapshot, another] = (await backups.list(use)).filter(
    (one) =>
      one.ID.startsWith(SnapshotID) && one.Stack === work.Stack && one.Volumes.some((name) => Volumes.includes(name)),
  );
  if (!snapshot || another)
    throw new ShoalError(
      'not-found',
      `the repository has ${another ? 'more than one' : 'no'} snapshot ${SnapshotID} of these volumes`,
    );
  const names = snapshot.IsDump ? snapshot.Volumes.slice(0, 1) : snapshot.Volumes;
  report({ Step: 'restoring', Snapshots: [snapshot] });
  await machine.remove(work.CopyID); // after a restart of the daemon, the command may have changed it
  try {
    const volumes = names.map((name) => ({ name, source: name }));
    await backups.restore(use, { snapshotID: snapshot.ID, copyID: work.CopyID, volumes, isTest: true });
    if (Command === null) return;
    const wanted = snapshot.IsDump
      ? [{ Source: names[0]!, Target: dumpDirectory, VolumeOptions: null }]
      : Command.Container!.Mounts;
    const mounts = wanted
      .filter(({ Source }) => names.includes(Source))
      .map(({ Source, Target, VolumeOptions }) => ({
        ...{ Type: 'volume', Source: copyVolumeName(work.CopyID, Source), Target },
        VolumeOptions: { NoCopy: true, Subpath: VolumeOptions?.Subpath || undefined },
      }));
    if (mounts.length === 0)
      throw new ShoalError('failed-precondition', 'the service mounts no volume of the snapshot');
    report({ Step: 'running the command', TotalBytes: 0 });
    await backups.runIsolated(use, Command, mounts);
  } finally {
    await machine.remove(work.CopyID).catch(() => {}); // the leader orders that too, until it succeeds
  }
}
