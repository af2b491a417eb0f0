import { CliError } from '../errors.js';
import { parseSSHAddress, type SSHAddress } from './ssh/ssh-address.js';

/** The default of `-H`. */
export const defaultHost = 'unix:///var/run/shoal.sock';
export const defaultPorts = { plain: 2375, tls: 2376 }; // Docker's

export type HostAddress = { socketPath: string } | { host: string; port: number } | { ssh: SSHAddress };

/** Parses a unix://, tcp://, http:// or ssh:// address. Throws `CliError` for others. */
export function parseHost(host: string, defaultPort = defaultPorts.plain): HostAddress {
  if (host.startsWith('ssh://')) return { ssh: parseSSHAddress(host) };
  const unix = /^unix:\/\/(.+)$/s.exec(host);
  if (unix !== null) return { socketPath: unix[1]! };
  const tcp = /^(?:tcp|http):\/\/(\[[0-9a-fA-F:.]+\]|[^:/?#@[\]\s]+)(?::(\d{1,5}))?\/?$/.exec(host);
  const port = tcp?.[2] === undefined ? defaultPort : Number(tcp[2]);
  if (tcp === null || port < 1 || port > 65535) {
    throw new CliError(
      `unable to parse docker host ${JSON.stringify(host)}: use unix:///path/to.sock, tcp://HOST:PORT or ssh://USER@HOST`,
    );
  }
  return { host: tcp[1]!.replace(/^\[|\]$/g, ''), port };
}
