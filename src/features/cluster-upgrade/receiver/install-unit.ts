import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { promisify } from 'node:util';
import { messageOf, ShoalError } from '../../../model/errors.js';

/** Runs a command that outlives the daemon, and is not confined as that is. Only one at a time. */
export interface InstallUnit {
  readonly isAvailable: boolean;
  /** Resolves once `isRunning` knows of it. */
  start(command: readonly string[]): Promise<void>;
  isRunning(): Promise<boolean>;
}

export const installUnitName = 'shoal-upgrade.service';

/** A manager asks several times a second, and each process would slow the installation. Its ordinary end shows in a file, without this delay. */
const answerLife_ms = 3_000;

const execute = (program: string, args: readonly string[]) => promisify(execFile)(program, args, { timeout: 20_000 });

/** A transient unit of systemd. */
export function systemdInstallUnit(env: NodeJS.ProcessEnv): InstallUnit {
  const ask = (program: string, ...args: string[]) =>
    execute(program, args).catch((error) => {
      throw new ShoalError('internal', `${program} has failed: ${error.stderr?.trim() || messageOf(error)}`);
    });
  let seenRunning_ms = Number.NEGATIVE_INFINITY;
  return {
    // systemd gives that variable to what it starts.
    isAvailable: env.INVOCATION_ID !== undefined && existsSync('/run/systemd/system'),
    async start(command) {
      const description = '--description=Upgrade of Shoal by a manager';
      await ask('systemd-run', '--quiet', '--collect', `--unit=${installUnitName}`, description, '--', ...command);
    },
    async isRunning() {
      if (performance.now() - seenRunning_ms < answerLife_ms) return true;
      const { stdout } = await ask('systemctl', 'show', '--property=ActiveState', '--value', installUnitName);
      if (['inactive', 'failed'].includes(stdout.trim())) return false;
      seenRunning_ms = performance.now();
      return true;
    },
  };
}
