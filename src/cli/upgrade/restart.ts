import { spawn } from 'node:child_process';
import { openSync, readFileSync, statSync } from 'node:fs';
import { hasSystemd } from '../../daemon/process/machine-state.js';
import { daemonEnvironment, shoalCommand } from '../../lab/hosts/daemon-command.js';
import { identifyProcess, isProcessAlive, type ProcessIdentity, signalProcess } from '../../lab/processes.js';
import { run, tryRun, waitFor } from '../../lab/run.js';
import { messageOf } from '../../model/errors.js';
import { CliError } from '../base/errors.js';
import type { DaemonProcess } from './daemon-process.js';

/** Longer than a daemon takes to give up its own stop. */
const stopTimeout_ms = 25_000;

/**
 * Ends the daemon and starts the installed one: its systemd unit, or a process with the same arguments, environment and output. Resolves once it is
 * started, with its process unless it is systemd's. Containers, published ports and connections go on.
 */
export async function restartDaemon(daemon: DaemonProcess): Promise<ProcessIdentity | undefined> {
  const unit = await managingUnit(daemon);
  if (unit !== undefined) {
    const { stdout } = await tryRun('systemctl', ['show', '--property=NeedDaemonReload', '--value', unit]);
    if (stdout.trim() === 'yes') await run('systemctl', ['daemon-reload']);
    await run('systemctl', ['restart', unit]).catch((error) => {
      throw new CliError(messageOf(error));
    });
    return undefined;
  }
  const start = prepareStart(daemon);
  await stopDaemon(identifyProcess(daemon.pid));
  return start();
}

/** The unit, if it is the one that starts this very process: a daemon in a terminal or a test belongs to somebody else's unit. */
async function managingUnit({ unit, pid }: DaemonProcess): Promise<string | undefined> {
  if (unit === undefined || !hasSystemd()) return undefined;
  const { stdout } = await tryRun('systemctl', ['show', '--property=MainPID', '--value', unit]);
  return stdout.trim() === String(pid) ? unit : undefined;
}

async function stopDaemon(running: ProcessIdentity | undefined): Promise<void> {
  signalProcess(running, 'SIGTERM');
  const ended = await waitFor(() => !isProcessAlive(running) || undefined, stopTimeout_ms);
  if (ended === undefined) throw new CliError(`the daemon (process ${running?.pid}) does not stop; see its log`);
}

/** Reads what the new process needs of the old one while that still exists. */
function prepareStart({ pid, args, workingDirectory }: DaemonProcess): () => ProcessIdentity | undefined {
  const [program, ...words] = shoalCommand(...args) as [string, ...string[]];
  const env = Object.fromEntries(
    readFileSync(`/proc/${pid}/environ`, 'utf8')
      .split('\0')
      .filter((entry) => entry.includes('='))
      .map((entry) => [entry.slice(0, entry.indexOf('=')), entry.slice(entry.indexOf('=') + 1)]),
  );
  const outputs = [1, 2].map((fd) => reopened(`/proc/${pid}/fd/${fd}`));
  const { uid, gid } = statSync(`/proc/${pid}`);
  return () => {
    const child = spawn(program, words, {
      cwd: workingDirectory,
      env: { ...daemonEnvironment(), ...env },
      detached: true,
      stdio: ['ignore', ...outputs],
      ...(uid !== process.geteuid?.() && { uid, gid }),
    });
    child.on('error', () => {}); // noticed as a daemon that does not become ready
    child.unref();
    return identifyProcess(child.pid ?? -1);
  };
}

/** A file, terminal or pipe can be opened again; a socket cannot. */
function reopened(path: string): number | 'ignore' {
  try {
    return openSync(path, 'a');
  } catch {
    return 'ignore';
  }
}
