import { CliError } from '../../errors.js';

export interface SSHAddress {
  user: string | undefined;
  /** A name, also one of ~/.ssh/config, or an IP address. */
  hostname: string;
  port: string | undefined;
  /** The socket on that machine; undefined: the usual one. */
  remoteSocket: string | undefined;
  /** Whether the user's configuration is known to give the host a `RemoteCommand`. ssh refuses a command beside that. */
  hasRemoteCommand?: boolean;
}

/** Parses `ssh://[USER@]HOST[:PORT][/SOCKET]`. Throws `CliError` for anything that ssh could take for an option, or a shell for more than a path. */
export function parseSSHAddress(url: string): SSHAddress {
  if (/^ssh:\/\/[^/@]*:[^/]*@/.test(url)) {
    throw new CliError('an ssh:// address cannot contain a password: use a key, or let ssh ask for it');
  }
  const [, user, hostname, port, path] =
    /^ssh:\/\/(?:([\w.][\w.@+-]*)@)?([\w.][\w.-]*|\[[0-9a-fA-F:.]+\])(?::(\d{1,5}))?(\/[\w./-]*)?$/.exec(url) ?? [];
  if (hostname === undefined || (port !== undefined && (Number(port) < 1 || Number(port) > 65535))) {
    throw new CliError(`unable to parse docker host ${JSON.stringify(url)}: use ssh://[USER@]HOST[:PORT][/SOCKET]`);
  }
  return { user, hostname: hostname.replace(/^\[|\]$/g, ''), port, remoteSocket: path === '/' ? undefined : path };
}

export const noRemoteCommand = ['-o', 'RemoteCommand=none'];

/** The last arguments of `ssh` before the command. */
export function destinationArguments({ user, hostname, port }: SSHAddress): string[] {
  return [...(user === undefined ? [] : ['-l', user]), ...(port === undefined ? [] : ['-p', port]), '--', hostname];
}

/** The login as a message suggests it. */
export function sshCommand({ user, hostname, port, hasRemoteCommand }: SSHAddress, program = 'ssh'): string {
  const options = [...(hasRemoteCommand ? noRemoteCommand : []), ...(port ? ['-p', port] : [])];
  return [program, ...options, user ? `${user}@${hostname}` : hostname].join(' ');
}
