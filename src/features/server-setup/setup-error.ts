import { type SSHAddress, sshCommand } from '../../cli/base/client/ssh/ssh-address.js';
import { CliError } from '../../cli/base/errors.js';
import { quoteArgument, quoteShellWord } from '../../model/shell-words.js';

/** Why a server cannot be set up, in the form of doctor's findings. `commands` run on the client, in this order. */
export class SetupError extends CliError {
  constructor(problem: string, cause: string, fix: string, ...commands: string[]) {
    const lines = [`error: ${problem}`, `Cause: ${cause.trim().replaceAll('\n', '\n    ')}`, `Fix: ${fix}`];
    super([...lines, ...commands.map((command) => `$ ${command}`)].join('\n  '));
  }
}

/** A server as messages name it. */
export interface ServerIdentity {
  url: string;
  name: string;
  address: SSHAddress;
  user: string;
}

/** What to type on the client to run a command as root on the server. */
export function rootCommand({ address, user }: ServerIdentity, typed: string): string {
  // The server's own current context may be another cluster.
  const command = typed.replace(/^shoal /, 'shoal --context default ');
  if (user === 'root') return `${sshCommand(address)} ${quoteArgument(command)}`;
  const whole = /[;&|>]/.test(command) ? `sh -c ${quoteShellWord(command)}` : command;
  return `${sshCommand(address, 'ssh -t')} ${quoteArgument(`sudo ${whole}`)}`;
}
