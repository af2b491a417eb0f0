import { accessSync, constants, existsSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { StringDecoder } from 'node:string_decoder';
import { Limiter } from '../../model/async/limiter.js';
import { codeOf, messageOf, ShoalError } from '../../model/errors.js';
import { tryReadFile } from '../../model/optional-file.js';
import { type BackgroundCommand, type BackgroundCommandEvents, startInBackground } from './background-command.js';
import { deleteByReplyTuple, type ReplyTuple } from './netlink.js';
import { PersistentShell } from './persistent-shell.js';

/** The commands that are used, and their Debian packages. */
const packages = {
  ip: 'iproute2',
  bridge: 'iproute2',
  nft: 'nftables',
  iptables: 'iptables',
  'iptables-legacy': 'iptables',
  'iptables-nft': 'iptables',
  ip6tables: 'iptables',
  'ip6tables-legacy': 'iptables',
  'ip6tables-nft': 'iptables',
  conntrack: 'conntrack',
  wg: 'wireguard-tools',
  'wireguard-go': 'wireguard-go',
};

/** The kernel's networking as this process sees it: the namespace it runs in, through the tools of the system. */
export interface KernelTools {
  /**
   * The standard output of a command, or only the lines for which `keep` returns true. It is called as they arrive, so that a long output neither
   * takes much memory nor blocks the process. Throws `unavailable` with the standard error, `not-found` if the command is missing.
   */
  run(
    command: keyof typeof packages,
    args: readonly string[],
    input?: string,
    keep?: (line: string) => boolean,
  ): Promise<string>;
  /** Starts a command that goes on in the background; undefined if it is missing. Left out: no command can. */
  start?(
    command: keyof typeof packages,
    args: readonly string[],
    events: BackgroundCommandEvents,
  ): BackgroundCommand | undefined;
  /** Deletes an entry of connection tracking, if it exists. Throws `unavailable`. Left out: there are none. */
  deleteByReplyTuple?(tuple: ReplyTuple): void;
  /** Sets `net/…` below /proc/sys. Ignores IPv6 settings if the kernel has no IPv6. Throws `unavailable`. */
  setSysctl(path: string, value: string): Promise<void>;
  /** The value of a setting; undefined if the kernel does not have it. */
  sysctl(path: string): string | undefined;
  hasDevice(name: string): boolean;
  /** The tables of iptables-legacy that the kernel has. */
  legacyTables(family: 'ip' | 'ip6'): readonly string[];
}

/** The result; undefined if the command is missing. Rejects with all other errors of `result`. */
export async function unlessMissing<T>(result: Promise<T>): Promise<T | undefined> {
  try {
    return await result;
  } catch (error) {
    if (codeOf(error) === 'not-found') return undefined;
    throw error;
  }
}

/** A command timed out or was killed. That says nothing about what the kernel has or supports. */
export class UnfinishedCommand extends ShoalError {
  constructor(message: string) {
    super('unavailable', message);
  }
}

/** Three timeouts fit into the time that systemd gives a daemon to start. */
const attempts_max = 3;

/** Calls `attempt` again if it throws `UnfinishedCommand`, and throws the third. */
export async function repeatUnfinished<T>(attempt: () => Promise<T>): Promise<T> {
  for (let attempts = 1; ; attempts++) {
    try {
      return await attempt();
    } catch (error) {
      if (!(error instanceof UnfinishedCommand) || attempts === attempts_max) throw error;
    }
  }
}

const timeout_ms = 20_000;
/** How a shell reports SIGKILL, such as that of the OOM killer. */
const killedExitCode = 137;
const output_bytes_max = 256 * 1024 * 1024;

/** Collects the whole output. */
class FullOutput {
  private readonly chunks: Buffer[] = [];
  private size = 0;

  /** False if it is too much. */
  take(chunk: Buffer): boolean {
    this.size += chunk.length;
    if (this.size > output_bytes_max) return false;
    this.chunks.push(chunk);
    return true;
  }

  text(): string {
    return Buffer.concat(this.chunks).toString('utf8');
  }
}

/** Collects the lines for which `keep` returns true. */
class FilteredOutput {
  private readonly decoder = new StringDecoder('utf8');
  private readonly lines: string[] = [];
  private rest = '';
  private size = 0;

  constructor(private readonly keep: (line: string) => boolean) {}

  /** False if it is too much. */
  take(chunk: Buffer): boolean {
    const lines = (this.rest + this.decoder.write(chunk)).split('\n');
    this.rest = lines.pop()!;
    for (const line of lines) this.end(line);
    return this.size + this.rest.length <= output_bytes_max;
  }

  text(): string {
    this.end(this.rest + this.decoder.end());
    this.rest = '';
    return this.lines.join('\n');
  }

  private end(line: string): void {
    if (line === '' || !this.keep(line)) return;
    this.lines.push(line);
    this.size += line.length;
  }
}

/** The command's path. If a shell searched for it, it might run a built-in one: busybox has its own `ip`. */
function findCommand(command: string, PATH = '/usr/sbin:/usr/bin:/sbin:/bin'): string | undefined {
  return PATH.split(delimiter)
    .map((folder) => join(folder, command))
    .find((path) => {
      try {
        accessSync(path, constants.X_OK);
        return statSync(path).isFile();
      } catch {
        return false;
      }
    });
}

const shells_max = 5;

/** Runs the system's commands, with these variables of the environment. */
export function createTools(env: NodeJS.ProcessEnv): KernelTools {
  const idle: PersistentShell[] = [];
  const paths = new Map<string, string>();
  /** The path of a command that was found stays, unless it was removed since. */
  const pathOf = (command: string): string | undefined => {
    const known = paths.get(command);
    const path = known !== undefined && existsSync(known) ? known : findCommand(command, env.PATH);
    if (path !== undefined) paths.set(command, path);
    return path;
  };
  const limiter = new Limiter(shells_max);
  return {
    run: async (command, args, input = '', keep) => {
      const path = pathOf(command);
      if (path === undefined) {
        const what = `the command ${command} is not installed on this node, or not in the daemon's PATH`;
        throw new ShoalError('not-found', `${what} (Debian's package: ${packages[command]})`);
      }
      const out = keep === undefined ? new FullOutput() : new FilteredOutput(keep);
      const inShell = async () => {
        let shell = idle.pop();
        while (shell?.isReady === false) shell = idle.pop();
        // With LOG_LEVEL, wireguard-go would go on writing to the shell's output.
        shell ??= new PersistentShell(undefined, { ...env, LOG_LEVEL: undefined });
        try {
          const isGathered = command === 'nft' && args.includes('list');
          return await shell.run([path, ...args], input, timeout_ms, (chunk) => out.take(chunk), isGathered);
        } catch (error) {
          return { code: undefined, stderr: messageOf(error) };
        } finally {
          if (shell.isReady) idle.push(shell);
        }
      };
      const { code, stderr } = await limiter.run(inShell);
      if (code === 0) return out.text();
      const reason = stderr.trim() || `exit code ${code}`;
      const message = `${command} ${args.join(' ')}: ${reason.slice(0, 1000)}`;
      if (code === undefined || code === killedExitCode) throw new UnfinishedCommand(message);
      throw new ShoalError('unavailable', message);
    },

    start: (command, args, events) => {
      const path = pathOf(command);
      return path === undefined ? undefined : startInBackground([path, ...args], env, events);
    },

    deleteByReplyTuple,

    setSysctl: (path, value) => writeSysctl('/proc/sys', path, value),

    sysctl: (path) => readSysctl('/proc/sys', path),

    hasDevice: (name) => existsSync(`/sys/class/net/${name}`),

    // A kernel without them has no such file.
    legacyTables: (family) => tryReadFile(`/proc/net/${family}_tables_names`)?.split('\n') ?? [],
  };
}

export const systemTools = createTools(process.env);

/**
 * Sets a value below `root`, which is /proc/sys, unless it is set already. Missing files below net/ipv6 are ignored: the kernel
 * has no IPv6. Throws `unavailable`. It does not wait, as these files are not on a disk: a read by Node's threads would wake this process four times.
 */
export async function writeSysctl(root: string, path: string, value: string): Promise<void> {
  const file = join(root, path);
  try {
    if (readFileSync(file, 'utf8').trim() !== value) writeFileSync(file, value);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT' && path.startsWith('net/ipv6/')) return;
    throw new ShoalError('unavailable', messageOf(error));
  }
}

/** A value below `root`; undefined if it does not exist. */
export function readSysctl(root: string, path: string): string | undefined {
  return tryReadFile(join(root, path))?.trim();
}
