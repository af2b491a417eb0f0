import { once } from 'node:events';
import { createReadStream } from 'node:fs';
import { ShoalError } from '../../../../model/errors.js';
import { folderInSnapshot, places, type TaskOf, workerKeyAdvice } from '../job.js';
import type { Outcome } from './restic.js';
import { type Restic, type ResticRunOptions, resticCodes } from './restic.js';
import { describeSnapshot, ownTag, type ResticSnapshot } from './snapshot-tags.js';

/** The next backup tries again, and must not wait long for this one. */
const forgettingWait_ms = 300_000;
const listing_ms_max = 600_000;

/** Resolves with whether the repository exists. */
async function open(restic: Restic): Promise<boolean> {
  const outcome = await restic.run(['cat', 'config', '--no-lock'], { isBrief: true });
  if (outcome.code === resticCodes.missing || /bucket does not exist|Bucket not found/.test(outcome.complaint))
    return false;
  restic.check(outcome, 'open');
  return true;
}

export async function prepare(restic: Restic, mayCreate: boolean, checkIndex: () => Promise<void>): Promise<void> {
  await requireVersion(restic);
  if (await open(restic)) return void (await Promise.all([reportSnapshots(restic), checkIndex()]));
  if (mayCreate) return create(restic);
  const advice = restic.isWorkerKey
    ? `; ${workerKeyAdvice}`
    : ', which had backups before; mount it, or create one with `restic init`';
  throw new ShoalError('not-found', `there is no repository at ${restic.name}${advice}`);
}

async function create(restic: Restic): Promise<void> {
  const outcome = await restic.run(['init'], { isBrief: true });
  // Another may have been faster.
  if (outcome.code !== 0 && !(await open(restic))) restic.check(outcome, 'create');
}

/** Older ones have other exit codes, and lack options that a restore needs. */
async function requireVersion(restic: Restic): Promise<void> {
  let version = 'unknown';
  await restic.run(['version'], {
    onMessage: (message) => (version = String((message as { version: unknown }).version)),
  });
  const [major = 0, minor = 0] = version.split('.').map(Number);
  if (major > 0 || minor >= 18) return;
  throw new ShoalError('failed-precondition', `backups need restic 0.18 or newer; the backup image has ${version}`);
}

export async function forget(restic: Restic, { snapshotIDs }: TaskOf<'forget'>): Promise<void> {
  await removeSnapshots(restic, snapshotIDs, forgettingWait_ms);
  // Not `forget --prune`, which in restic 0.18 also deletes the data of snapshots that it has failed to remove.
  restic.check(await restic.runWithLock(['prune'], forgettingWait_ms), 'clean up');
}

/** Looks whether they are gone, as restic 0.18 exits with 0 either way. */
export async function removeSnapshots(restic: Restic, ids: readonly string[], lockWait_ms: number): Promise<void> {
  if (!ids.every((id) => /^[\da-f]{64}$/.test(id))) throw new ShoalError('invalid-argument', 'invalid snapshot ID');
  const { code, complaint } = await restic.runWithLock(['forget', ...ids], lockWait_ms);
  const all = await askForSnapshots(restic, [], { signal: AbortSignal.timeout(listing_ms_max) });
  const left = all.find(({ id }) => ids.includes(id));
  if (left) restic.check({ code: code || 1, complaint }, `remove the snapshot ${left.id.slice(0, 8)} from`);
}

export async function list(restic: Restic): Promise<void> {
  // A long list takes its time, which a server that does not answer should not get.
  if (!restic.name.startsWith('/')) await requireRepository(restic);
  await reportSnapshots(restic);
}

export async function requireRepository(restic: Restic, mayCreate = false): Promise<void> {
  if (await open(restic)) return;
  if (!mayCreate) throw new ShoalError('not-found', `there is no repository at ${restic.name}`);
  await create(restic);
}

async function reportSnapshots(restic: Restic): Promise<void> {
  const found = await askForSnapshots(restic, [`--tag=${ownTag}`], { signal: AbortSignal.timeout(listing_ms_max) });
  const snapshots = found.map(describeSnapshot).sort((one, other) => Date.parse(one.Time) - Date.parse(other.Time));
  for (const snapshot of snapshots) restic.report({ is: 'snapshot', snapshot });
}

export async function readDump(restic: Restic, { snapshotID, name }: TaskOf<'read'>): Promise<void> {
  const file = `${places.scratch}/dump`;
  const args = ['dump', '--no-lock', `--target=${file}`, snapshotID, `${folderInSnapshot(name)}/dump`];
  restic.check(await restic.run(args), 'read');
  for await (const part of createReadStream(file)) {
    restic.report({ is: 'data', base64: part.toString('base64') });
    if (process.stdout.writableNeedDrain) await once(process.stdout, 'drain');
  }
}

export async function askForSnapshots(
  restic: Restic,
  filter: string[],
  options: ResticRunOptions,
): Promise<ResticSnapshot[]> {
  let found: ResticSnapshot[] = [];
  const onMessage = (message: unknown) => {
    if (Array.isArray(message)) found = message;
  };
  restic.check(await restic.run(['snapshots', '--no-lock', ...filter], { ...options, onMessage }), 'read');
  return found;
}

export async function requireSnapshot(restic: Restic, id: string): Promise<ResticSnapshot> {
  const [snapshot] = await askForSnapshots(restic, ['--', id], { isBrief: true });
  if (snapshot === undefined) throw new ShoalError('not-found', `the repository ${restic.name} has no snapshot ${id}`);
  return snapshot;
}

/** Downloads all data below the path, which restic compares with its checksums. */
export const readAndDiscard = (restic: Restic, snapshotID: string, path: string): Promise<Outcome> =>
  restic.run(['dump', '--no-lock', '--no-cache', '--target=/dev/null', snapshotID, path]);
