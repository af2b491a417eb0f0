import { readFile } from 'node:fs/promises';
import type { Logger } from 'winston';
import { SerialQueue } from '../../model/async/serial-queue.js';
import { messageOf } from '../../model/errors.js';
import { writeFileAtomically } from '../../security/storage/atomic-file.js';

/** Remembers what the cluster put on this node, across restarts: all else belongs to the node's users. After a failed write, a change is still in memory. */
export class RecordFile<T> {
  private readonly records = new Map<string, T>();
  private readonly loaded: Promise<void>;
  private readonly queue = new SerialQueue();

  constructor(
    private readonly file: string,
    private readonly log: Logger,
    private readonly keyOf: (record: T) => string,
  ) {
    this.loaded = this.load();
  }

  /** Oldest first. */
  async all(): Promise<T[]> {
    await this.loaded;
    return [...this.records.values()];
  }

  async add(record: T): Promise<void> {
    await this.loaded;
    this.records.set(this.keyOf(record), record);
    await this.save();
  }

  /** Takes objects from `all`, and spares those that were replaced since. Does not fail on a full disk, which is when images must go. */
  async forget(records: readonly T[]): Promise<void> {
    const current = records.filter((record) => this.records.get(this.keyOf(record)) === record);
    for (const record of current) this.records.delete(this.keyOf(record));
    if (current.length > 0) await this.save().catch((error) => this.warn(error));
  }

  private async load(): Promise<void> {
    try {
      const records = JSON.parse(await readFile(this.file, 'utf8')) as T[];
      for (const record of records) this.records.set(this.keyOf(record), record);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT') this.warn(error); // its images then count as the user's: they stay
    }
  }

  private async save(): Promise<void> {
    await this.queue.run(() => writeFileAtomically(this.file, JSON.stringify([...this.records.values()]), 0o600));
  }

  private warn(error: unknown): void {
    this.log.warn("a list of the cluster's images is not accessible", { file: this.file, reason: messageOf(error) });
  }
}
