import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ShoalError } from '../../../../model/errors.js';
import { openRootFolder, syncFileSystem } from '../../copier/system-calls.js';
import { emptyFolder } from '../../copier/tree-receiver.js';
import { folderInSnapshot, places, type TaskOf } from '../job.js';
import { requireRoom, shortageAt } from './disk-room.js';
import { requireSoundTree } from './files-job.js';
import { readAndDiscard, requireSnapshot } from './repository-jobs.js';
import { type Restic, type ResticMessage, resticCodes } from './restic.js';
import { describeSnapshot, type ResticSnapshot, roomOf } from './snapshot-tags.js';

const checkEvery_ms = 100;
/** Little waits in memory then: another program's fsync, such as Raft's, may have to wait for it. */
const flushEvery_ms = 500;

/** Fills a copy, and marks it as complete once all of it is verified and on disk. */
export async function restore(
  restic: Restic,
  { snapshotID, sources, isTest, shortageAdvice }: TaskOf<'restore'>,
): Promise<void> {
  const marker = join(places.state, 'complete');
  if (existsSync(marker)) return;
  const folders = sources.map((source) => places.restored + folderInSnapshot(source));
  const empty = () => {
    for (const folder of folders) emptyFolder(openRootFolder(folder), () => {});
  };
  empty();
  const snapshot = await requireSnapshot(restic, snapshotID);
  const roomFor = (names: readonly string[]) => names.reduce((sum, name) => sum + roomOf(snapshot, name), 0);
  const unwritten = isTest && shortageAt(folders[0]!, roomFor(sources)) ? describeSnapshot(snapshot).Direct : [];
  const written = sources.filter((source) => !unwritten.includes(source));
  const selection = select(snapshot, written, folders[0]!);
  if (unwritten.length > 0) await verifyByReading(restic, snapshot, unwritten);
  if (written.length === 0) return;
  requireRoom(folders[0]!, 'the backup', roomFor(written), shortageAdvice);
  await requireSoundTree(
    restic,
    snapshot.id,
    describeSnapshot(snapshot).IsDump ? snapshot.paths : written.map(folderInSnapshot),
  );
  const roots = folders.map(openRootFolder);
  try {
    await runRestore(restic, selection, folders[0]!, roots[0]!);
  } catch (error) {
    empty();
    throw error;
  }
  for (const root of roots) await syncFileSystem(root);
  writeFileSync(marker, '');
  await syncFileSystem(openRootFolder(places.state));
}

async function verifyByReading(restic: Restic, { id }: ResticSnapshot, volumes: readonly string[]): Promise<void> {
  for (const name of volumes) restic.check(await readAndDiscard(restic, id, folderInSnapshot(name)), 'restore from');
  const Warning = `The node has no room for a second copy of ${volumes.join(', ')}: all of that data was downloaded and verified, but not written, so a command does not see it.`;
  restic.report({ is: 'finding', finding: { Warning } });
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

/** Stops before the disk of `folder` loses its reserve. `root`: that folder, opened. */
export async function runRestore(restic: Restic, selection: string[], folder: string, root: number): Promise<void> {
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
