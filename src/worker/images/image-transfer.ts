import { pause } from '../../model/async/pause.js';
import { messageOf, ShoalError } from '../../model/errors.js';
import type { DiskReserve } from '../../model/node/disks.js';
import type { Runtime } from '../../model/runtime.js';
import { copyName } from '../../model/service/image-name.js';
import type { FindImageRequestInit, FindImageResponse, ImageDescription } from '../../model/types.js';
import type { Dialer } from '../../security/identity.js';
import { ImageArchive } from './archive.js';
import type { FlushedImages } from './flushed-images.js';
import { requireSpace, StorageError } from './free-space.js';
import type { GrowingFile } from './growing-file.js';
import type { ArchiveLease, ImageArchives, OfferedArchive } from './image-archives.js';
import type { ImageCopies } from './image-copies.js';
import { ImagePeer } from './image-peer.js';
import type { ImageStore } from './image-store.js';
import { unneededFiles } from './present-layers.js';

export interface ImageReceiverOptions extends Pick<Runtime, 'clock' | 'log'> {
  store: ImageStore;
  archives: ImageArchives;
  diskReserve: DiskReserve;
  copies: ImageCopies;
  flushed: FlushedImages;
  dialer: Dialer;
  /** Asks the managers which nodes have an image. */
  find: (request: FindImageRequestInit) => Promise<FindImageResponse>;
}

/** How often the managers are asked for other sources while nothing arrives. */
export const searches_max = 5;
export const searchDelay_ms = 1_000;
/** Tasks show the progress of transfers that take longer. */
const progressInterval_ms = 5_000;

export interface FetchOptions {
  /** No registry gave the image: the copy that a node has of a registry's image will do. */
  registryFailed: boolean;
  /** The image is named by a `keyReference`. */
  isPinned?: boolean;
  /** For an archive that is not for the engine: the files that need not travel. */
  leftOut?: (description: ImageDescription) => Set<string>;
  /** The node has a damaged image, to discard once all of its replacement is here. `originID`: the only one that will do, where a name does not tell. */
  replaces?: { originID: string | undefined; discard(): Promise<void> };
  signal: AbortSignal;
  /** For the status of tasks that wait. `keepsFailing`: the text has an error that lasts. */
  onProgress: (text: string, keepsFailing?: boolean) => void;
}

export function transferCancelled(image: string): ShoalError {
  return new ShoalError('unavailable', `the transfer of image ${image} was cancelled`);
}

/** One image on its way to this node. */
export class ImageTransfer {
  private peers: ImagePeer[] = [];
  private received_bytes = 0;
  private expected_bytes = 0;
  private readonly started_ms: number;
  private shown_ms: number;
  /** Starts at once, so that nodes that read from this one find it. */
  private receiving: Promise<ArchiveLease>;
  /** Whether layers that the node has already are left out. */
  private leavesOut: boolean;
  /** Aborted when no task waits any more, and when the node stops. */
  private readonly signal: AbortSignal;

  constructor(
    private readonly options: ImageReceiverOptions,
    private readonly image: string,
    private found: FindImageResponse,
    private readonly request: FetchOptions,
  ) {
    this.started_ms = options.clock.monotonic();
    this.shown_ms = this.started_ms;
    this.signal = AbortSignal.any([request.signal, options.archives.closed]);
    this.leavesOut = request.replaces === undefined && request.leftOut === undefined;
    this.usePeers(found);
    this.receiving = this.receive();
  }

  private receive(): Promise<ArchiveLease> {
    const receiving = this.options.archives.create(this.found.ImageID, (directory) => this.prepare(directory));
    receiving.catch(() => {}); // `run` throws it
    return receiving;
  }

  async run(): Promise<string> {
    const { store, copies, log } = this.options;
    const { image } = this;
    const { ImageID: originID, IsLocal: isLocal } = this.found;
    const name = copyName(image);
    try {
      if (!(await this.load(name))) {
        log.info('the engine needs layers again that it has', { image });
        this.leavesOut = false;
        this.receiving = this.receive();
        await this.load(name);
      }
      const stored = await store.find(name);
      if (stored === undefined) throw new ShoalError('internal', `the engine did not keep image ${name}`);
      await copies.add({ name, originID, localID: stored.id, isLocal, isPinned: this.request.isPinned });
      const duration_ms = Math.round(this.options.clock.monotonic() - this.started_ms);
      log.info('image received from other nodes', { image, bytes: this.received_bytes, duration_ms });
      return name;
    } finally {
      for (const peer of this.peers) peer.close();
    }
  }

  async downloadArchive(): Promise<OfferedArchive> {
    let lease: ArchiveLease | undefined;
    try {
      lease = await this.receiving;
      for (const [file, target] of lease.archive.largeFiles) await this.download(file, target);
      return { ...lease, originID: this.found.ImageID };
    } catch (error) {
      if (lease) await this.options.archives.discard(this.found.ImageID, lease.archive, error);
      throw error;
    } finally {
      for (const peer of this.peers) peer.close();
    }
  }

  /** Returns false if layers were left out that the engine needs. */
  private async load(name: string): Promise<boolean> {
    const { store, archives, flushed } = this.options;
    const { archive, release } = await this.receiving;
    const packed = archive.pack(name).on('error', () => {}); // the download throws it too
    try {
      this.expected_bytes += archive.size_bytes;
      if (this.request.replaces) {
        for (const [file, target] of archive.largeFiles) await this.download(file, target);
        await this.request.replaces.discard();
      }
      const loaded = flushed.whileArriving(name, () => store.load(packed, this.signal)); // the engine unpacks what has arrived
      loaded.catch(() => {});
      for (const [file, target] of archive.largeFiles) await this.download(file, target);
      try {
        await loaded;
      } catch (error) {
        if (archive.isComplete || this.signal.aborted) throw error;
        return false;
      }
      return archive.isComplete || (await store.isComplete(name));
    } catch (error) {
      await archives.discard(this.found.ImageID, archive, error);
      throw error;
    } finally {
      packed.destroy();
      release();
    }
  }

  private usePeers({ Locations }: FindImageResponse): void {
    const { dialer, clock } = this.options;
    for (const peer of this.peers) peer.close();
    this.peers = Locations.map((location) => new ImagePeer(location, dialer, clock));
  }

  private async prepare(directory: string): Promise<ImageArchive> {
    const { ImageID } = this.found;
    const present = this.leavesOut ? this.options.store.listLayers() : Promise.resolve([]);
    present.catch(() => {}); // thrown below
    const description = await this.fromAnyPeer((peer) => peer.describe(ImageID, this.signal));
    const { diskReserve } = this.options;
    const leftOut = this.request.leftOut?.(description) ?? unneededFiles(description, await present);
    const archive = ImageArchive.toReceive(description, directory, diskReserve, leftOut);
    await requireSpace(directory, diskReserve, archive.size_bytes);
    return archive;
  }

  /** A transfer that breaks goes on where it was, from the next node that has the file. */
  private async download(name: string, target: GrowingFile): Promise<void> {
    while (!target.isComplete) {
      await this.fromAnyPeer(async (peer) => {
        for await (const data of peer.read(this.found.ImageID, name, target.offset, this.signal)) {
          await target.append(data);
          this.received_bytes += data.length;
          this.showProgress(peer);
        }
        if (!target.isComplete) throw new ShoalError('unavailable', 'the transfer was interrupted');
      });
    }
  }

  /** Tries the nodes that have the image in turn, then those that the managers name by then. Throws `unavailable` and StorageError. */
  private async fromAnyPeer<T>(call: (peer: ImagePeer) => Promise<T>): Promise<T> {
    const { signal } = this;
    const { clock, log } = this.options;
    let reason = 'no node has it any longer';
    let received_bytes = this.received_bytes;
    for (let searches = 0; searches < searches_max; searches += 1) {
      if (searches > 0) {
        await pause(clock, searchDelay_ms, signal);
        await this.searchAgain();
      }
      for (const peer of this.peers) {
        try {
          return await call(peer);
        } catch (error) {
          if (signal.aborted) throw transferCancelled(this.image);
          if (error instanceof StorageError) throw error;
          reason = `${peer.hostname}: ${messageOf(error)}`;
          log.warn('image not read to its end; trying the next node', {
            image: this.image,
            from: peer.hostname,
            reason,
          });
        }
      }
      if (this.received_bytes > received_bytes) searches = 0;
      received_bytes = this.received_bytes;
    }
    throw new ShoalError('unavailable', `image ${this.image} could not be read from other nodes: ${reason}`);
  }

  /** The same nodes remain if no manager can say, or no node answers it: one that restarts has the image again. */
  private async searchAgain(): Promise<void> {
    const request = { Image: this.image, RegistryFailed: this.request.registryFailed };
    const found = await this.options.find(request).catch((error) => {
      this.options.log.info('managers do not say which nodes have an image', {
        image: this.image,
        reason: messageOf(error),
      });
    });
    if (!found?.ImageID) return;
    if (found.ImageID !== this.found.ImageID)
      throw new ShoalError('unavailable', `image ${this.image} changed while it was read`);
    this.found = found;
    this.usePeers(found);
  }

  private showProgress({ hostname }: ImagePeer): void {
    const now_ms = this.options.clock.monotonic();
    if (now_ms - this.shown_ms < progressInterval_ms) return;
    this.shown_ms = now_ms;
    const percent = Math.floor((100 * this.received_bytes) / this.expected_bytes);
    this.request.onProgress(`copying the image from ${hostname}, ${percent} %`);
  }
}
