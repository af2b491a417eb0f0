import { closeSync, existsSync, fsync, openSync, readdirSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { DaemonLink } from './daemon-link.js';
import { writeFully } from './disk-table.js';
import { openRootFolder, statusOfOpen, tryLock } from './system-calls.js';

/** A program that was killed may still be in a system call. */
const lockWait_ms = 10_000;
const journalPrefix = 'journal-';

const inodeOf = (root: number) => {
  const { inodeHigh, inodeLow } = statusOfOpen(root);
  return `${inodeHigh}/${inodeLow}`;
};

/**
 * The state folder of a copy. The marker `complete` exists only while the roots are a whole copy, on disk. A later commit renames it to
 * `applying`: from then on the files `journal-N`, one for each pass, count, and must be applied before it gets its name back.
 */
export class CopyState {
  readonly fd: number;

  /** Locks the folder for as long as the program runs. */
  constructor(
    private readonly link: DaemonLink,
    private readonly folder: string,
  ) {
    this.fd = openRootFolder(folder);
    for (const since = performance.now(); !tryLock(this.fd); link.tick()) {
      if (performance.now() - since > lockWait_ms) throw new Error('another copier still writes to this copy');
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 20);
    }
  }

  get isApplying(): boolean {
    return existsSync(this.path('applying'));
  }

  get wasCommitted(): boolean {
    return this.isApplying || existsSync(this.path('complete'));
  }

  /** The marker lists the roots, so that a journal is never applied to others. */
  async markComplete(roots: readonly number[]): Promise<void> {
    const draft = openSync(this.path('draft'), 'w', 0o600);
    writeFully(draft, Buffer.from(roots.map(inodeOf).join(' ')), 0);
    await this.flush(draft);
    closeSync(draft);
    await this.rename('draft', 'complete');
  }

  /** The roots in the order that the journal has for them. */
  inOrderOfJournal(roots: readonly number[]): number[] {
    const left = [...roots];
    return readFileSync(this.path('applying'), 'utf8')
      .split(' ')
      .map((inode) => {
        const at = left.findIndex((root) => inodeOf(root) === inode);
        if (at < 0) throw new Error('a volume of the copy is missing, or has been replaced');
        return left.splice(at, 1)[0] as number;
      });
  }

  /** The journal's files are on disk. */
  async commitJournal(): Promise<void> {
    await this.flush(this.fd);
    await this.rename('complete', 'applying');
  }

  /** Oldest first. */
  journalFiles(): string[] {
    return readdirSync(this.folder)
      .filter((name) => name.startsWith(journalPrefix))
      .map((name) => Number(name.slice(journalPrefix.length)))
      .sort((a, b) => a - b)
      .map((number) => this.journalFile(number));
  }

  journalFile(number: number): string {
    return this.path(`${journalPrefix}${number}`);
  }

  /** What it has done is on disk. It must be gone for good before the next begins: a pass can be repeated only while it is the latest. */
  markApplied(journalFile: string): Promise<void> {
    rmSync(journalFile);
    return this.flush(this.fd);
  }

  markAllApplied(): Promise<void> {
    return this.rename('applying', 'complete');
  }

  dropUncommittedJournal(): void {
    if (!this.isApplying) for (const file of this.journalFiles()) rmSync(file);
  }

  flush(fd: number): Promise<void> {
    return this.link.during(promisify(fsync)(fd));
  }

  private rename(from: string, to: string): Promise<void> {
    renameSync(this.path(from), this.path(to));
    return this.flush(this.fd);
  }

  private path(name: string): string {
    return join(this.folder, name);
  }
}
