// Checks take no lock, because restic's exclusive one would hold up every backup. A concurrent prune or a broken connection can then look like damage,
// so only what two runs in a row find counts.
import { ShoalError } from '../../../../model/errors.js';
import { places, type TaskOf } from '../job.js';
import { askForSnapshots, removeSnapshots } from './repository-jobs.js';
import type { Restic, ResticMessage } from './restic.js';
import { ownTag } from './snapshot-tags.js';

/** Outlasts the lock of a dead node. */
const lockWait_ms = 35 * 60_000;

/** It has the form of errors, and is the same for different ones. */
const resticAdvice = /^(?:\nThe repository |restic repair |Damaged pack files )/;

type CheckMessage = ResticMessage & { broken_packs?: string[]; suggest_repair_index?: boolean };

const common = (first: string[], second: string[]) => first.filter(Set.prototype.has, new Set(second));
const reportDamage = (restic: Restic, errors: string[]) =>
  restic.report({ is: 'finding', finding: { Damage: errors.slice(0, 3).join('; ') } });

/** Reports data files that are gone, and takes them out of the index: a backup would refer to them, and not upload their data again. */
export async function dropLostPacks(restic: Restic): Promise<void> {
  const first = await findLostPacks(restic);
  const errors = first.length === 0 ? [] : common(first, await findLostPacks(restic));
  if (errors.length === 0) return;
  reportDamage(restic, errors);
  // What is left of a truncated file would be dropped too. If the repository is locked, the next backup tries again.
  if (!errors.some((error) => error.includes('unexpected file size')))
    await restic.runWithLock(['repair', 'index', '--no-cache'], 0);
}

/** Only the first step of a check, which compares the cached index with a fresh list of files. The next one would read every snapshot. */
async function findLostPacks(restic: Restic): Promise<string[]> {
  const errors: string[] = [];
  const compared = new AbortController();
  const onLine = (line: string) => {
    if (/^pack \w+: (does not exist|unexpected file size)|error loading index/.test(line))
      errors.push(restic.describe(line));
    if (line.startsWith('check snapshots')) compared.abort();
  };
  try {
    const args = ['check', '--json=false', '--no-lock', '--with-cache'];
    const outcome = await restic.run(args, { onLine, signal: compared.signal });
    if (errors.length === 0) restic.check(outcome, 'check');
  } catch (error) {
    if (error !== compared.signal.reason) throw error;
  }
  return errors;
}

export async function checkOrRepair(restic: Restic, { Subset, Repair }: TaskOf<'check'>): Promise<void> {
  restic.check(await restic.run(['cat', 'config', '--no-lock'], { isBrief: true }), 'open');
  if (Repair === '') return reportDamage(restic, (await findDamage(restic, Subset)).errors);
  await dropDamagedData(restic);
  if (Repair === 'salvage') await salvageSnapshots(restic);
}

async function findDamage(restic: Restic, subset = '1/1') {
  const first = await runCheck(restic, subset);
  const second = first.errors.length === 0 ? first : await runCheck(restic, subset);
  const errors = common(first.errors, second.errors);
  if (errors.length === 0 && second.errors.length > 0)
    throw new ShoalError('unavailable', `two checks in a row found different errors, such as: ${second.errors[0]}`);
  return { ...second, errors, brokenPacks: common(first.brokenPacks, second.brokenPacks) };
}

async function runCheck(restic: Restic, subset: string) {
  const errors: string[] = [];
  let summary: CheckMessage = {};
  const onMessage = (said: unknown) => {
    const message = said as CheckMessage;
    if (message.message_type === 'summary') summary = message;
    if (message.message_type === 'error' && !resticAdvice.test(message.message ?? ''))
      errors.push(restic.describe(message));
  };
  const outcome = await restic.run(['check', '--no-lock', `--read-data-subset=${subset}`], { onMessage });
  const hasErrors = errors.length > 0 && outcome.complaint.includes('repository contains errors');
  if (!hasErrors) restic.check(outcome, 'check');
  const { broken_packs, suggest_repair_index: isIndexBroken } = summary;
  return { errors: hasErrors ? errors : [], brokenPacks: broken_packs ?? [], isIndexBroken };
}

const change = async (restic: Restic, ...args: string[]) =>
  restic.check(await restic.runWithLock(args, lockWait_ms), 'repair');

/** Afterwards the index lists only data that can be read, so the next backups upload the rest again. */
async function dropDamagedData(restic: Restic): Promise<void> {
  let damage = await findDamage(restic);
  if (damage.isIndexBroken) {
    await change(restic, 'repair', 'index');
    damage = await findDamage(restic);
  }
  const packs = damage.brokenPacks.filter((id) => !damage.errors.includes(`pack ${id}: does not exist`));
  process.chdir(places.scratch); // restic writes a copy of each pack there
  if (packs.length > 0) await change(restic, 'repair', 'packs', ...packs);
  await change(restic, 'repair', 'index');
}

/** What is left of a snapshot restores without an error, but has gaps in its files. So it loses the tag by which Shoal would offer it. */
async function salvageSnapshots(restic: Restic): Promise<void> {
  const before = await askForSnapshots(restic, [`--tag=${ownTag}`], {});
  await change(restic, 'repair', 'snapshots', `--tag=${ownTag}`);
  await change(restic, 'tag', `--tag=${ownTag},repaired`, `--remove=${ownTag}`);
  const after = await askForSnapshots(restic, [], {});
  const originals = after.flatMap(({ original, tags }) => (tags?.includes('repaired') ? original : []));
  const replaced = before.map(({ id }) => id).filter((id) => originals.includes(id));
  if (replaced.length > 0) await removeSnapshots(restic, replaced, lockWait_ms);
  const lines = before
    .filter(({ id }) => replaced.includes(id) || !after.some((one) => one.id === id))
    .map(({ id, time, hostname }) => `Removed the incomplete snapshot ${id.slice(0, 8)} of ${hostname}, ${time}\n`);
  restic.report({ is: 'finding', finding: { Output: lines.join('') } });
}
