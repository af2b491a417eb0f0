import { ShoalError } from '../../../../model/errors.js';
import type { KeyChange } from '../../machine/backup-machine.js';
import { type Restic, resticCodes } from './restic.js';
import { secretFile } from './secret-file.js';

const lockWait_ms = 10 * 60_000;

/** Not `key passwd`: a node that dies in that leaves nobody knowing which password works. */
export async function changeKeys(restic: Restic, change: KeyChange['change'], passwords: string[]): Promise<void> {
  for (const password of passwords)
    await changeKey(restic, change, secretFile('other-password', Buffer.from(password, 'base64')));
}

async function changeKey(restic: Restic, change: KeyChange['change'], file: string): Promise<void> {
  const run = async (...args: string[]) =>
    restic.check(await restic.runWithLock(['key', ...args], lockWait_ms), 'change the password of');
  let key = await findKey(restic, file);
  if (change === 'add' && key === undefined) {
    await run('add', `--new-password-file=${file}`, '--user=shoal');
    if (!(await findKey(restic, file)))
      throw new ShoalError('unavailable', `the new password does not open ${restic.name}`);
  }
  // Several keys may have one password. restic refuses to remove the key that it has opened the repository with.
  while (change === 'remove' && key !== undefined) {
    await run('remove', key);
    const next = await findKey(restic, file);
    if (next === key) throw new ShoalError('unavailable', `${restic.name} has kept the key of the old password`);
    key = next;
  }
}

/** The ID of a key that the password opens. */
async function findKey(restic: Restic, passwordFile: string): Promise<string | undefined> {
  let keys: { id: string; current: boolean }[] = [];
  const onMessage = (message: unknown) => {
    if (Array.isArray(message)) keys = message;
  };
  const outcome = await restic.run(['key', 'list', '--no-lock', `--password-file=${passwordFile}`], {
    onMessage,
    isBrief: true,
  });
  if (outcome.code !== resticCodes.wrongPassword) restic.check(outcome, 'open');
  return keys.find(({ current }) => current)?.id;
}
