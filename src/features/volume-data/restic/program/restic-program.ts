// volume-restic [MOUNT...]: does one job (../job.ts) with restic, as the first process of its container. It ends when its standard input does, and so with
// the daemon, and the kernel then ends restic. No symbolic link is followed in the given mounts.

import { LogFrameDecoder } from '../../../../model/encoding/log-frames.js';
import { codeOf, messageOf } from '../../../../model/errors.js';
import { requireCheckedMounts } from '../../copier/mount-identity.js';
import { type Job, type JobReport, jobFrames, places, usesPersistentCache } from '../job.js';
import { cacheDirectoryOf, trimCaches } from './cache.js';
import { checkOrRepair, dropLostPacks } from './check-job.js';
import { listSnapshotFiles } from './files-job.js';
import { restoreInPlace } from './in-place-job.js';
import { changeKeys } from './keys-job.js';
import { guardMounts } from './link-guard.js';
import { forget, list, prepare, readDump, requireRepository } from './repository-jobs.js';
import { Restic } from './restic.js';
import { restore } from './restore-job.js';
import { type DumpInput, save } from './save-job.js';

const frame_bytes_max = 32 * 1024 * 1024;
/** For restic to take its lock away. */
const farewell_ms = 10_000;

const report = (one: JobReport) => void process.stdout.write(`${JSON.stringify(one)}\n`);
const reportFailure = (error: unknown) => report({ is: 'failed', code: codeOf(error), message: messageOf(error) });

async function* readFrames() {
  const decoder = new LogFrameDecoder(frame_bytes_max, () => new Error('the daemon sent an unknown format'));
  for await (const chunk of process.stdin) yield* decoder.push(chunk);
}

async function work(restic: Restic, { task }: Job, onDump: DumpInput): Promise<void> {
  if (task.is === 'prepare') {
    await prepare(restic, task.mayCreate, () => dropLostPacks(restic));
    await changeKeys(restic, 'add', task.passwords);
  } else if (task.is === 'keys') {
    await requireRepository(restic, task.mayCreate);
    await changeKeys(restic, task.change, task.passwords);
  } else if (task.is === 'save') await save(restic, task, onDump);
  else if (task.is === 'forget') await forget(restic, task);
  else if (task.is === 'read') await readDump(restic, task);
  else if (task.is === 'list') await list(restic);
  else if (task.is === 'check') await checkOrRepair(restic, task);
  else if (task.is === 'files') await listSnapshotFiles(restic, task);
  else if (task.is === 'restore-in-place') await restoreInPlace(restic, task);
  else await restore(restic, task);
}

async function main(): Promise<void> {
  try {
    requireCheckedMounts();
    if (process.argv.length > 2) guardMounts(process.argv.slice(2));
  } catch (error) {
    return reportFailure(error);
  }
  const stopping = new AbortController();
  let working: Promise<void> | undefined;
  let takeDump: (data: Buffer | string) => void = () => {};
  const stop = async () => {
    stopping.abort(new Error('the container of restic was stopped'));
    setTimeout(() => process.exit(1), farewell_ms);
    await working;
    process.exit();
  };
  process.on('SIGTERM', stop);
  process.stdout.on('error', stop);
  const begin = async (job: Job) => {
    const restic = new Restic(job.repository, report, stopping.signal, cacheDirectoryOf(job));
    await work(restic, job, (take) => (takeDump = take)).finally(() => {
      if (usesPersistentCache(job.task)) trimCaches(places.caches);
    });
  };
  for await (const { stream, payload } of readFrames()) {
    if (stream !== jobFrames.job) takeDump(stream === jobFrames.data ? payload : payload.toString());
    else working = begin(JSON.parse(payload.toString())).then(() => report({ is: 'done' }), reportFailure);
  }
  await stop();
}

void main();
