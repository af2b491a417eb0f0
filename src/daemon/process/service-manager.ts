import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import type { Logger } from 'winston';
import { messageOf } from '../../model/errors.js';

/**
 * Reports that the daemon serves its API, in the way that its unit asks for. deploy/shoal.service waits for the process ID in a file: Node.js has no
 * datagrams on unix sockets for sd_notify(3), and before version 246 systemd loses the message of a `systemd-notify` that has ended when it is read.
 * Copies of earlier units have `Type=notify`.
 */
export function notifyReady(log: Logger, env: NodeJS.ProcessEnv = process.env): void {
  const warn = (error: unknown) =>
    log.warn('could not report to systemd that the daemon is ready', { reason: messageOf(error) });
  try {
    if (env.SHOAL_READY_FILE) writeFileSync(env.SHOAL_READY_FILE, `${process.pid}\n`);
  } catch (error) {
    warn(error);
  }
  if (env.NOTIFY_SOCKET) execFile('systemd-notify', ['--ready'], { env }, (error) => error !== null && warn(error));
}
