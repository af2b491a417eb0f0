import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { maskOutput } from '../../../../model/access/mask-output.js';
import { ShoalError } from '../../../../model/errors.js';
import { tryParseJSON } from '../../../../model/text.js';
import { type JobReport, places, type RepositoryAccess, workerKeyAdvice } from '../job.js';
import { secretFile } from './secret-file.js';
import { SSHClient } from './ssh-client.js';

export const resticCodes = { incomplete: 3, missing: 10, locked: 11, wrongPassword: 12 } as const;

/** restic itself goes on trying for a quarter of an hour. */
const opening = { ms_max: 60_000, retries_max: 3 };
const interruption_ms_max = 8_000;
const complaint_max = 600;
const readingCommands = ['version', 'cat', 'list', 'ls', 'snapshots', 'dump', 'restore', 'check'];
/** restic 0.18 calls chmod before it deletes a file, even its own lock. Some mounts of SMB and WebDAV lack that. */
const chmodFailure = /^Remove\(.*chmod .*not (?:supported|implemented)$/;
export const chmodAdvice =
  'its file system has no chmod, which restic 0.18 needs to delete files; run "shoal swarm update --volume-backup-image restic/restic:0.19.0"';

export interface ResticRunOptions {
  /** Gets each line of JSON. */
  onMessage?(message: unknown): void;
  /** Gets each line that is no JSON, which may have secrets. */
  onLine?(line: string): void;
  /** Ends the run, whose reason is then thrown. */
  signal?: AbortSignal;
  /** It does little more than open the repository, so a server that does not answer is given up soon. */
  isBrief?: boolean;
}

export interface Outcome {
  code: number | null;
  /** The end of what it and its ssh complained of, without secrets. */
  complaint: string;
}

/** The program restic, with the means to open one repository. They are in files in memory and in its environment, never in its arguments. */
export class Restic {
  readonly name: string;
  readonly isDamaged: boolean;
  readonly isWorkerKey: boolean;
  readonly #options: string[] = ['--json'];
  readonly #environment: NodeJS.ProcessEnv;
  readonly #secrets: string[];
  readonly #ssh: SSHClient | undefined;

  constructor(
    access: RepositoryAccess,
    readonly report: (report: JobReport) => void,
    readonly stopping: AbortSignal,
    cacheDirectory: string,
  ) {
    const { name, location, environment = {}, certificates, ssh, rate, proxy } = access;
    const password = Buffer.from(access.password, 'base64');
    this.name = name;
    this.isDamaged = access.isDamaged ?? false;
    this.isWorkerKey = access.isWorkerKey ?? false;
    const secretValues = Object.entries(environment).filter(([key]) => /KEY|TOKEN|EXTERNAL_ID/.test(key));
    this.#secrets = [
      password.toString().trim(),
      ...secretValues.map(([, value]) => value),
      ...(proxy?.secrets ?? []),
    ].filter(Boolean);
    this.#environment = {
      ...environment,
      ...proxy?.variables,
      PATH: process.env.PATH,
      HOME: places.secrets,
      TZ: 'UTC',
      TMPDIR: places.scratch,
      RESTIC_CACHE_DIR: cacheDirectory,
      RESTIC_REPOSITORY: location,
      RESTIC_PASSWORD_FILE: secretFile('password', password),
      RESTIC_PROGRESS_FPS: '2',
    };
    if (access.isReadOnly) this.#options.push('--no-lock');
    if (certificates) this.#options.push(`--cacert=${secretFile('authorities', certificates)}`);
    this.#ssh = ssh && new SSHClient(ssh);
    const kibibytes = Math.ceil(rate / 1024);
    if (rate > 0) this.#options.push(`--limit-upload=${kibibytes}`, `--limit-download=${kibibytes}`);
  }

  /** Throws only if restic was not started, or was interrupted. */
  async run(args: readonly string[], { onMessage, onLine, signal, isBrief }: ResticRunOptions = {}): Promise<Outcome> {
    if (this.#options.includes('--no-lock') && !readingCommands.includes(args[0]!))
      throw new ShoalError('failed-precondition', `a rehearsal does not change the repository ${this.name}`);
    const signals = [this.stopping, ...(signal ? [signal] : [])];
    for (const one of signals) one.throwIfAborted();
    const connection = this.#ssh?.connection();
    const child = spawn('restic', [...this.#options, ...(connection ? [connection.option] : []), ...args], {
      env: this.#environment,
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    const timers: NodeJS.Timeout[] = [];
    let [complaints, retries] = [[] as string[], 0];
    const interrupt = () => {
      child.kill('SIGINT');
      timers.push(setTimeout(() => child.kill('SIGKILL'), interruption_ms_max));
    };
    let lastWords: string | undefined; // once it is given up
    let ofSSH: string[] = [];
    const giveUp = () => {
      if (lastWords !== undefined) return;
      lastWords = complaints.at(-1) ?? `no response within ${opening.ms_max / 1000} s`;
      interrupt();
    };
    for (const one of signals) one.addEventListener('abort', interrupt);
    if (isBrief) timers.push(setTimeout(giveUp, opening.ms_max));
    const hear = (line: string) => {
      const message = /^[[{]/.test(line) ? tryParseJSON(line) : undefined;
      if (message !== undefined) onMessage?.(message);
      else onLine?.(line);
      return message;
    };
    createInterface({ input: child.stdout }).on('line', hear);
    createInterface({ input: child.stderr }).on('line', (line) => {
      const message = hear(line);
      if (line.trim() !== '') complaints = [...complaints.slice(-3), this.describe(message ?? line)];
      if (isBrief && line.includes('retrying after') && ++retries >= opening.retries_max) giveUp();
    });
    const code = await new Promise<number | null>((resolve, reject) => {
      child.on('close', resolve);
      // An ssh that outlives a killed restic keeps the pipes open.
      child.on('exit', (_, killer) => killer !== null && resolve(null));
      child.on('error', ({ message }) =>
        reject(new ShoalError('failed-precondition', `cannot run restic in the backup image: ${message}`)),
      );
    }).finally(() => {
      for (const timer of timers) clearTimeout(timer);
      for (const one of signals) one.removeEventListener('abort', interrupt);
      ofSSH = (connection?.end() ?? []).map((line) => this.describe(line));
    });
    if (code !== 0) for (const one of signals) one.throwIfAborted();
    if (code !== 0 && lastWords !== undefined)
      throw new ShoalError(
        'unavailable',
        `cannot reach the repository ${this.name}: ${[lastWords, ...ofSSH].join('; ')}`,
      );
    return { code, complaint: [...complaints, ...ofSSH].join('; ').slice(-complaint_max) };
  }

  /** For commands that lock the repository: removes stale locks, and waits for the others, `wait_ms` at most. */
  async runWithLock(args: readonly string[], wait_ms: number, options: ResticRunOptions = {}): Promise<Outcome> {
    const began_ms = performance.now();
    let isLockedOut = false;
    const tell = (is: boolean) => {
      if (is !== isLockedOut) this.report({ is: 'lock', isLockedOut: is });
      isLockedOut = is;
    };
    const onMessage = (message: unknown) => {
      if ((message as ResticMessage).message_type !== 'exit_error') tell(false);
      options.onMessage?.(message);
    };
    // Uses up the PIDs that follow those of Node's threads, which vary between containers. A lock with the PID of a thread would never count as stale.
    await this.run(['version']);
    // The second `unlock` comes at once too: the first may take a process of this container for the dead owner of a lock, by its number.
    for (let round = 0; ; round++) {
      const outcome = await this.run([...args, `--retry-lock=${round < 2 ? 0 : 15}s`], { ...options, onMessage });
      if (outcome.code !== resticCodes.locked || (round >= 2 && performance.now() - began_ms > wait_ms)) return outcome;
      tell(true);
      await this.run(['unlock'], { isBrief: true });
    }
  }

  /** Throws unless it has succeeded. `what`: a verb, of which the repository is the object. */
  check({ code, complaint }: Outcome, what: string): void {
    const { name } = this;
    if (code === 0) return;
    if (code === resticCodes.missing) throw new ShoalError('not-found', `there is no repository at ${name}`);
    if (code === resticCodes.wrongPassword)
      throw new ShoalError(
        'failed-precondition',
        `the password is wrong for the repository ${name}${this.isWorkerKey ? `, or this node has no key: ${workerKeyAdvice}` : ''}`,
      );
    if (code === resticCodes.locked)
      throw new ShoalError('unavailable', `the repository ${name} is still locked by another process: ${complaint}`);
    throw new ShoalError('unavailable', `cannot ${what} the repository ${name}: ${complaint || 'restic was killed'}`);
  }

  /** One line of restic's complaints, for a user. */
  describe(said: unknown): string {
    const { message, error, item } = said as ResticMessage;
    const text = typeof said === 'string' ? said : (message ?? [item, error?.message].filter(Boolean).join(': '));
    return maskOutput(text, this.#secrets)
      .replace(/^Fatal: /, '')
      .replace(chmodFailure, chmodAdvice)
      .replace(/\s+/g, ' ')
      .trim()
      .slice(0, complaint_max);
  }
}

/** What `backup` and `restore` say while they run, and any command when it fails. */
export interface ResticMessage {
  message_type?: 'status' | 'summary' | 'error' | 'exit_error';
  message?: string;
  error?: { message?: string };
  item?: string;
  action?: string;
  total_bytes?: number;
  bytes_done?: number;
  bytes_restored?: number;
  snapshot_id?: string;
  total_bytes_processed?: number;
}
