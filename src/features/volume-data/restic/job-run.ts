import { once } from 'node:events';
import type { Duplex } from 'node:stream';
import type { Clock } from '../../../model/async/clock.js';
import { encodeLogFrame } from '../../../model/encoding/log-frames.js';
import { ShoalError } from '../../../model/errors.js';
import type { BackupSnapshot } from '../../../model/types.js';
import { jsonLines } from '../../../worker/engine/json-lines.js';
import type { RepositoryUse } from '../machine/backup-machine.js';
import { type Job, type JobReport, jobFrames } from './job.js';

/** For restic to take its lock away. */
const farewell_ms = 15_000;
/** So much of a dump waits in memory before its command has to. */
const buffered_bytes_max = 16 * 1024 * 1024;

/** Resolves once all of a dump is written, and only if its command has succeeded, with the error messages that it printed. */
export type DumpSource = (write: (data: Buffer) => Promise<void> | undefined, signal: AbortSignal) => Promise<string>;

type Listener = Pick<RepositoryUse, 'signal' | 'onData' | 'onProgress' | 'onLockedOut' | 'onFinding'>;

/** Gives a job to the program at the other end of `channel`. Resolves with the snapshots that it has reported. */
export async function runJob(
  channel: Duplex,
  job: Job,
  { use, clock, dump }: { use: Listener; clock: Clock; dump?: DumpSource | undefined },
): Promise<BackupSnapshot[]> {
  const ending = new AbortController();
  let cancelDeadline = () => {};
  const end = (reason: unknown) => {
    if (ending.signal.aborted) return;
    ending.abort(reason);
    channel.end();
    cancelDeadline = clock.after(farewell_ms, () => channel.destroy());
  };
  const send = (kind: number, data: Buffer) => {
    ending.signal.throwIfAborted();
    channel.write(encodeLogFrame(kind, data));
    if (channel.writableLength <= buffered_bytes_max) return undefined;
    return once(channel, 'drain', { signal: ending.signal }).then(() => {});
  };
  const onAbort = () => end(new ShoalError('unavailable', 'the work was cancelled'));
  use.signal.addEventListener('abort', onAbort);
  if (use.signal.aborted) onAbort();
  try {
    await send(jobFrames.job, Buffer.from(JSON.stringify(job)));
    const snapshots: BackupSnapshot[] = [];
    for await (const report of jsonLines(channel) as AsyncGenerator<JobReport>) {
      if (report.is === 'done') return snapshots;
      if (report.is === 'failed') throw new ShoalError(report.code, report.message);
      if (report.is === 'snapshot') snapshots.push(report.snapshot);
      else if (report.is === 'data') await use.onData?.(Buffer.from(report.base64, 'base64'));
      else if (report.is === 'progress') use.onProgress(report);
      else if (report.is === 'lock') use.onLockedOut(report.isLockedOut);
      else if (report.is === 'finding') use.onFinding?.(report.finding);
      else
        dump?.((data) => send(jobFrames.data, data), ending.signal)
          .then((errors) => send(jobFrames.whole, Buffer.from(errors)))
          .catch(end);
    }
    throw new ShoalError('unavailable', 'the container of restic was stopped');
  } catch (error) {
    throw ending.signal.aborted ? ending.signal.reason : error;
  } finally {
    use.signal.removeEventListener('abort', onAbort);
    ending.abort();
    cancelDeadline();
    use.onLockedOut(false);
  }
}
