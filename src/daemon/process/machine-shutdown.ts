import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';

const timeout_ms = 1_000;

/** Whether systemd runs this machine (sd_booted(3)). */
export const hasSystemd = () => existsSync('/run/systemd/system');

/** Whether the machine is shutting down, as far as systemd can tell: then the engine stops next, and the node is not back soon. */
export function isMachineStopping(): Promise<boolean> {
  if (!hasSystemd()) return Promise.resolve(false);
  return new Promise((resolve) => {
    execFile('systemctl', ['is-system-running'], { timeout: timeout_ms }, (_error, stdout) =>
      resolve(stdout.trim() === 'stopping'),
    );
  });
}
