import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { setPriority } from 'node:os';
import type { Logger } from 'winston';
import { messageOf } from '../../model/errors.js';
import type { NodeLimitations } from '../../model/node/node-limitations.js';

const niceness = -10; // about nine times the share of an ordinary process (sched(7))

/**
 * Containers may take all the processor time there is; heartbeats and elections should not wait for them. Only root may ask for this.
 * Without it the daemon runs all the same: it is slower under load, but takes nobody for dead because of that (StallTolerantClock).
 */
export function raisePriority(log: Logger, limitations?: NodeLimitations): void {
  try {
    setPriority(niceness);
    raiseThreadPriorities();
    if (isSessionLeader(readFileSync('/proc/self/stat', 'utf8'))) raiseSessionPriority(log);
  } catch (error) {
    log.info("could not raise the daemon's priority", { reason: messageOf(error) });
    limitations?.set('normal-priority', messageOf(error));
  }
}

/** Each thread has its own, and the main one waits for those of the garbage collector and of file writes. Later ones inherit it. */
function raiseThreadPriorities(): void {
  for (const thread of readdirSync('/proc/self/task')) {
    try {
      setPriority(Number(thread), niceness);
    } catch {} // it has ended
  }
}

/**
 * With autogroups (sched(7); the default of most distributions) a nice value counts only among the processes of one session, and each
 * session gets the share of one process. Only a session of our own is raised: not the shell that the daemon was started from.
 */
function raiseSessionPriority(log: Logger): void {
  try {
    writeFileSync('/proc/self/autogroup', String(niceness));
  } catch (error) {
    log.debug("could not raise the priority of the session's autogroup", { reason: messageOf(error) }); // a kernel without them, or one that is asked too often
  }
}

/** Whether the process of this /proc/[pid]/stat is the leader of its session (proc(5): the name, in brackets, may contain anything). */
export function isSessionLeader(stat: string): boolean {
  const pid = stat.slice(0, stat.indexOf(' '));
  const session = stat.slice(stat.lastIndexOf(')') + 2).split(' ')[3];
  return pid !== '' && pid === session;
}
