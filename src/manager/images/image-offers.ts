import type { Logger } from 'winston';
import type { Clock } from '../../model/async/clock.js';
import { Limiter } from '../../model/async/limiter.js';
import { codeOf, messageOf } from '../../model/errors.js';
import type { ImageOrigin } from '../../model/service/image-origin.js';
import type { Node, OfferImageRequestInit, OfferImageResponse } from '../../model/types.js';
import { callOnce } from '../../security/grpc-calls.js';
import type { Dialer } from '../../security/identity.js';
import type { View } from '../../store/view.js';
import type { NamedImage } from './choose-image.js';

export interface ImageOffersOptions {
  /** This manager's copy of the state. */
  view: View;
  dialer: Dialer;
  /** See ManagerOptions. */
  dialAddress: (address: string) => string;
  clock: Clock;
  log: Logger;
}

export interface Holder {
  node: Node;
  /** Its TaggedAt is by this manager's clock. */
  offer: OfferImageResponse;
}

export interface Search {
  holders: Holder[];
  /** The IDs of nodes that did not answer. */
  silent: string[];
}

/** What a deployment asks the nodes about images. */
export interface NodeImageNames {
  /** What the ready nodes have under a name, and the IDs of those that did not answer. */
  lookUp(image: string): Promise<{ found: NamedImage[]; silent: string[] }>;
  /** Has a node keep the image of a `keyReference`, whatever becomes of its name. Does nothing if the node does not answer. */
  keep(nodeID: string, reference: string): Promise<void>;
}

const offerTimeout_ms = 5_000;
const connect_ms_max = 3_000;
const concurrentOffers_max = 64;

/** Asks nodes which images they have. */
export class ImageOffers implements NodeImageNames {
  constructor(private readonly options: ImageOffersOptions) {}

  async lookUp(image: string): Promise<{ found: NamedImage[]; silent: string[] }> {
    const { holders, silent } = await this.search(image);
    const found = holders.map(({ node, offer }) => ({
      nodeID: node.ID,
      key: offer.Key,
      platform: offer.Platform,
      origin: (offer.Origin || (offer.IsLocal ? 'local' : 'pulled')) as ImageOrigin,
      digest: offer.Digest,
      namedAt_ms: offer.TaggedAt,
      isCopy: offer.IsCopy,
    }));
    return { found, silent };
  }

  async keep(nodeID: string, reference: string): Promise<void> {
    const node = this.options.view.get('Node', nodeID);
    if (node?.Status?.State === 'ready') await this.offer(node, { Image: reference });
  }

  /** Asks all ready nodes. */
  async search(image: string): Promise<Search> {
    const limiter = new Limiter(concurrentOffers_max);
    const nodes = [...this.options.view.list('Node')].filter(({ Status }) => Status?.State === 'ready');
    const holders: Holder[] = [];
    const silent: string[] = [];
    const offers = await Promise.all(nodes.map((node) => limiter.run(() => this.offer(node, { Image: image }))));
    for (const [at, offer] of offers.entries()) {
      if (offer === 'silent') silent.push(nodes[at]!.ID);
      else if (offer?.ImageID) holders.push({ node: nodes[at]!, offer });
    }
    return { holders, silent };
  }

  /** Undefined if the node runs a build that offers no images. */
  async offer(node: Node, request: OfferImageRequestInit): Promise<OfferImageResponse | 'silent' | undefined> {
    const { dialer, dialAddress, clock, log } = this.options;
    const address = offerAddressOf(node);
    if (address === '') return undefined;
    const options = { credentials: dialer.credentials({ nodeID: node.ID }), timeout_ms: offerTimeout_ms };
    try {
      const sent_ms = clock.now();
      const offer = await callOnce('ImageSource', 'Offer', dialAddress(address), request, {
        ...options,
        connect_ms_max,
      });
      // A node's clock that is outside the time of the call is off by at least that much.
      const offset_ms = offer.Now === 0 ? 0 : offer.Now - Math.min(Math.max(offer.Now, sent_ms), clock.now());
      return { ...offer, TaggedAt: offer.TaggedAt - offset_ms };
    } catch (error) {
      log.debug('a node does not offer images', { node: node.ID, reason: messageOf(error) });
      return codeOf(error) === 'unavailable' ? 'silent' : undefined;
    }
  }
}

export function offerAddressOf({ Status, ManagerStatus }: Node): string {
  return Status?.ClusterAddr || ManagerStatus?.Addr || '';
}
