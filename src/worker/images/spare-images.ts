import type { Logger } from 'winston';
import { messageOf, ShoalError } from '../../model/errors.js';
import { copyName } from '../../model/service/image-name.js';
import type { SaveSpareRequest } from '../../model/types.js';
import type { FlushedImages } from './flushed-images.js';
import type { ImageCopies } from './image-copies.js';
import type { ImageReceiver } from './image-receiver.js';
import type { ImageSource } from './image-source.js';
import type { ImageStore } from './image-store.js';
import type { Spare, SpareStore } from './spare-store.js';

export interface SpareImagesOptions {
  store: ImageStore;
  spares: SpareStore;
  source: ImageSource;
  receiver: ImageReceiver;
  copies: ImageCopies;
  flushed: FlushedImages;
  /** Aborted when the node stops. */
  closed: AbortSignal;
  log: Logger;
}

/** Makes the spares that the leader asks for, and gives one back to the engine when a task needs it. */
export class SpareImages {
  readonly #options: SpareImagesOptions;
  /** By reference. */
  readonly #loads = new Map<string, Promise<string | undefined>>();

  constructor(options: SpareImagesOptions) {
    this.#options = options;
  }

  /** From this node's engine, or else from another node. Throws `not-found`, `unavailable` and StorageError. */
  save({ Image, BuiltFor }: SaveSpareRequest): Promise<void> {
    const { spares, source, receiver, closed } = this.#options;
    return spares.save(Image, BuiltFor, async (stored) => {
      const own = (await source.findOriginal(Image)).IsForeign ? undefined : await source.exportNamed(Image);
      const archive = own ?? (await receiver.download(Image, closed, stored));
      if (archive === undefined) throw new ShoalError('not-found', 'no available node has the image');
      return archive;
    });
  }

  /** Resolves with the image's name in the engine; undefined if the node has no intact spare of it. Throws what the engine throws. */
  async restore(image: string): Promise<string | undefined> {
    const spare = await this.#options.spares.find(image);
    if (spare === undefined) return undefined;
    const { reference } = spare;
    return this.#loads.getOrInsertComputed(reference, () =>
      this.#load(spare).finally(() => this.#loads.delete(reference)),
    );
  }

  async #load(spare: Spare): Promise<string | undefined> {
    const { store, spares, copies, flushed, closed, log } = this.#options;
    const { reference, originID } = spare;
    const name = copyName(reference);
    const archive = spares.read(spare).on('error', () => {}); // the load throws it
    try {
      await flushed.whileArriving(name, () => store.load(archive, closed));
    } catch (error) {
      if (await spares.find(reference)) throw error;
      log.warn('the spare copy of an image is damaged', { image: reference, reason: messageOf(error) });
      return undefined;
    } finally {
      archive.destroy();
    }
    const loaded = await store.find(name);
    if (loaded === undefined) throw new ShoalError('internal', `the engine did not keep image ${name}`);
    await copies.add({ name, originID, localID: loaded.id, isLocal: true, isPinned: true });
    log.info('image loaded from its spare copy', { image: reference });
    return name;
  }
}
