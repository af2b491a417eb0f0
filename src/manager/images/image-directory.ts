import type { Logger } from 'winston';
import type { Clock } from '../../model/async/clock.js';
import { Limiter } from '../../model/async/limiter.js';
import { messageOf, ShoalError } from '../../model/errors.js';
import { copyName } from '../../model/service/image-name.js';
import { isFinal } from '../../model/task/task-states.js';
import type {
  FindImageRequest,
  FindImageResponseInit,
  ImageDirectoryHandlers,
  Node,
  OfferImageRequestInit,
  OfferImageResponse,
  TaskSpec,
  UnusedImagesRequest,
  UnusedImagesResponseInit,
} from '../../model/types.js';
import type { RaftNode } from '../../raft/node.js';
import { callOnce, unaryHandler } from '../../security/grpc-calls.js';
import type { Dialer, IdentityOf } from '../../security/identity.js';
import type { View } from '../../store/view.js';
import type { ReplicatedStore } from '../replicated-store/replicated-store.js';
import { ImageDistributions } from './image-distributions.js';

export interface ImageDirectoryOptions {
  raft: RaftNode;
  /** This manager's copy of the state. */
  view: View;
  store: ReplicatedStore;
  dialer: Dialer;
  /** See ManagerOptions. */
  dialAddress: (address: string) => string;
  identityOf: IdentityOf;
  clock: Clock;
  log: Logger;
}

interface Holder {
  node: Node;
  offer: OfferImageResponse;
}

const offerTimeout_ms = 5_000;
const connect_ms_max = 1_000;
const forwardTimeout_ms = 15_000;
const concurrentOffers_max = 64;
/** Nodes of a service ask at the same time. Not longer, since names move to newer images. */
const shareSearch_ms = 1_000;
/** To read from when those before it fail. */
const holders_max = 3;

/** Tells nodes where to read the images that their tasks need. The leader answers, because it must know who is reading from whom. */
export class ImageDirectory {
  private readonly distributions: ImageDistributions;
  private readonly searches = new Map<string, { holders: Promise<Holder[]>; began_ms: number }>();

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
      FindUnused: unaryHandler<UnusedImagesRequest, UnusedImagesResponseInit>((request) => this.findUnused(request)),
    };
  }

  private async findUnused({ Names }: UnusedImagesRequest): Promise<UnusedImagesResponseInit> {
    const view = await this.options.store.read();
    const needed = new Set<string>();
    const add = (spec: TaskSpec | null | undefined) => {
      if (spec?.ContainerSpec) needed.add(copyName(spec.ContainerSpec.Image));
    };
    for (const { Spec, PreviousSpec } of view.list('Service')) {
      add(Spec?.TaskTemplate);
      add(PreviousSpec?.TaskTemplate);
    }
    for (const { Spec, Status } of view.list('Task')) if (!isFinal(Status?.State ?? '')) add(Spec);
    return { Names: Names.filter((name) => !needed.has(name)) };
  }

  private async find(nodeID: string, { Image, RegistryFailed }: FindImageRequest): Promise<FindImageResponseInit> {
    await this.options.store.read(); // a new leader may still have to apply the entry with the task
    if (!this.needsImage(nodeID, Image))
      throw new ShoalError('forbidden', `node ${nodeID} has no task with image ${Image.slice(0, 300)}`);
    const holders = (await this.search(Image)).filter(({ node }) => node.ID !== nodeID);
    const [best] = holders;
    if (best === undefined || !(best.offer.IsLocal || RegistryFailed)) return {};
    const { ImageID, IsLocal } = best.offer;
    const sources = new Set([
      ...this.distributions.join(Image, ImageID, nodeID),
      ...holders.filter(({ offer }) => offer.ImageID === ImageID).map(({ node }) => node.ID),
    ]);
    const allowed = [...sources].slice(0, holders_max).map(async (sourceID) => {
      const node = this.options.view.get('Node', sourceID);
      const offer = node && (await this.offer(node, { Image, ImageID, NodeID: nodeID }));
      const Hostname = node?.Description?.Hostname || sourceID;
      return offer === undefined ? [] : [{ NodeID: sourceID, Hostname, Addr: addressOf(node!) }];
    });
    const Locations = (await Promise.all(allowed)).flat();
    return { ImageID, IsLocal, Locations };
  }

  private needsImage(nodeID: string, image: string): boolean {
    for (const { Spec, Status } of this.options.view.tasksOfNode(nodeID))
      if (Spec?.ContainerSpec?.Image === image && !isFinal(Status?.State ?? '')) return true;
    return false;
  }

  /** The nodes that have the image, best first: the one where its name was given last, and copies after originals. */
  private search(image: string): Promise<Holder[]> {
    const { clock, view } = this.options;
    const now_ms = clock.monotonic();
    for (const [name, { began_ms }] of this.searches)
      if (now_ms - began_ms > shareSearch_ms) this.searches.delete(name);
    const known = this.searches.get(image);
    if (known !== undefined) return known.holders;
    const limiter = new Limiter(concurrentOffers_max);
    const nodes = [...view.list('Node')].filter(({ Status }) => Status?.State === 'ready');
    const offers = nodes.map((node) =>
      limiter.run(async (): Promise<Holder[]> => {
        const offer = await this.offer(node, { Image: image });
        return offer === undefined || offer.ImageID === '' ? [] : [{ node, offer }];
      }),
    );
    const holders = Promise.all(offers).then((found) => found.flat().sort(compareHolders));
    this.searches.set(image, { holders, began_ms: now_ms });
    return holders;
  }

  /** Undefined if the node cannot be reached, or runs an older build. */
  private async offer(node: Node, request: OfferImageRequestInit): Promise<OfferImageResponse | undefined> {
    const { dialer, dialAddress, log } = this.options;
    const address = addressOf(node);
    if (address === '') return undefined;
    const credentials = dialer.credentials({ nodeID: node.ID });
    try {
      const options = { credentials, timeout_ms: offerTimeout_ms, connect_ms_max };
      return await callOnce('ImageSource', 'Offer', dialAddress(address), request, options);
    } catch (error) {
      log.debug('a node does not offer images', { node: node.ID, reason: messageOf(error) });
      return undefined;
    }
  }
}

function addressOf({ Status, ManagerStatus }: Node): string {
  return Status?.ClusterAddr || ManagerStatus?.Addr || '';
}

function compareHolders({ offer: a }: Holder, { offer: b }: Holder): number {
  return Number(a.IsCopy) - Number(b.IsCopy) || Number(b.IsLocal) - Number(a.IsLocal) || b.TaggedAt - a.TaggedAt;
}
