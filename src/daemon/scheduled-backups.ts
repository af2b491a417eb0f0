import { isUtf8 } from 'node:buffer';
import { execFile } from 'node:child_process';
import { createReadStream, createWriteStream } from 'node:fs';
import { mkdir, readdir, readFile, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { promisify } from 'node:util';
import type { ManagerBackend } from '../api/backend.js';
import { createBackup } from '../manager/backup/create-backup.js';
import { openBackup } from '../manager/backup/open-backup.js';
import { maskOutput, secretsInEnvironment } from '../model/access/mask-output.js';
import { notTextMessage, weakLineMessage } from '../model/backup-passphrase.js';
import { messageOf, ShoalError } from '../model/errors.js';
import type { Runtime } from '../model/runtime.js';
import { decodeText } from '../model/text-files.js';

export interface BackupSettings {
  directory: string;
  interval_ms: number;
  /** How many are kept of each cluster. */
  keep: number;
  /** Its first line is the passphrase. */
  passphraseFile: string;
  /** Run with each new file as its argument; '' for none. */
  command: string;
}

export interface ScheduledBackupsOptions extends Pick<Runtime, 'clock' | 'log'> {
  settings: BackupSettings;
  manager: () => ManagerBackend | undefined;
  /** After each look at the backups, about once a minute. Never rejects. */
  onChecked?: () => Promise<void>;
}

const check_ms = 60_000;
const electionPoll_ms = 500;
const retry_ms = 10 * 60_000;
const command_ms_max = 30 * 60_000;
const namePattern = /^swarm-([0-9a-z]+)-(\d{8}T\d{6}Z)\.backup$/;

/** When the backup with the name was made, in milliseconds since 1970. */
function timeOf(name: string): number {
  const [, year, month, day, hour, minute, second] = /-(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d)Z/.exec(name) ?? [];
  return Date.UTC(Number(year), Number(month) - 1, Number(day), Number(hour), Number(minute), Number(second));
}

/** Backs up the cluster to a folder of this machine while the node is a manager. Each file is opened again before it counts. */
export class ScheduledBackups {
  readonly #options: ScheduledBackupsOptions;
  #cancel = () => {};
  #retryAt_ms = Number.NEGATIVE_INFINITY; // by the monotonic clock: the other may be set back by months
  #running: Promise<void> = Promise.resolve();
  #isStopped = false;
  /** Time of the last good one, in milliseconds since 1970; undefined: none yet. */
  last_ms: number | undefined;
  /** The newest file, until the command has succeeded with it. */
  #uncopied = '';
  /** Why the last attempt failed; '' if it did not. */
  failure = '';

  constructor(options: ScheduledBackupsOptions) {
    this.#options = options;
    this.#schedule(0);
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#cancel();
    await this.#running;
  }

  /** For a manager that has just started: until the first check, status knows of no missed backup. Without a leader the check would fail. */
  checkNow(): void {
    const manager = this.#options.manager();
    if (manager === undefined || this.#isStopped) return;
    if ([...manager.managers().values()].some(({ leader }) => leader)) this.#schedule(0);
    else this.#options.clock.after(electionPoll_ms, () => this.checkNow());
  }

  #schedule(delay_ms: number): void {
    if (this.#isStopped) return;
    this.#cancel();
    this.#cancel = this.#options.clock.after(delay_ms, () => {
      this.#running = this.#running
        .then(() => this.#backUpIfDue())
        .then(this.#options.onChecked)
        .finally(() => this.#schedule(check_ms));
    });
  }

  async #backUpIfDue(): Promise<void> {
    const { settings, manager, clock, log } = this.#options;
    const now_ms = clock.now();
    const current = manager();
    if (current === undefined || clock.monotonic() < this.#retryAt_ms) return;
    try {
      const view = await current.read();
      const clusterID = view.cluster()?.ID;
      if (clusterID === undefined) return;
      await mkdir(settings.directory, { recursive: true, mode: 0o700 });
      const last = (await this.#backupsOf(clusterID, now_ms)).at(-1);
      this.last_ms = last === undefined || timeOf(last) > now_ms ? undefined : timeOf(last);
      if (this.last_ms !== undefined && now_ms - this.last_ms < settings.interval_ms) return await this.#runCommand();
      const stamp = new Date(now_ms).toISOString().replace(/[-:]|\.\d+/g, '');
      const file = join(settings.directory, `swarm-${clusterID}-${stamp}.backup`);
      await this.#write(createBackup(view, await this.#passphrase(), clock, current.uploads), file);
      this.last_ms = timeOf(file);
      for (const name of (await this.#backupsOf(clusterID, now_ms)).slice(0, -settings.keep))
        await rm(join(settings.directory, name), { force: true });
      log.info('swarm backed up', { file });
      this.#uncopied = file;
      await this.#runCommand();
    } catch (error) {
      this.failure = messageOf(error);
      this.#retryAt_ms = clock.monotonic() + Math.min(retry_ms, settings.interval_ms);
      log.error('the swarm could not be backed up', { reason: this.failure });
    }
  }

  /** Runs the command for the newest file, unless it has succeeded. */
  async #runCommand(): Promise<void> {
    const { command } = this.#options.settings;
    if (command !== '' && this.#uncopied !== '')
      await promisify(execFile)(command, [this.#uncopied], { timeout: command_ms_max }).catch((error) => {
        throw new ShoalError('unavailable', maskOutput(messageOf(error), secretsInEnvironment(process.env)));
      });
    this.#uncopied = '';
    this.failure = '';
  }

  /** Names of the backups, oldest first. A time in the future is that of a wrong clock: such files come before all others, so that they go first. */
  async #backupsOf(clusterID: string, now_ms: number): Promise<string[]> {
    const names = (await readdir(this.#options.settings.directory))
      .filter((name) => namePattern.exec(name)?.[1] === clusterID)
      .sort();
    const isFuture = (name: string) => timeOf(name) > now_ms;
    return [...names.filter(isFuture), ...names.filter((name) => !isFuture(name))];
  }

  async #passphrase(): Promise<string> {
    const { passphraseFile } = this.#options.settings;
    const content = await readFile(passphraseFile);
    // Otherwise `swarm restore` would refuse the same file, or read another passphrase from it (UTF-16).
    if (!isUtf8(content) || content.includes(0))
      throw new ShoalError('invalid-argument', notTextMessage(passphraseFile));
    const [passphrase = ''] = decodeText(content, passphraseFile).split(/\r?\n/);
    const weakness = weakLineMessage(passphrase, passphraseFile);
    if (weakness !== undefined) throw new ShoalError('invalid-argument', weakness);
    if (passphrase === '') throw new ShoalError('invalid-argument', `${passphraseFile}: its first line is empty`);
    return passphrase;
  }

  async #write(content: AsyncIterable<Uint8Array>, file: string): Promise<void> {
    const draft = `${file}.part`;
    try {
      await pipeline(content, createWriteStream(draft, { mode: 0o600, flush: true }));
      await openBackup(createReadStream(draft), await this.#passphrase(), { keepsUploads: false });
      await rename(draft, file);
    } finally {
      await rm(draft, { force: true });
    }
  }
}
