import { CliError } from './errors.js';

/** Throws `CliError` on another operating system. `command`: the words after `shoal`. */
export function requireLinux(command: string): void {
  if (process.platform === 'linux') return;
  throw new CliError(
    `"shoal ${command}" needs Linux: run it on a Linux server or virtual machine.\n` +
      'To create a cluster on a server from this machine: shoal swarm init ssh://USER@SERVER',
  );
}
