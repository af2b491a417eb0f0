import { execFile } from 'node:child_process';
import { mkdirSync, readFileSync, rmSync, statfsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { quoteShellWord } from '../../../model/shell-words.js';
import { type AccessCause, type GitAccess, programLimits } from '../protocol.js';

/** Repositories with many pull requests list that many refs. */
const output_bytes_max = 64 * 1024 ** 2;
const lines_max = 4;

/** A failure that another attempt would have too. */
export class RepositoryError extends Error {}

/** The repository lacks the ref, directory or Compose file. */
export class LocationError extends RepositoryError {}

export class AccessError extends Error {
  constructor(
    readonly kind: AccessCause,
    message: string,
  ) {
    super(message);
  }
}

const sshSettings = [
  'BatchMode yes',
  'IdentitiesOnly yes',
  'IdentityAgent none',
  'StrictHostKeyChecking accept-new',
  'GlobalKnownHostsFile /dev/null',
  'CheckHostIP no',
  'HashKnownHosts no',
  'UpdateHostKeys no',
  'LogLevel ERROR',
  'ConnectTimeout 20',
  'ServerAliveInterval 20',
];

/** The default hash is SHA-256 from git 3 on, and a repository fetches only from one with the same hash. */
const gitVariables = { GIT_CONFIG_NOSYSTEM: '1', GIT_DEFAULT_HASH: 'sha1', GIT_TERMINAL_PROMPT: '0', LC_ALL: 'C' };

const quoted = (value: string) => JSON.stringify(value);

/** Runs the real git. Its credentials are in files of their own, because arguments show in the node's process list. */
export class GitCommand {
  /** Where git runs. */
  readonly repository: string;
  readonly #home: string;

  constructor(directory: string, access: GitAccess) {
    this.repository = join(directory, 'repository');
    this.#home = join(directory, 'home');
    for (const one of [this.repository, this.#home]) mkdirSync(one, { mode: 0o700 });
    const at = (name: string) => join(this.#home, name);
    const files = {
      '.gitconfig': gitSettings(access, at('ssh')),
      ssh: [...sshSettings, `IdentityFile ${quoted(at('key'))}`, `UserKnownHostsFile ${quoted(at('hosts'))}`].join(
        '\n',
      ),
      key: access.sshKey,
      hosts: access.knownHosts,
    };
    for (const [name, text] of Object.entries(files)) writeFileSync(at(name), text, { mode: 0o600 });
  }

  /** With the keys of servers that were contacted for the first time. */
  get knownHosts(): string {
    return readFileSync(join(this.#home, 'hosts'), 'utf8');
  }

  /** Call it before anything follows a path that the repository names. */
  forgetCredentials(): void {
    rmSync(this.#home, { recursive: true, force: true });
  }

  /** Resolves with the output. Rejects with the lines that say why git has failed. */
  async run(...args: string[]): Promise<string> {
    const env = { ...process.env, ...gitVariables, HOME: this.#home };
    const options = { cwd: this.repository, env, maxBuffer: output_bytes_max, timeout: programLimits.git_ms };
    try {
      return (await promisify(execFile)('git', args, options)).stdout;
    } catch (thrown) {
      const { stderr = '', message, killed } = thrown as Error & { stderr?: string; killed?: boolean };
      if (statfsSync(this.repository).bavail === 0 || stderr.includes('No space left on device'))
        throw new RepositoryError(`the checkout is larger than the limit of ${programLimits.checkout_MiB} MiB`);
      if (stderr.includes('REMOTE HOST IDENTIFICATION HAS CHANGED'))
        throw new AccessError(
          'host-key',
          `the server's host key has changed to ${/SHA256:[\w+/]+/.exec(stderr)?.[0] ?? 'another'}`,
        );
      if (/certificate verification failed|SSL certificate problem/.test(stderr))
        throw new AccessError('certificate', causeIn(stderr));
      throw new Error(
        killed ? `git took more than ${programLimits.git_ms / 60_000} minutes` : causeIn(stderr) || message,
      );
    }
  }
}

function gitSettings({ url, login, proxy }: GitAccess, sshFile: string): string {
  const authorization = `Authorization: Basic ${Buffer.from(login).toString('base64')}`;
  return [
    '[protocol]\nversion = 2\nallow = never',
    ...['https', 'http', 'ssh', 'git'].map((name) => `[protocol "${name}"]\nallow = always`),
    `[core]\nsshCommand = ${quoted(`ssh -F ${quoteShellWord(sshFile)}`)}`,
    '[gc]\nauto = 0\n[maintenance]\nauto = false\n[fetch]\nunpackLimit = 1\nrecurseSubmodules = no',
    `[http]\nlowSpeedLimit = 1\nlowSpeedTime = 60\nproxy = ${quoted(proxy)}`,
    // Submodules on the same server get it too. Sent at once, it saves the request that the server would refuse.
    // Git would also send it to the target of a redirect.
    ...(login
      ? [`[http ${quoted(new URL(url).origin)}]\nfollowRedirects = false\nextraHeader = ${quoted(authorization)}`]
      : []),
    '',
  ].join('\n');
}

/** Without the general advice of git and ssh, which names files of the container. */
function causeIn(output: string): string {
  if (output.includes('terminal prompts disabled')) return 'the server needs credentials, or has refused them';
  if (/returned error: 30[1278]/.test(output))
    return 'the server redirects this URL, and the token is not passed on. Use the current clone URL, which usually ends in .git';
  const isGeneral = /^(?:$|Please make sure|and the repository exists|fatal: Could not read from remote)/;
  const lines = output.split(/\r?\n/).filter((line) => !isGeneral.test(line.trim()));
  return lines.slice(0, lines_max).join('; ').replaceAll('fatal: ', '');
}
