import { once } from 'node:events';
import type * as grpc from '@grpc/grpc-js';
import type { Clock } from '../../model/async/clock.js';
import { ShoalError } from '../../model/errors.js';
import type { DiskReserve } from '../../model/node/disks.js';
import { normaliseImageName } from '../../model/service/image-name.js';
import type {
  DescribeImageRequest,
  ImageDataInit,
  ImageDescriptionInit,
  ImageSourceHandlers,
  OfferImageRequest,
  OfferImageResponseInit,
  ReadImageRequest,
} from '../../model/types.js';
import { grpcStatusOf, unaryHandler } from '../../security/grpc-calls.js';
import type { IdentityOf } from '../../security/identity.js';
import { ImageArchive } from './archive.js';
import { findCopy } from './find-copy.js';
import type { FlushedImages } from './flushed-images.js';
import type { ArchiveLease, ImageArchives, OfferedArchive } from './image-archives.js';
import type { ImageCopies } from './image-copies.js';
import type { ImageNames } from './image-names.js';
import type { ImageStore, StoredImage } from './image-store.js';
import type { PinnedImages } from './pinned-images.js';
import type { Spare, SpareStore } from './spare-store.js';

/** Longer than an image travels; managers renew it with each answer to the reading node. */
const permission_ms = 6 * 3_600_000;

export interface ImageSourceOptions {
  store: ImageStore;
  archives: ImageArchives;
  diskReserve: DiskReserve;
  copies: ImageCopies;
  names: ImageNames;
  flushed: FlushedImages;
  pinned: PinnedImages;
  spares: SpareStore;
  identityOf: IdentityOf;
  clock: Clock;
  /** Resolves once this node knows which images it is about to receive. */
  whenRequested: () => Promise<void>;
}

/** Sends images of this node to others that a manager has allowed to read them. */
export class ImageSource {
  /** When each permission ends, by node and image. */
  private readonly permissions = new Map<string, number>();

  constructor(private readonly options: ImageSourceOptions) {}

  handlers(): Pick<ImageSourceHandlers, 'Offer' | 'Describe' | 'Read'> {
    return {
      Offer: unaryHandler<OfferImageRequest, OfferImageResponseInit>((request) => this.offer(request)),
      Describe: unaryHandler<DescribeImageRequest, ImageDescriptionInit>(async ({ ImageID }, call) => {
        const { archive, release } = await this.open(ImageID, call);
        release();
        return archive.description;
      }),
      Read: (call) => {
        this.send(call).then(
          () => call.end(),
          (error) => call.emit('error', grpcStatusOf(error)),
        );
      },
    };
  }

  private async offer({ Image, ImageID, NodeID }: OfferImageRequest): Promise<OfferImageResponseInit> {
    if (NodeID !== '') this.allow(NodeID, ImageID);
    return ImageID === '' ? this.findOriginal(Image) : { ImageID };
  }

  /** Under the ID that it has on the node that it is from. */
  async findOriginal(image: string): Promise<OfferImageResponseInit> {
    const { copies, clock } = this.options;
    const [name, found] = await this.findNamed(image);
    const spare = found === undefined || found.isForeign ? await this.options.spares.find(image) : undefined;
    if (spare) {
      const { originID: ImageID, builtFor } = spare;
      return {
        ImageID,
        IsLocal: true,
        IsCopy: true,
        Origin: 'local',
        BuiltFor: builtFor || undefined,
        Now: clock.now(),
      };
    }
    if (found === undefined) return {};
    this.options.flushed.flushIfNew(found.id).catch(() => {}); // a build is being deployed, perhaps to other nodes only
    const copy = (await copies.all()).find((one) => normaliseImageName(one.name) === name && one.localID === found.id);
    return {
      ImageID: copy?.originID ?? found.id,
      IsLocal: copy?.isLocal ?? found.isLocal,
      IsCopy: copy !== undefined,
      TaggedAt: found.namedAt_ms ?? found.taggedAt_ms,
      Key: found.key,
      Platform: found.platform,
      Origin: copy === undefined ? found.origin : copy.isLocal ? 'local' : 'pulled',
      Digest: copy === undefined ? found.digest : '',
      ...(found.builtFor && { BuiltFor: found.builtFor }),
      ...(found.isForeign && { IsForeign: true }),
      Now: clock.now(),
    };
  }

  /** The image, and the familiar name by which the engine knows it. */
  private async findNamed(
    image: string,
  ): Promise<[string, (StoredImage & { namedAt_ms?: number; isForeign?: true }) | undefined]> {
    const { store, names, pinned } = this.options;
    if (!image.includes('@')) return [normaliseImageName(image), await names.find(image)];
    await pinned.keep(image);
    const pulled = await store.find(image);
    const [name, found] = pulled ? [image, pulled] : ((await findCopy(store, image)) ?? [image, undefined]);
    return [normaliseImageName(name), found];
  }

  /** The whole archive of an image; undefined if this node does not have it. */
  async exportNamed(image: string): Promise<OfferedArchive | undefined> {
    const { ImageID: originID } = await this.findOriginal(image);
    const stored = originID && (await this.findStored(originID));
    if (!originID || !stored) return undefined;
    const shared = await this.export(originID, stored);
    if (shared.archive.isComplete) return { ...shared, originID };
    shared.release(); // one that was received may lack layers
    return { ...(await this.export(`whole ${originID}`, stored)), originID };
  }

  private allow(nodeID: string, imageID: string): void {
    const now_ms = this.options.clock.monotonic();
    for (const [key, end_ms] of this.permissions) if (end_ms < now_ms) this.permissions.delete(key);
    this.permissions.set(`${nodeID} ${imageID}`, now_ms + permission_ms);
  }

  /** The archive of an image, for a node that may read it. Throws `forbidden` and `not-found`. */
  private async open(imageID: string, call: { metadata: grpc.Metadata }): Promise<ArchiveLease> {
    const { archives, identityOf, clock, whenRequested } = this.options;
    const { nodeID } = identityOf(call);
    if ((this.permissions.get(`${nodeID} ${imageID}`) ?? 0) < clock.monotonic())
      throw new ShoalError('forbidden', `node ${nodeID} has no task that needs image ${imageID}`);
    const known = await archives.use(imageID);
    if (known !== undefined) return known;
    const stored = await this.findStored(imageID);
    if (stored !== undefined) return this.export(imageID, stored);
    await whenRequested();
    const arriving = await archives.use(imageID);
    if (arriving === undefined) throw new ShoalError('not-found', `this node does not have image ${imageID}`);
    return arriving;
  }

  private async findStored(imageID: string): Promise<StoredImage | Spare | undefined> {
    const { store, copies, spares } = this.options;
    const copy = (await copies.all()).find(({ originID }) => originID === imageID);
    const copied = copy && (await store.find(copy.localID));
    return copied ?? (await store.find(imageID)) ?? (await spares.all()).find(({ originID }) => originID === imageID);
  }

  private export(imageID: string, stored: StoredImage | Spare): Promise<ArchiveLease> {
    const { store, archives, spares, diskReserve } = this.options;
    return archives.useOrCreate(imageID, async (directory) => {
      if ('files' in stored) return ImageArchive.split(spares.read(stored), directory, diskReserve);
      let archive: ImageArchive | undefined;
      await store.export(stored.id, archives.closed, async (exported) => {
        archive = await ImageArchive.split(exported, directory, diskReserve);
      });
      return archive!;
    });
  }

  private async send(call: grpc.ServerWritableStream<ReadImageRequest, ImageDataInit>): Promise<void> {
    const { ImageID, Name, Offset } = call.request;
    const ended = new AbortController();
    call.on('cancelled', () => ended.abort());
    const { archive, release } = await this.open(ImageID, call);
    const file = archive.largeFiles.get(Name);
    try {
      if (file === undefined) throw new ShoalError('not-found', `this node lacks ${Name.slice(0, 200)} of the image`);
      for await (const Data of file.read(Offset, ended.signal)) {
        if (!call.write({ Data })) await once(call, 'drain', { signal: ended.signal });
      }
    } finally {
      // Without the archive that lacks the file, the reader's next attempt gets a whole one: this node may be the only source.
      release({ isLastUse: file === undefined });
    }
  }
}
