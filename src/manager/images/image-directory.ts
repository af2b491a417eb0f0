import { ShoalError } from '../../model/errors.js';
import { imageReferences } from '../../model/service/image-pin.js';
import { isFinal } from '../../model/task/task-states.js';
import type {
  FindImageRequest,
  FindImageResponseInit,
  ImageDirectoryHandlers,
  SkippableNodesRequest,
  SkippableNodesResponseInit,
  Task,
  UnusedImagesRequest,
  UnusedImagesResponseInit,
} from '../../model/types.js';
import type { RaftNode } from '../../raft/node.js';
import { callOnce, unaryHandler } from '../../security/grpc-calls.js';
import type { IdentityOf } from '../../security/identity.js';
import { mayUseRegistryOfTeam } from '../access/team-registries.js';
import type { ReplicatedStore } from '../replicated-store/replicated-store.js';
import { ImageDistributions } from './image-distributions.js';
import { type Holder, type ImageOffers, type ImageOffersOptions, offerAddressOf, type Search } from './image-offers.js';
import { findUnusedImages } from './needed-images.js';

export interface ImageDirectoryOptions extends Pick<ImageOffersOptions, 'view' | 'dialer' | 'clock'> {
  offers: ImageOffers;
  /** See ImageIndex. */
  skippableNodes(image: string): string[];
  raft: RaftNode;
  store: ReplicatedStore;
  identityOf: IdentityOf;
}

const forwardTimeout_ms = 15_000;
/** Nodes of a service ask at the same time. Not longer, since names move to newer images. */
const shareSearch_ms = 1_000;
/** To read from when those before it fail. */
const holders_max = 3;

/** Tells nodes where to read the images that their tasks need. The leader answers, because it must know who is reading from whom. */
export class ImageDirectory {
  private readonly distributions: ImageDistributions;
  private readonly searches = new Map<string, { found: Promise<Search>; began_ms: number }>();

  constructor(private readonly options: ImageDirectoryOptions) {
    this.distributions = new ImageDistributions(options.clock);
  }

  handlers(): ImageDirectoryHandlers {
    return {
      Find: unaryHandler<FindImageRequest, FindImageResponseInit>((request, call) => {
        const caller = this.options.identityOf(call);
        const { role, leader, members } = this.options.raft.status();
        const isForwarded = request.NodeID !== '' && caller.role === 'manager';
        const nodeID = isForwarded ? request.NodeID : caller.nodeID;
        if (role === 'leader') return this.find(nodeID, request);
        const address = members.find(({ id }) => id === leader)?.address;
        if (address === undefined || isForwarded)
          throw new ShoalError('no-leader', 'The swarm does not have a leader. Try again later.');
        const credentials = this.options.dialer.credentials({ role: 'manager' });
        const options = { credentials, timeout_ms: forwardTimeout_ms };
        return callOnce('ImageDirectory', 'Find', address, { ...request, NodeID: nodeID }, options);
      }),
      FindSkippable: unaryHandler<SkippableNodesRequest, SkippableNodesResponseInit>(async ({ Image }) => ({
        NodeIDs: this.options.skippableNodes(Image),
      })),
      FindUnused: unaryHandler<UnusedImagesRequest, UnusedImagesResponseInit>(async ({ Names }) =>
        findUnusedImages(await this.options.store.read(), Names),
      ),
    };
  }

  private async find(nodeID: string, request: FindImageRequest): Promise<FindImageResponseInit> {
    const { Image, RegistryFailed, IsPinned } = request;
    await this.options.store.read(); // a new leader may still have to apply the entry with the task
    const tasks = this.tasksWithImage(nodeID, Image);
    const isForTask = tasks.length > 0;
    const isForSpare = this.options.view.get('SpareImage', Image)?.Spares.some(({ NodeID }) => NodeID === nodeID);
    if (!isForTask && !isForSpare && !this.backsUpImage(nodeID, Image))
      throw new ShoalError('forbidden', `node ${nodeID} has no task with image ${Image.slice(0, 300)}`);
    const found = await this.search(Image);
    const skipsForeign = isForSpare || tasks.some((task) => mayUseRegistryOfTeam(this.options.view, task));
    const holders = found.holders
      .filter(({ node, offer }) => node.ID !== nodeID && !(skipsForeign && offer.IsForeign))
      .sort(compareHolders);
    const [best] = holders;
    if (best === undefined && IsPinned && found.silent.length > 0)
      throw new ShoalError('unavailable', `node ${found.silent[0]} does not respond`);
    if (best === undefined || !(best.offer.IsLocal || RegistryFailed)) return {};
    const { ImageID, IsLocal } = best.offer;
    const sources = new Set([
      ...(isForTask ? this.distributions.join(Image, ImageID, nodeID) : []), // a backup or a spare has nothing to pass on
      ...holders.filter(({ offer }) => offer.ImageID === ImageID).map(({ node }) => node.ID),
    ]);
    const allowed = [...sources].slice(0, holders_max).map(async (sourceID) => {
      const node = this.options.view.get('Node', sourceID);
      const offer = node && (await this.options.offers.offer(node, { Image, ImageID, NodeID: nodeID }));
      const Hostname = node?.Description?.Hostname || sourceID;
      return offer === undefined || offer === 'silent'
        ? []
        : [{ NodeID: sourceID, Hostname, Addr: offerAddressOf(node!) }];
    });
    const Locations = (await Promise.all(allowed)).flat();
    return { ImageID, IsLocal, Locations };
  }

  private tasksWithImage(nodeID: string, image: string): Task[] {
    return [...this.options.view.tasksOfNode(nodeID)].filter(
      ({ Spec, Status }) => !isFinal(Status?.State ?? '') && imageReferences(Spec).includes(image),
    );
  }

  private backsUpImage(nodeID: string, image: string): boolean {
    return [...this.options.view.list('VolumeWork')].some(
      ({ NodeID, Backup }) => NodeID === nodeID && Backup?.Images.some(({ Reference }) => Reference === image),
    );
  }

  private search(image: string): Promise<Search> {
    const now_ms = this.options.clock.monotonic();
    for (const [name, { began_ms }] of this.searches)
      if (now_ms - began_ms > shareSearch_ms) this.searches.delete(name);
    const begin = () => ({ found: this.options.offers.search(image), began_ms: now_ms });
    return this.searches.getOrInsertComputed(image, begin).found;
  }
}

/** Best first: the one where the name was given last, and copies after originals. */
function compareHolders({ offer: a }: Holder, { offer: b }: Holder): number {
  return Number(a.IsCopy) - Number(b.IsCopy) || Number(b.IsLocal) - Number(a.IsLocal) || b.TaggedAt - a.TaggedAt;
}
