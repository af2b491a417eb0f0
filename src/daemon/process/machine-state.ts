import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import type { Logger } from 'winston';
import { notifyReady } from './service-manager.js';

/** A unit of the boot may itself wait for Shoal's API. */
const boot_ms_max = 120_000;

/** Whether systemd runs this machine (sd_booted(3)). */
export const hasSystemd = () => existsSync('/run/systemd/system');

/** '' without systemd, or after the timeout. */
function systemState(timeout_ms = 1_000, ...flags: string[]): Promise<string> {
  if (!hasSystemd()) return Promise.resolve('');
  return new Promise((resolve) => {
    execFile('systemctl', ['is-system-running', ...flags], { timeout: timeout_ms }, (_error, stdout) =>
      resolve(stdout.trim()),
    );
  });
}

/** Whether the machine is shutting down, as far as systemd can tell: then the engine stops next, and the node is not back soon. */
export const isMachineStopping = async (): Promise<boolean> => (await systemState()) === 'stopping';

/** Resolves once systemd has started all units of the boot. The daemon must count as started for that. */
export async function awaitBoot(log: Logger): Promise<void> {
  if ((await systemState(boot_ms_max)) !== 'starting') return;
  notifyReady(log);
  await systemState(boot_ms_max, '--wait');
}
