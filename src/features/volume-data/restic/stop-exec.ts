import { readdir, readFile } from 'node:fs/promises';
import type { Clock } from '../../../model/async/clock.js';
import { waitAtMost } from '../../../model/async/pause.js';

const round_ms = 500;
const termRounds = 10;

/**
 * Ends the processes of an exec, for which the engine has no call. Children go first, so that their parents reap them: PostgreSQL as PID 1 takes an orphan
 * that was killed for a crashed backend, and restarts. Does nothing if this daemon does not see the host's processes.
 */
export async function stopExec(clock: Clock, containerID: string, execPID: number): Promise<void> {
  for (let round = 0; execPID > 0 && round <= termRounds + 1; round++) {
    const all = await sessionProcesses(containerID, execPID);
    if (all.length === 0) return;
    const childless = all.filter(({ pid }) => !all.some(({ parent }) => parent === pid));
    for (const { pid } of round > termRounds ? all : childless)
      try {
        process.kill(pid, round < termRounds ? 'SIGTERM' : 'SIGKILL');
      } catch {} // it has ended
    await waitAtMost(clock, round_ms, () => {});
  }
}

/** Each exec is a session of its own. The control group proves that the number means the same here as to the engine. */
async function sessionProcesses(containerID: string, sessionID: number) {
  const found: { pid: number; parent: number }[] = [];
  for (const pid of (await readdir('/proc')).map(Number).filter(Boolean)) {
    const read = (file: string) => readFile(`/proc/${pid}/${file}`, 'latin1').catch(() => '');
    const [state, parent, , session] = (await read('stat')).replace(/.*\) /s, '').split(' ');
    if (state !== 'Z' && Number(session) === sessionID && (await read('cgroup')).includes(containerID))
      found.push({ pid, parent: Number(parent) });
  }
  return found;
}
