import { existsSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { packageRoot } from '../../model/package-root.js';

/** The command line of this installation of `shoal`, with the current Node.js. */
export function shoalCommand(...args: string[]): string[] {
  return installedCommand(packageRoot(), packageRoot(), args);
}

/** The command line of the installation in `folder`, where it is found at `path`. It may have a Node.js of its own, where npm would put that. */
function installedCommand(folder: string, path: string, args: readonly string[]): string[] {
  const own = join(folder, 'node_modules/.bin/node');
  return [existsSync(own) ? own : process.execPath, ...nodeFlags(folder), join(path, 'bin', 'shoal'), ...args];
}

/** The Node.js flags with which `bin/shoal` starts a daemon: where it first starts Node.js, or in the first line of released ones. */
export function nodeFlags(folder = packageRoot()): string[] {
  const launcher = readFileSync(join(folder, 'bin', 'shoal'), 'utf8');
  return (
    /^(?:#!.*-S |.*\bexec )(?:"\S*\/)?node"? (.*?)--(?: |$)/m.exec(launcher)?.[1]?.split(' ').filter(Boolean) ?? []
  );
}

/** The environment variables that `bin/shoal` gives a daemon, unless they are set. */
export function daemonEnvironment(folder = packageRoot()): Record<string, string> {
  const launcher = readFileSync(join(folder, 'bin', 'shoal'), 'utf8');
  const defaults = launcher.matchAll(/\bexport (\w+)="\$\{\1:-(\w+)\}"/g);
  return Object.fromEntries([...defaults].map(([, name, value]) => [name, value]));
}

export interface HostDaemonOptions {
  /** Another installation than this one: its folder, and the path where the host has it. */
  installation?: { folder: string; path: string } | undefined;
  stateDirectory: string;
  apiSocket: string;
  engineSocket: string;
  /** Undefined to let the daemon detect it. */
  address: string | undefined;
  /** Other daemons use the same ports on other addresses of this network namespace. */
  sharesNetwork: boolean;
}

/** The command line of a host's daemon. */
export function daemonCommand(options: HostDaemonOptions, extraFlags: readonly string[]): string[] {
  const { folder, path } = options.installation ?? { folder: packageRoot(), path: packageRoot() };
  const variables = Object.entries(daemonEnvironment(folder)).map(([name, value]) => `${name}=${value}`);
  const command = installedCommand(folder, path, [
    'daemon',
    '--state-dir',
    options.stateDirectory,
    '--host',
    `unix://${options.apiSocket}`,
    '--engine-socket',
    options.engineSocket,
    ...(options.address === undefined
      ? []
      : ['--listen-addr', `${options.address}:2377`, '--advertise-addr', options.address]),
    ...(options.sharesNetwork && options.address !== undefined ? ['--publish-addr', options.address] : []),
    ...extraFlags,
  ]);
  // A lab asks no public authority for certificates.
  // Its hosts share the machine's temporary directory, which outlasts each of them as a file server would.
  return ['env', 'SHOAL_ACME_DIRECTORY=off', `SHOAL_OFFSITE_DIRECTORY=${tmpdir()}`, ...variables, ...command];
}
