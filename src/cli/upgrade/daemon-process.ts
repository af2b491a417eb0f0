import { readdir, readFile, readlink, realpath } from 'node:fs/promises';
import { basename, join, resolve } from 'node:path';
import { defaultDaemonOptions } from '../../daemon/options.js';
import { isSameFile } from '../../daemon/sockets/engine-path.js';
import { relayedPath } from '../../daemon/sockets/socket-keeper.js';
import { unixListeners } from '../../daemon/sockets/unix-listeners.js';
import { parseHost } from '../base/client/host-address.js';
import { parseArguments } from '../base/command-line/parser.js';
import type { CommandContext } from '../base/context.js';
import { CliError } from '../base/errors.js';
import { daemonFlags, daemonStateDirFlag } from '../daemon.js';

/** A running daemon of this machine. */
export interface DaemonProcess {
  pid: number;
  /** The socket that it was found by, with links resolved. */
  apiSocket: string;
  /** Its command line after the program. */
  args: readonly string[];
  workingDirectory: string;
  stateDirectory: string;
  /** The systemd unit that runs it, such as `shoal.service`; undefined: none does. */
  unit: string | undefined;
}

/** The path of the unix socket that the command is for. Throws `CliError` if it is for another machine. */
export function localSocket({ client }: CommandContext): string {
  const host = parseHost(client.host);
  if (!('socketPath' in host)) throw new CliError('run this command on the node itself, with -H unix://PATH');
  return host.socketPath;
}

/** The process that serves the API at this unix socket. Throws `CliError`, which says what to do, if it cannot be restarted from here. */
export async function findDaemon(
  socketPath: string,
  adviceForContainer = 'replace the container with one of the new image',
): Promise<DaemonProcess> {
  const apiSocket = await realpath(socketPath).catch(() => socketPath);
  const listener = await listenerOf(apiSocket);
  if (listener === undefined) {
    throw new CliError(
      `no process of this machine serves ${socketPath}: run this command on the node itself, as root, with the daemon's -H`,
    );
  }
  const { pid, words } = listener;
  if ((await readlink(`/proc/${pid}/ns/pid`)) !== (await readlink('/proc/self/ns/pid'))) {
    throw new CliError(`the daemon (process ${pid}) runs in a container: ${adviceForContainer}`);
  }
  const at = words.indexOf('daemon');
  if (at < 1)
    throw new CliError(
      `process ${pid} serves ${socketPath}, but is not a Shoal daemon: ${words.join(' ')}\nIf the daemon does not start, its log says why: journalctl -u shoal`,
    );
  const args = words.slice(at);
  const workingDirectory = await readlink(`/proc/${pid}/cwd`);
  const { values } = parseArguments(args.slice(1), daemonFlags, true);
  return {
    pid,
    apiSocket,
    args,
    workingDirectory,
    stateDirectory: resolve(workingDirectory, values.get(daemonStateDirFlag) ?? defaultDaemonOptions.stateDirectory),
    unit: unitIn(await readFile(`/proc/${pid}/cgroup`, 'utf8')),
  };
}

/** The service in /proc/PID/cgroup, of either version of control groups, or both. A process of a login session is in a scope. */
export function unitIn(cgroups: string): string | undefined {
  return cgroups
    .split('\n')
    .filter((line) => /^(0::|\d+:name=systemd:)/.test(line))
    .map((line) => basename(line.split(':').slice(2).join(':')))
    .find((name) => name.endsWith('.service') && !name.startsWith('user@'));
}

/** The daemon that listens at the socket, or behind its keeper; systemd, which may have the same socket open, is none. */
async function listenerOf(socketPath: string): Promise<{ pid: number; words: string[] } | undefined> {
  const wanted = [socketPath, relayedPath(socketPath)];
  const sockets = [...unixListeners()]
    .filter(([, path]) => wanted.some((one) => isSameFile(one, path)))
    .map(([name]) => name);
  if (sockets.length === 0) return undefined;
  let other: { pid: number; words: string[] } | undefined;
  for (const name of await readdir('/proc')) {
    if (!/^\d+$/.test(name)) continue;
    const folder = join('/proc', name, 'fd');
    for (const fd of await readdir(folder).catch((): string[] => [])) {
      if (!sockets.includes(await readlink(join(folder, fd)).catch(() => ''))) continue;
      const words = (await readFile(`/proc/${name}/cmdline`, 'utf8')).split('\0').slice(0, -1);
      if (words.includes('daemon')) return { pid: Number(name), words };
      other = { pid: Number(name), words };
    }
  }
  return other;
}
