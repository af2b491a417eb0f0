import { closeSync, existsSync, mkdirSync, openSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ShoalError } from '../../../../model/errors.js';
import { findSuspicion } from '../../backups/suspect-snapshots.js';
import { closing, openRootFolder, startWriteBack } from '../../copier/system-calls.js';
import { measureVolume } from '../../copier/volume-size.js';
import { damagedRepositoryText } from '../../machine/backup-machine.js';
import { folderInSnapshot, places, type TaskOf } from '../job.js';
import { requireRoom } from './disk-room.js';
import { isOnDiskOf } from './own-disk.js';
import { excludeUnselected } from './path-patterns.js';
import { askForSnapshots, readAndDiscard, removeSnapshots } from './repository-jobs.js';
import { type Restic, type ResticMessage, resticCodes } from './restic.js';
import { describeSnapshot, tagsOf, textTag } from './snapshot-tags.js';

/** restic takes a lock as stale after 30 minutes, so that of a dead node is outlasted. */
const lockWait_ms = 35 * 60_000;
/** Longer than restic's own retries. */
const standstill_ms_max = 45 * 60_000;
const checkEvery_bytes = 4 * 1024 ** 2;

/** Is given the function that takes the parts of a dump, and then, if it is whole, its command's error messages. */
export type DumpInput = (take: (data: Buffer | string) => void) => void;

export async function save(restic: Restic, task: TaskOf<'save'>, dumpInput: DumpInput): Promise<void> {
  const { series, volumes, isDump, baseline, live, direct = [] } = task;
  const paths = (isDump ? volumes.slice(0, 1) : volumes).map(folderInSnapshot);
  const errors = isDump ? await receiveDump(restic, paths[0]!, dumpInput) : '';
  if (!isDump && Object.keys(live).length < volumes.length && !existsSync(join(places.state, 'complete')))
    throw new ShoalError('failed-precondition', `the copy of ${volumes.join(', ')} on this node is incomplete`);
  if (task.origins && isOnDiskOf(task.origins)) restic.report({ is: 'finding', finding: { IsOnOwnDisk: true } });
  const sizes = paths.map((path) => closing(openRootFolder(path), (root) => measureVolume(root, () => {})));
  const tags = tagsOf(task, sizes, errors);
  const time = new Date(task.time_ms).toISOString();
  const planned = { id: '', time, hostname: series, paths, tags };
  const Size = sizes.reduce((sum, { length_bytes }) => sum + length_bytes, 0);
  tags.push(...textTag('suspect', baseline ? findSuspicion({ ...describeSnapshot(planned), Size }, baseline) : ''));
  // restic skips the files that have the inode and change time of the parent snapshot. Those of a copy never do, and a damaged parent may lack their data.
  const force = direct.length === 0 || restic.isDamaged ? ['--force'] : [];
  const summary = await createSnapshot(restic, { ...task, tags, total_bytes: Size }, [
    ...force,
    ...excludeUnselected(live),
    ...paths,
  ]);
  const saved = { ...planned, id: summary.snapshot_id!, summary };
  restic.report({ is: 'snapshot', snapshot: describeSnapshot(saved) });
}

type NewSnapshot = Pick<TaskOf<'save'>, 'series' | 'time_ms' | 'direct'> & { tags: string[]; total_bytes: number };

const vanishedError =
  /(?:no such file or directory|not a directory|too many levels of symbolic links|changed type, refusing to archive)$/;

/** A task has removed or replaced the file since restic listed its directory. */
const hasVanished = ({ item = '', error }: ResticMessage, direct: readonly string[]) =>
  direct.some((name) => item.startsWith(`${folderInSnapshot(name)}/`)) && vanishedError.test(error?.message ?? '');

/** Resolves with the summary of a snapshot that has every file. */
export async function createSnapshot(restic: Restic, task: NewSnapshot, selection: string[]): Promise<ResticMessage> {
  const { series, tags, total_bytes, direct = [] } = task;
  const time = new Date(task.time_ms).toISOString().replace('T', ' ').slice(0, -1);
  const args = ['--no-scan', `--host=${series}`, `--time=${time}`, ...tags.map((tag) => `--tag=${tag}`), ...selection];
  const ending = new AbortController();
  const end = (why: string) => ending.abort(new ShoalError('unavailable', why));
  const standstill = setTimeout(
    () => end(`the repository ${restic.name} has stopped accepting data`),
    standstill_ms_max,
  );
  let summary: ResticMessage | undefined;
  let before_bytes = -1;
  let [lacksFiles, haveFilesVanished] = [false, false];
  const onMessage = (said: unknown) => {
    const message = said as ResticMessage;
    const { message_type, bytes_done: done_bytes = 0 } = message;
    if (message_type === 'error' && hasVanished(message, direct)) {
      haveFilesVanished = true;
      return;
    }
    if (message_type === 'summary') summary = message;
    lacksFiles ||= message_type === 'error';
    // It would go on, and make a snapshot without that file.
    if (message_type === 'error') end(`restic could not save all files: ${restic.describe(message)}`);
    if (message_type !== 'status' || done_bytes === before_bytes) return;
    before_bytes = done_bytes;
    standstill.refresh();
    restic.report({ is: 'progress', done_bytes, total_bytes });
  };
  try {
    const outcome = await restic.runWithLock(['backup', ...args], lockWait_ms, { onMessage, signal: ending.signal });
    ending.signal.throwIfAborted();
    const isIncomplete = outcome.code === resticCodes.incomplete;
    if (!isIncomplete || !haveFilesVanished) restic.check(outcome, isIncomplete ? 'save all files in' : 'save in');
    if (!summary?.snapshot_id) throw new ShoalError('unavailable', 'restic exited without a snapshot');
    if (restic.isDamaged) await readBack(restic, summary.snapshot_id);
    return summary;
  } catch (error) {
    if (lacksFiles || summary?.snapshot_id) await removeIncomplete(restic, task);
    throw error;
  } finally {
    clearTimeout(standstill);
  }
}

/** restic uploads nothing that its index lists, so a new snapshot may refer to corrupt data. */
async function readBack(restic: Restic, snapshotID: string): Promise<void> {
  const { code, complaint } = await readAndDiscard(restic, snapshotID, '/');
  if (code !== 0)
    throw new ShoalError(
      'failed-precondition',
      `${damagedRepositoryText}; the new snapshot cannot be read back: ${complaint}`,
    );
}

/** By its time: a restic that is interrupted may have saved it without saying so. */
async function removeIncomplete(restic: Restic, { series, time_ms }: NewSnapshot): Promise<void> {
  for (const { id, time } of await askForSnapshots(restic, [`--host=${series}`], {})) {
    if (Date.parse(time) === time_ms) await removeSnapshots(restic, [id], lockWait_ms);
  }
}

/** restic starts only when all of it is in a file. From a pipe it would take any end for that of the data, and a slow server would hold up the command. */
function receiveDump(restic: Restic, folder: string, dumpInput: DumpInput): Promise<string> {
  mkdirSync(folder);
  const file = openSync(join(folder, 'dump'), 'wx');
  let [done_bytes, checked_bytes] = [0, 0];
  return new Promise<string>((resolve, reject) => {
    restic.stopping.addEventListener('abort', () => reject(restic.stopping.reason));
    dumpInput((data) => {
      try {
        if (typeof data === 'string') return resolve(data);
        writeFileSync(file, data);
        done_bytes += data.length;
        if (done_bytes - checked_bytes < checkEvery_bytes) return;
        checked_bytes = done_bytes;
        startWriteBack(file);
        requireRoom(folder, 'the output of the backup command');
        restic.report({ is: 'progress', done_bytes, total_bytes: 0 });
      } catch (error) {
        dumpInput(() => {});
        reject(error);
      }
    });
    restic.report({ is: 'ready' });
  }).finally(() => {
    dumpInput(() => {});
    closeSync(file);
  });
}
