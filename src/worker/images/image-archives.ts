import { mkdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { Clock } from '../../model/async/clock.js';
import type { ImageArchive } from './archive.js';

/** Other nodes start the same task within seconds, and read what is still there. */
const keep_ms = 120_000;

interface Entry {
  archive: Promise<ImageArchive>;
  users: number;
  cancelDelete: () => void;
}

/** An archive in use. It may be deleted after `release`. */
export interface ArchiveLease {
  archive: ImageArchive;
  release(options?: { isLastUse: boolean }): void;
}

export interface OfferedArchive extends ArchiveLease {
  /** See ImageCopy. */
  originID: string;
}

/** The archives of images that this node sends or receives, on disk while they are used and a little longer. */
export class ImageArchives {
  private readonly entries = new Map<string, Entry>();
  private created = 0;
  private readonly cleared: Promise<void>;
  private readonly closing = new AbortController();

  /** Deletes what is in `directory`: archives do not outlive the process. */
  constructor(
    private readonly directory: string,
    private readonly clock: Clock,
  ) {
    this.cleared = rm(directory, { recursive: true, force: true });
  }

  /** Aborted by `close`: what makes an archive must end then. */
  get closed(): AbortSignal {
    return this.closing.signal;
  }

  /** The archive of the image; undefined when there is none. Waits while it is being made. */
  async use(imageID: string): Promise<ArchiveLease | undefined> {
    const entry = this.entries.get(imageID);
    return entry && this.lease(imageID, entry);
  }

  /** The same; makes one when there is none. */
  useOrCreate(imageID: string, make: (directory: string) => Promise<ImageArchive>): Promise<ArchiveLease> {
    const entry = this.entries.get(imageID);
    return entry === undefined ? this.create(imageID, make) : this.lease(imageID, entry);
  }

  /** Makes the archive of an image in a new directory, in place of one that is there. */
  async create(imageID: string, make: (directory: string) => Promise<ImageArchive>): Promise<ArchiveLease> {
    const archive = this.inNewDirectory(make);
    const entry: Entry = { archive, users: 0, cancelDelete: () => {} };
    this.entries.set(imageID, entry);
    archive.catch(() => this.forget(imageID, entry));
    return this.lease(imageID, entry);
  }

  /** Deletes an archive that cannot be completed; its readers get the reason. */
  async discard(imageID: string, archive: ImageArchive, reason: unknown): Promise<void> {
    const entry = this.entries.get(imageID);
    if (entry !== undefined && (await entry.archive.catch(() => undefined)) === archive) this.forget(imageID, entry);
    await archive.delete(reason);
  }

  async close(): Promise<void> {
    this.closing.abort();
    const entries = [...this.entries.values()];
    this.entries.clear();
    for (const { cancelDelete } of entries) cancelDelete();
    await Promise.all(entries.map(({ archive }) => archive.then((one) => one.delete()).catch(() => {})));
    await rm(this.directory, { recursive: true, force: true });
  }

  private async inNewDirectory(make: (directory: string) => Promise<ImageArchive>): Promise<ImageArchive> {
    await this.cleared;
    this.created += 1;
    const directory = join(this.directory, String(this.created));
    await mkdir(directory, { recursive: true, mode: 0o700 });
    try {
      return await make(directory);
    } catch (error) {
      await rm(directory, { recursive: true, force: true });
      throw error;
    }
  }

  private async lease(imageID: string, entry: Entry): Promise<ArchiveLease> {
    entry.users += 1;
    entry.cancelDelete();
    let isReleased = false;
    const release = ({ isLastUse = false } = {}) => {
      if (isReleased) return;
      isReleased = true;
      entry.users -= 1;
      if (entry.users > 0) return;
      entry.cancelDelete = this.clock.after(isLastUse ? 0 : keep_ms, () => {
        this.forget(imageID, entry);
        entry.archive.then((archive) => archive.delete()).catch(() => {});
      });
    };
    try {
      return { archive: await entry.archive, release };
    } catch (error) {
      release();
      throw error;
    }
  }

  private forget(imageID: string, entry: Entry): void {
    entry.cancelDelete();
    if (this.entries.get(imageID) === entry) this.entries.delete(imageID);
  }
}
