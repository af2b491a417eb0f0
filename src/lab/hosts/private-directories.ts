import { existsSync, realpathSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, isAbsolute } from 'node:path';
import { packageRoot } from '../../model/package-root.js';
import { quoteShellCommand } from '../../model/shell-words.js';
import { isPathWithin } from '../../model/volume/directories.js';
import type { HostLayout } from '../layout.js';

/** Where owners keep projects and data. If hosts shared them, a task would find its files on every node. */
const privateDirectories = ['/srv', '/opt', '/home'];

/** A host sees the machine's own `privateDirectories` below it. */
const machineRoot = '/run/machine';

/** Where a host finds a path of the machine. */
export const machinePathOnHost = (path: string): string =>
  privateDirectories.some((top) => isPathWithin(path, top)) ? machineRoot + path : path;

/** For a host's init process, once it has its own /run. The lab's files and the programs that hosts run stay at their paths; so do `programs`. */
export function privateDirectoriesScript(host: HostLayout, programs: readonly (string | undefined)[]): string {
  const installation = packageRoot().replace(/(?<=\/node_modules)\/.*/, ''); // npm puts dependencies beside it
  const needed = [host.lab.directory, tmpdir(), installation, dirname(dirname(process.execPath))];
  const kept = [...needed, ...programs, ...(process.env.PATH ?? '').split(':')]
    .flatMap((path) => (path && isAbsolute(path) && existsSync(path) ? [path, realpathSync(path)] : []))
    .filter((path) => machinePathOnHost(path) !== path);
  const outermost = [...new Set(kept)].filter((path) => !kept.some((one) => one !== path && isPathWithin(path, one)));
  const bind = (from: string, to: string) => [
    ['mkdir', '-p', from, to],
    ['mount', '--rbind', from, to],
  ];
  const tops = privateDirectories.filter((top) => existsSync(top));
  return [
    ...tops.flatMap((top) => bind(top, machinePathOnHost(top))),
    ...tops.flatMap((top) => bind(machinePathOnHost(host.directory) + top, top)),
    ...outermost.flatMap((path) => bind(machinePathOnHost(realpathSync(path)), path)),
  ]
    .map(quoteShellCommand)
    .join('\n');
}
