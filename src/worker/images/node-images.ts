import { normaliseImageName } from '../../model/service/image-name.js';
import type { ImageIdentity } from './image-store.js';
// Images that travel between nodes. In: names of images that tasks need. Out: copies on this node's engine, and the archives of this node's images for
// other nodes.
//
//   image-receiver.ts  reads an image from other nodes and loads it into the engine, by image-transfer.ts; image-peer.ts is one of those nodes
//   image-source.ts    sends images, also those that are still arriving
//   image-archives.ts  the archives on disk that both use: archive.ts, growing-file.ts
//   image-copies.ts    remembers which images the cluster brought; expiry/ removes them, and its pulls and builds
//   pinned-images.ts   finds and keeps the images that services are pinned to; image-names.ts tells when an image got its name
//   spare-images.ts    keeps images that no registry provides outside the engine, in spare-store.ts, and loads them again
//   image-reporter.ts  tells the manager of a large cluster which images are here
//   flushed-images.ts  knows which images a power cut may have damaged; image-repairs.ts verifies and replaces them
//
// A manager decides who reads from whom: src/manager/images/.

import { join } from 'node:path';
import type { Readable } from 'node:stream';
import { ShoalError } from '../../model/errors.js';
import type { DiskReserve } from '../../model/node/disks.js';
import type { Runtime } from '../../model/runtime.js';
import { copyName } from '../../model/service/image-name.js';
import type {
  FindImageRequestInit,
  FindImageResponse,
  ImageSourceHandlers,
  SaveSpareRequest,
} from '../../model/types.js';
import { unaryHandler } from '../../security/grpc-calls.js';
import type { Dialer, IdentityOf } from '../../security/identity.js';
import { UnusedImages, type UnusedImagesOptions } from './expiry/unused-images.js';
import { findCopy } from './find-copy.js';
import { FlushedImages } from './flushed-images.js';
import { type ArchiveLease, ImageArchives } from './image-archives.js';
import { ImageCopies } from './image-copies.js';
import { ImageNames } from './image-names.js';
import { ImageReceiver } from './image-receiver.js';
import { ImageRepairs } from './image-repairs.js';
import { ImageReporter } from './image-reporter.js';
import { ImageSource } from './image-source.js';
import type { ImageStore } from './image-store.js';
import type { FetchOptions } from './image-transfer.js';
import { PinnedImages } from './pinned-images.js';
import { RecordFile } from './record-file.js';
import { SpareImages } from './spare-images.js';
import { SpareStore } from './spare-store.js';

export interface LocatedImage {
  id: string;
  /** It was built or loaded on a node. */
  isLocal: boolean;
  /** Passes it to `read` in the format of `docker save`, under its `copyName`. */
  readArchive(signal: AbortSignal, read: (archive: Readable) => Promise<unknown>): Promise<void>;
}

export interface NodeImagesOptions extends Runtime {
  store: ImageStore;
  /** Belongs to this object. */
  directory: string;
  diskReserve: DiskReserve;
  dialer: Dialer;
  identityOf: IdentityOf;
  /** ImageDirectory.Find of any manager. */
  find: (request: FindImageRequestInit) => Promise<FindImageResponse>;
  /** ImageDirectory.FindUnused of any manager. */
  findUnused: UnusedImagesOptions['findUnused'];
  /** How long images are kept that the cluster brought, and nothing needs any longer. */
  retention_ms: number;
}

/** Where a task's image may be, besides the registry. */
export interface ClusterImages {
  readonly flushed?: FlushedImages;
  readonly repairs?: ImageRepairs;
  readonly unused?: UnusedImages;
  /** For `NodeFeature.verifyPull`. */
  readonly verifiedLayers?: RecordFile<string>;
  /** See ImageReceiver. */
  fetch(image: string, options: FetchOptions): Promise<string | undefined>;
  /** The node's own name of an image that is named by a digest which its engine does not know. Loads the node's spare if need be. */
  findCopy(image: string, skipsForeign?: boolean): Promise<string | undefined>;
  /** The image of this name on any available node; undefined if none has it. */
  locate?(reference: string): Promise<LocatedImage | undefined>;
  /** Gives an image of this node a further name. */
  tag?(reference: string, name: string): Promise<void>;
  /** See PinnedImages. Loads the node's spare if need be. */
  keep(reference: string): Promise<string | undefined>;
  /** The platform and the key of the image with this name; undefined if the node does not have it. */
  identify(image: string): Promise<ImageIdentity | undefined>;
}

/** This node's part in the distribution of images. */
export class NodeImages implements ClusterImages {
  readonly flushed: FlushedImages;
  readonly repairs: ImageRepairs;
  readonly reporter: ImageReporter;
  readonly unused: UnusedImages;
  readonly verifiedLayers: RecordFile<string>;
  private readonly archives: ImageArchives;
  private readonly receiver: ImageReceiver;
  private readonly source: ImageSource;
  private readonly names: ImageNames;
  private readonly pinned: PinnedImages;
  readonly #spares: SpareImages;

  constructor(private readonly options: NodeImagesOptions) {
    const { directory, log, clock } = options;
    this.archives = new ImageArchives(join(directory, 'archives'), clock);
    const copies = new ImageCopies(join(directory, 'copies.json'), log);
    this.verifiedLayers = new RecordFile(join(directory, 'verified-layers.json'), log, (key) => key);
    this.names = new ImageNames(join(directory, 'names.json'), options);
    this.pinned = new PinnedImages({ store: options.store, copies, names: this.names });
    const flushed = new FlushedImages(join(directory, 'flushed.json'), options);
    flushed.start();
    this.flushed = flushed;
    this.receiver = new ImageReceiver({ ...options, archives: this.archives, copies, flushed });
    this.repairs = new ImageRepairs({
      ...options,
      flushed,
      copies,
      receiver: this.receiver,
      closed: this.archives.closed,
    });
    const spares = new SpareStore(join(directory, 'spares'), { ...options, closed: this.archives.closed });
    this.source = new ImageSource({
      ...options,
      spares,
      archives: this.archives,
      copies,
      flushed,
      names: this.names,
      pinned: this.pinned,
      whenRequested: () => this.receiver.whenRequested(),
    });
    this.reporter = new ImageReporter({ ...options, copies, offerOf: (name) => this.source.findOriginal(name) });
    this.unused = new UnusedImages({ ...options, copies, spares });
    const { source, receiver, archives } = this;
    this.#spares = new SpareImages({ ...options, spares, source, receiver, copies, flushed, closed: archives.closed });
  }

  /** The service that other nodes and managers call. */
  handlers(): ImageSourceHandlers {
    return {
      ...this.source.handlers(),
      SaveSpare: unaryHandler((request: SaveSpareRequest) => this.#spares.save(request).then(() => ({}))),
    };
  }

  fetch(image: string, options: FetchOptions): Promise<string | undefined> {
    return this.receiver.fetch(image, options);
  }

  async locate(reference: string): Promise<LocatedImage | undefined> {
    const own = await this.source.findOriginal(reference);
    const isCurrent = own.ImageID && (reference.includes('@') || !own.IsCopy); // a tag may have moved since it was copied
    const other = isCurrent ? undefined : await this.options.find({ Image: reference, RegistryFailed: true });
    const { ImageID, IsLocal } = other?.ImageID ? other : own;
    if (!ImageID) return undefined;
    const readArchive: LocatedImage['readArchive'] = async (signal, read) => {
      const lease =
        ImageID === own.ImageID ? this.source.exportNamed(reference) : this.receiver.download(reference, signal);
      await this.#readArchive(reference, await lease, read);
    };
    return { id: ImageID, isLocal: Boolean(IsLocal), readArchive };
  }

  async #readArchive(
    reference: string,
    lease: ArchiveLease | undefined,
    read: (archive: Readable) => Promise<unknown>,
  ): Promise<void> {
    if (lease === undefined) throw new ShoalError('not-found', 'no available node has it');
    const packed = lease.archive.pack(copyName(reference)).on('error', () => {}); // reading throws it
    try {
      await read(packed);
    } finally {
      packed.destroy();
      lease.release({ isLastUse: true });
    }
  }

  async findCopy(image: string, skipsForeign?: boolean): Promise<string | undefined> {
    const [name, found] = (await findCopy(this.options.store, image)) ?? [];
    return (skipsForeign && found?.isForeign ? undefined : name) ?? this.#spares.restore(image);
  }

  async keep(reference: string): Promise<string | undefined> {
    return (await this.pinned.keep(reference)) ?? this.#spares.restore(reference);
  }

  identify(image: string): Promise<ImageIdentity | undefined> {
    return this.options.store.find(image);
  }

  tag(reference: string, name: string): Promise<void> {
    return this.options.store.tag(reference, normaliseImageName(name));
  }

  /** Ends transfers to other nodes, and deletes the archives. */
  async close(): Promise<void> {
    this.unused.stop();
    this.reporter.stop();
    await Promise.all([this.archives.close(), this.names.close(), this.flushed.close(), this.unused.spares.whenIdle()]);
  }
}
