import { exponentialDelay } from '../../model/async/backoff.js';
import { pause } from '../../model/async/pause.js';
import { codeOf, type ErrorCode, messageOf } from '../../model/errors.js';
import type { OfferedArchive } from './image-archives.js';
import {
  type FetchOptions,
  type ImageReceiverOptions,
  ImageTransfer,
  searchDelay_ms,
  searches_max,
  transferCancelled,
} from './image-transfer.js';

/** The same while managers cannot say where an image is. */
const searchDelay_ms_max = 10_000;
/** Errors of managers that can answer later: they elect a leader, or cannot be reached. */
const temporaryErrors: readonly ErrorCode[] = ['no-leader', 'unavailable', 'overloaded'];

/** Brings images from other nodes to this one's engine. */
export class ImageReceiver {
  private readonly searches = new Set<Promise<unknown>>();

  constructor(private readonly options: ImageReceiverOptions) {}

  /**
   * Resolves with the name of the copy; undefined when no node has the image, or it is to come from a registry. Throws `unavailable` when it could not be
   * read to its end, and StorageError.
   *
   * While no manager can say where the image is, this waits, because a registry may have another one under the same name. That cannot be if the name has a
   * digest. After a registry failed, it throws the error of the managers before long, unless the image is pinned.
   */
  async fetch(image: string, options: FetchOptions): Promise<string | undefined> {
    const transfer = await this.start(image, options);
    return transfer?.run();
  }

  /** The archive of an image that another node has, which this node's engine does not get. Undefined if none has it. */
  async download(
    image: string,
    signal: AbortSignal,
    leftOut: FetchOptions['leftOut'] = () => new Set(),
  ): Promise<OfferedArchive | undefined> {
    const transfer = await this.start(image, { signal, registryFailed: true, leftOut, onProgress() {} });
    return transfer?.downloadArchive();
  }

  private async start(image: string, options: FetchOptions): Promise<ImageTransfer | undefined> {
    const { registryFailed, isPinned, replaces, signal, onProgress } = options;
    const { clock, find, log } = this.options;
    for (let failures = 1; ; failures += 1) {
      if (signal.aborted) throw transferCancelled(image);
      const started = find({ Image: image, RegistryFailed: registryFailed, IsPinned: isPinned }).then((found) =>
        found.ImageID === '' || (replaces?.originID ?? found.ImageID) !== found.ImageID
          ? undefined
          : new ImageTransfer(this.options, image, found, options),
      );
      this.searches.add(started);
      try {
        const transfer = await started;
        if (failures > 1) onProgress(''); // a registry pull may follow, which takes long
        return transfer;
      } catch (error) {
        const reason = messageOf(error);
        const isTemporary = temporaryErrors.includes(codeOf(error));
        if (registryFailed && (!isTemporary || (failures === searches_max && !isPinned))) throw error;
        if (!registryFailed && (!isTemporary || image.includes('@'))) {
          log.info('managers do not say which nodes have an image; asking its registry', { image, reason });
          return undefined;
        }
        onProgress(`waiting for managers to report which nodes have the image: ${reason}`, failures >= searches_max);
      } finally {
        this.searches.delete(started);
      }
      await pause(clock, exponentialDelay(failures, searchDelay_ms, searchDelay_ms_max), signal);
    }
  }

  /** Resolves once the images are known that were being searched for. */
  async whenRequested(): Promise<void> {
    await Promise.allSettled(this.searches);
  }
}
