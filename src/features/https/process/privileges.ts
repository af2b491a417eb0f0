import { readdirSync, writeFileSync } from 'node:fs';
import { getPriority, setPriority } from 'node:os';
import { messageOf, ShoalError } from '../../../model/errors.js';
import { tryReadFile } from '../../../model/optional-file.js';

const ownUser = 'shoal-http';
const nobody = { uid: 65534, gid: 65534 };

/** Gives up what it has inherited of the daemon's precedence: clients must not take the processor or the memory from heartbeats. */
export function givePrecedenceBack(): void {
  for (const thread of readdirSync('/proc/self/task').map(Number)) if (getPriority(thread) < 0) setPriority(thread, 0);
  if (Number(tryReadFile('/proc/self/oom_score_adj')) < 0) writeFileSync('/proc/self/oom_score_adj', '0');
}

/** The user `shoal-http` of the text of /etc/passwd; without one, nobody. */
export function entranceUser(passwd: string): { uid: number; gid: number } {
  const [, uid, gid] = new RegExp(`^${ownUser}:[^:]*:([1-9]\\d*):([1-9]\\d*):`, 'm').exec(passwd) ?? [];
  return uid === undefined ? nobody : { uid: Number(uid), gid: Number(gid) };
}

/** Changes the real, effective and saved ids, with which all capabilities go. A daemon that is not root has no other user to give. */
export function dropRoot(): void {
  if (process.geteuid!() !== 0) return;
  const { uid, gid } = entranceUser(tryReadFile('/etc/passwd') ?? '');
  try {
    process.setgroups!([]);
    process.setgid!(gid);
    process.setuid!(uid);
  } catch (error) {
    const remedy = 'give the daemon the capabilities SETUID and SETGID';
    throw new ShoalError(
      'failed-precondition',
      `it cannot change from root to user ${uid} (${messageOf(error)}): ${remedy}`,
    );
  }
}
