import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ShoalError } from '../../../../model/errors.js';
import { openRootFolder, syncFileSystem } from '../../copier/system-calls.js';
import { emptyFolder } from '../../copier/tree-receiver.js';
import { folderInSnapshot, places, type TaskOf } from '../job.js';
import { requireRoom } from './disk-room.js';
import { askForSnapshots } from './repository-jobs.js';
import { type Restic, type ResticMessage, resticCodes } from './restic.js';
import { describeSnapshot, type ResticSnapshot, roomOf } from './snapshot-tags.js';

const checkEvery_ms = 100;
/** Little waits in memory then: another program's fsync, such as Raft's, may have to wait for it. */
const flushEvery_ms = 500;

/** Fills a copy, and marks it as complete once all of it is verified and on disk. */
export async function restore(restic: Restic, { snapshotID, sources }: TaskOf<'restore'>): Promise<void> {
  const marker = join(places.state, 'complete');
  if (existsSync(marker)) return;
  const folders = sources.map((source) => places.restored + folderInSnapshot(source));
  const empty = () => {
    for (const folder of folders) emptyFolder(openRootFolder(folder), () => {});
  };
  empty();
  const [snapshot] = await askForSnapshots(restic, [snapshotID], { isBrief: true });
  if (snapshot === undefined)
    throw new ShoalError('not-found', `the repository ${restic.name} has no snapshot ${snapshotID}`);
  const selection = select(snapshot, sources, folders[0]!);
  const needed_bytes = sources.reduce((sum, source) => sum + roomOf(snapshot, source), 0);
  requireRoom(folders[0]!, 'the backup', needed_bytes);
  const roots = folders.map(openRootFolder);
  try {
    await fill(restic, selection, folders[0]!, roots[0]!);
  } catch (error) {
    empty();
    throw error;
  }
  for (const root of roots) await syncFileSystem(root);
  writeFileSync(marker, '');
  await syncFileSystem(openRootFolder(places.state));
}

/** The arguments that say what is restored, and where to. restic would restore nothing, and succeed, for a volume that the snapshot lacks. */
function select(snapshot: ResticSnapshot, sources: readonly string[], firstFolder: string): string[] {
  const { ID, IsDump } = describeSnapshot(snapshot);
  const refusal = (what: string) => new ShoalError('failed-precondition', `the snapshot ${ID.slice(0, 8)} ${what}`);
  if (IsDump && sources.length > 1) throw refusal('is a dump, which fills one volume');
  if (IsDump) return [`${ID}:${snapshot.paths[0]}`, `--target=${firstFolder}`];
  const missing = sources.find((source) => !snapshot.paths.includes(folderInSnapshot(source)));
  if (missing !== undefined) throw refusal(`has no volume ${missing}`);
  return [ID, `--target=${places.restored}`, ...sources.map((source) => `--include=${folderInSnapshot(source)}`)];
}

async function fill(restic: Restic, selection: string[], folder: string, root: number): Promise<void> {
  const ending = new AbortController();
  const end = (error: unknown) => ending.abort(error);
  let flushing: Promise<void> | undefined;
  const timers = [
    setInterval(() => {
      try {
        requireRoom(folder, 'the backup');
      } catch (error) {
        end(error);
      }
    }, checkEvery_ms),
    setInterval(() => {
      flushing ??= syncFileSystem(root)
        .catch(end)
        .finally(() => (flushing = undefined));
    }, flushEvery_ms),
  ];
  const onMessage = (said: unknown) => {
    const { message_type, bytes_restored: done_bytes = 0, total_bytes = 0 } = said as ResticMessage;
    if (message_type === 'status' || message_type === 'summary')
      restic.report({ is: 'progress', done_bytes, total_bytes });
    if (message_type === 'error')
      end(new ShoalError('unavailable', `restic could not restore all files: ${restic.describe(said)}`));
  };
  // Each machine gives its own labels.
  const args = ['restore', ...selection, '--sparse', '--verify', '--exclude-xattr=security.selinux'];
  const options = { onMessage, signal: ending.signal };
  try {
    let outcome = await restic.runWithLock(args, 0, options);
    // Neither a dead node's lock nor a repository that is read-only may keep data from its owner. Without a lock, a prune can only make this fail.
    if (outcome.code === resticCodes.locked || outcome.complaint.includes('unable to create lock')) {
      restic.report({ is: 'lock', isLockedOut: false });
      outcome = await restic.run([...args, '--no-lock'], options);
    }
    restic.check(outcome, 'restore from');
  } finally {
    for (const timer of timers) clearInterval(timer);
    await flushing;
  }
  ending.signal.throwIfAborted();
}
