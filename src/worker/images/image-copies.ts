import { readFile } from 'node:fs/promises';
import type { Logger } from 'winston';
import { SerialQueue } from '../../model/async/serial-queue.js';
import { messageOf } from '../../model/errors.js';
import { writeFileAtomically } from '../../security/storage/atomic-file.js';

/** An image that the cluster brought to this node. */
export interface ImageCopy {
  /** The engine's name of it. */
  name: string;
  /** The image's ID on the node that it is from, and on this one. They differ between kinds of image stores. */
  originID: string;
  localID: string;
  /** See StoredImage. */
  isLocal: boolean;
  /** Named after its key, which no registry knows. */
  isPinned?: boolean | undefined;
}

/** Remembers which of the node's images are copies, across restarts: the others belong to the node's users. */
export class ImageCopies {
  private readonly copies = new Map<string, ImageCopy>();
  private readonly loaded: Promise<void>;
  private readonly queue = new SerialQueue();

  constructor(
    private readonly file: string,
    private readonly log: Logger,
  ) {
    this.loaded = this.load();
  }

  async all(): Promise<ImageCopy[]> {
    await this.loaded;
    return [...this.copies.values()];
  }

  async add(copy: ImageCopy): Promise<void> {
    await this.loaded;
    this.copies.set(copy.name, copy);
    await this.save();
  }

  async remove(name: string): Promise<void> {
    await this.loaded;
    if (this.copies.delete(name)) await this.save();
  }

  private async load(): Promise<void> {
    try {
      const copies = JSON.parse(await readFile(this.file, 'utf8')) as ImageCopy[];
      for (const copy of copies) this.copies.set(copy.name, copy);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'ENOENT') return;
      // Its images then count as the user's: they stay.
      this.log.warn('the list of copied images cannot be read', { file: this.file, reason: messageOf(error) });
    }
  }

  private async save(): Promise<void> {
    await this.queue.run(() => writeFileAtomically(this.file, JSON.stringify([...this.copies.values()]), 0o600));
  }
}
