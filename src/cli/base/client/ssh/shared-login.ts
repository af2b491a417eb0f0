import { spawn, spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { existsSync, lstatSync, mkdirSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { destinationArguments, type SSHAddress } from './ssh-address.js';

/** How long the login outlives its last connection, and so a command that was killed. */
const persist_s = 30;
/** A socket's path has at most 103 bytes on every system, and ssh appends 17 while it creates one. */
const controlPath_bytes_max = 86;

/** Lets all connections of a command use one login: one password or touch of a key, and one connection for a firewall that limits their rate. */
export interface SharedLogin {
  /** Options of `ssh`. */
  options: readonly string[];
  close(): void;
}

/** `destination`: see `destinationArguments`. Adds no options where the user's configuration shares logins already, or no folder is safe for the socket. */
export function shareLogin(destination: readonly string[]): SharedLogin {
  // OpenSSH for Windows cannot share a login.
  const isWanted = process.platform !== 'win32' && (sshSetting(destination, 'controlpath') ?? 'none') === 'none';
  const path = isWanted ? newControlPath() : undefined;
  if (path === undefined) return { options: [], close() {} };
  const options = ['-o', 'ControlMaster=auto', '-o', `ControlPath=${path}`, '-o', `ControlPersist=${persist_s}`];
  return {
    options,
    close() {
      if (!existsSync(path)) return;
      spawn('ssh', [...options, '-O', 'exit', ...destination], { stdio: 'ignore' })
        .on('error', () => {}) // the login ends by itself
        .unref();
    },
  };
}

/** The value that the user's configuration gives a keyword, which is in lower case. */
export function sshSetting(destination: readonly string[], keyword: string): string | undefined {
  const { stdout } = spawnSync('ssh', ['-G', ...destination], {
    encoding: 'utf8',
    stdio: ['ignore', 'pipe', 'ignore'],
  });
  return new RegExp(`^${keyword} (.*)`, 'm').exec(stdout ?? '')?.[1];
}

/** With what the commands that messages suggest must know of the user's configuration. */
export const withUserSettings = (address: SSHAddress): SSHAddress => ({
  ...address,
  hasRemoteCommand: sshSetting(destinationArguments(address), 'remotecommand') !== undefined,
});

/** The hostname behind an alias of the user's configuration. */
export const resolveSSHAlias = (address: SSHAddress) =>
  sshSetting(destinationArguments(address), 'hostname') ?? address.hostname;

/** In a folder that only this user can enter: whoever owns the socket reads all that is sent. ssh removes the socket when it ends. */
function newControlPath(): string | undefined {
  const user = process.getuid?.();
  const folder = join(tmpdir(), `shoal-ssh-${user}`);
  const path = join(folder, randomBytes(6).toString('hex'));
  if (path.length > controlPath_bytes_max || !/^[\w./+-]+$/.test(path)) return undefined;
  try {
    mkdirSync(folder, { recursive: true, mode: 0o700 });
    const found = lstatSync(folder);
    return found.isDirectory() && found.uid === user && (found.mode & 0o077) === 0 ? path : undefined;
  } catch {
    return undefined;
  }
}
