import type * as grpc from '@grpc/grpc-js';
import type { Logger } from 'winston';
import type { Clock } from '../../model/async/clock.js';
import { Limiter } from '../../model/async/limiter.js';
import { serviceClient } from '../../model/encoding/rpc.js';
import { codeOf, messageOf, ShoalError } from '../../model/errors.js';
import { usesImageReports } from '../../model/node/image-reports.js';
import type { ImageOrigin } from '../../model/service/image-origin.js';
import { imageNameOf } from '../../model/service/image-pin.js';
import type { Node, OfferImageRequestInit, OfferImageResponse, SaveSpareRequest } from '../../model/types.js';
import { callOnce, callThrough } from '../../security/grpc-calls.js';
import type { Dialer } from '../../security/identity.js';
import type { View } from '../../store/view.js';
import { isMarkedSilent } from '../dispatcher/reports/node-state.js';
import type { NamedImage } from './choose-image.js';

export interface ImageOffersOptions {
  /** This manager's copy of the state. */
  view: View;
  dialer: Dialer;
  /** See ManagerOptions. */
  dialAddress: (address: string) => string;
  /** Whether the node is known to be gone, though the state still has it as ready. */
  isGone?: (nodeID: string) => boolean;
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
  /** Each image that ready nodes have under a name, with the nodes that got it last at least, and the IDs of those that did not answer. */
  lookUp(image: string): Promise<{ found: NamedImage[]; silent: string[] }>;
  /** Has a node keep the image of a `keyReference`, whatever becomes of its name. Does nothing if the node does not answer. */
  keep(nodeID: string, reference: string): Promise<void>;
}

/** What the leader asks the nodes to give images their spare copies. */
export type SpareNodes = Pick<ImageOffers, 'search' | 'saveSpare'>;

/** The node goes on after this time, and the next call waits for the same work. */
const saveTimeout_ms = 3_600_000;
const limits = { timeout_ms: 5_000, connect_ms_max: 3_000 };
/** For one image. */
const concurrentOffers_max = 64;
/** A deployment asks much the same nodes for each of its images, and a handshake costs ten times as much as a question. Longer than a call may take. */
const keepConnections_ms = 10_000;
/** How often it is checked whether an answer can still come. */
const review_ms = 100;

/** Closing a channel visits every connection of its pool, which took seconds for thousands in the shared one. */
const ownPool = { 'grpc.use_local_subchannel_pool': 1 };

interface Peer {
  client: grpc.Client;
  address: string;
}

interface Connection {
  client: grpc.Client;
  openCalls: number;
}

/** Undefined if the node has no address for offers, or responds with an error. */
type Answer = OfferImageResponse | 'silent' | undefined;

/** Asks nodes which images they have. */
export class ImageOffers implements NodeImageNames {
  /** By image: the questions that wait for their turn, by node. */
  private readonly queues = new Map<string, { limiter: Limiter; unsent: Map<string, Promise<Answer>> }>();
  private readonly connections = new Map<string, Connection>();
  private cancelClosing = () => {};

  constructor(private readonly options: ImageOffersOptions) {}

  async lookUp(image: string): Promise<{ found: NamedImage[]; silent: string[] }> {
    const { holders, silent } = await this.search(image);
    const found = holders.map(({ node, offer }) => ({
      nodeID: node.ID,
      key: offer.Key,
      platform: offer.Platform,
      origin: offer.Origin as ImageOrigin,
      digest: offer.Digest,
      namedAt_ms: offer.TaggedAt,
      isCopy: offer.IsCopy,
      ...(offer.BuiltFor && { builtFor: offer.BuiltFor }),
    }));
    return { found, silent };
  }

  async keep(nodeID: string, reference: string): Promise<void> {
    const node = this.options.view.get('Node', nodeID);
    if (node?.Status?.State === 'ready') await this.offer(node, { Image: reference });
  }

  /** Resolves once the node has a spare copy of the image. Throws the node's error, and `unavailable`. */
  async saveSpare(node: Node, request: SaveSpareRequest): Promise<void> {
    const { dialer, dialAddress } = this.options;
    const options = { credentials: dialer.credentials({ nodeID: node.ID }), timeout_ms: saveTimeout_ms };
    const call = callOnce('ImageSource', 'SaveSpare', dialAddress(offerAddressOf(node)), request, options);
    await this.unlessGone(node.ID, call, ({ Status }) => Status?.State === 'ready');
  }

  /** Searches for one image share the questions that are not sent yet, so no answer is older than the search. */
  async search(image: string): Promise<Search> {
    const nodes = await this.nodesToAsk(image);
    const queue = this.queues.getOrInsert(image, { limiter: new Limiter(concurrentOffers_max), unsent: new Map() });
    const ask = (node: Node): Promise<Answer> =>
      queue.unsent.getOrInsertComputed(node.ID, () =>
        queue.limiter.run(async () => {
          await undefined; // the limiter may start it at once, and it is not in `unsent` yet
          queue.unsent.delete(node.ID);
          return this.offer(node, { Image: image });
        }),
      );
    const holders: Holder[] = [];
    const silent: string[] = [];
    const offers = await Promise.all(nodes.map(ask));
    if (!queue.limiter.isBusy) this.queues.delete(image);
    for (const [at, offer] of offers.entries()) {
      if (offer === 'silent') silent.push(nodes[at]!.ID);
      else if (offer?.ImageID) holders.push({ node: nodes[at]!, offer });
    }
    return { holders, silent };
  }

  /** The ready nodes, without the workers that their managers rule out. Managers are where users build right before they deploy. */
  private async nodesToAsk(Image: string): Promise<Node[]> {
    const ready = () => [...this.options.view.list('Node')].filter(({ Status }) => Status?.State === 'ready');
    const nodes = ready();
    if (!usesImageReports(nodes.length)) return nodes;
    const managerIDs = new Set(nodes.map(({ Status }) => Status!.SessionManager));
    const skippable = new Map<string, ReadonlySet<string>>();
    const askManager = async (id: string) => {
      const nodeIDs = await this.skippableAt(id, Image);
      if (nodeIDs !== undefined) skippable.set(id, new Set(nodeIDs));
    };
    await Promise.all(Array.from(managerIDs, askManager));
    // While a lost manager was waited for, its nodes have moved to the others.
    if (skippable.size < managerIDs.size) await Promise.all(Array.from(skippable.keys(), askManager));
    const pinned = pinnedNodes(this.options.view, Image);
    // Reports list only what engines have.
    for (const { NodeID } of this.options.view.get('SpareImage', Image)?.Spares ?? []) pinned.add(NodeID);
    return ready().filter(
      ({ ID, Spec, Status }) =>
        Spec?.Role === 'manager' || pinned.has(ID) || !skippable.get(Status!.SessionManager)?.has(ID),
    );
  }

  /** Undefined if the manager does not respond. */
  private async skippableAt(managerID: string, Image: string): Promise<string[] | undefined> {
    const manager = this.options.view.get('Node', managerID);
    if (manager?.Spec?.Role !== 'manager') return [];
    try {
      const call = (peer: Peer) => callThrough('ImageDirectory', 'FindSkippable', peer, { Image }, limits);
      // A manager whose engine is down still serves sessions.
      return (await this.callNode(manager, call, (node) => !isMarkedSilent(node.Status))).NodeIDs;
    } catch (error) {
      this.options.log.debug('all nodes of a manager are asked for an image', {
        manager: managerID,
        reason: messageOf(error),
      });
      return undefined;
    }
  }

  async offer(node: Node, request: OfferImageRequestInit): Promise<Answer> {
    const { clock, log } = this.options;
    if (offerAddressOf(node) === '') return undefined;
    try {
      const sent_ms = clock.now();
      const call = (peer: Peer) => callThrough('ImageSource', 'Offer', peer, request, limits);
      const offer = await this.callNode(node, call, ({ Status }) => Status?.State === 'ready');
      // A node's clock that is outside the time of the call is off by at least that much.
      const offset_ms = offer.Now - Math.min(Math.max(offer.Now, sent_ms), clock.now());
      return { ...offer, TaggedAt: offer.TaggedAt - offset_ms };
    } catch (error) {
      log.debug('a node does not offer images', { node: node.ID, reason: messageOf(error) });
      return codeOf(error) === 'unavailable' ? 'silent' : undefined;
    }
  }

  /** Over a shared connection. Throws `unavailable` as soon as the node no longer `isUp`. */
  private async callNode<T>(node: Node, call: (peer: Peer) => Promise<T>, isUp: (node: Node) => boolean): Promise<T> {
    const { dialer, dialAddress, clock } = this.options;
    const address = dialAddress(offerAddressOf(node));
    const key = `${node.ID} ${address} ${node.Status?.SessionEpoch}`; // a machine that has restarted has not closed its connections
    const connection = this.connections.getOrInsertComputed(key, () => ({
      client: serviceClient('ImageSource', address, dialer.credentials({ nodeID: node.ID }), ownPool),
      openCalls: 0,
    }));
    const { client } = connection;
    connection.openCalls++;
    this.cancelClosing();
    this.cancelClosing = clock.after(keepConnections_ms, () => this.close());
    try {
      return await this.unlessGone(node.ID, call({ client, address }), isUp);
    } catch (error) {
      if (codeOf(error) === 'unavailable' && this.connections.get(key) === connection) this.connections.delete(key);
      throw error;
    } finally {
      // Other questions on a connection that is given up may still be answered.
      if (--connection.openCalls === 0 && this.connections.get(key) !== connection) client.close();
    }
  }

  /** A machine without power refuses nothing, so the call would take all its time. */
  private unlessGone<T>(nodeID: string, call: Promise<T>, isUp: (node: Node) => boolean): Promise<T> {
    const { view, isGone, clock } = this.options;
    let cancel = () => {};
    const gone = new Promise<never>((_resolve, reject) => {
      const review = () => {
        const node = view.get('Node', nodeID);
        if (node === undefined || !isUp(node) || isGone?.(nodeID))
          reject(new ShoalError('unavailable', `node ${nodeID} is down`));
        else cancel = clock.after(review_ms, review);
      };
      cancel = clock.after(review_ms, review);
    });
    return Promise.race([call, gone]).finally(() => cancel());
  }

  /** Closes the connections; the next question opens its own. */
  close(): void {
    this.cancelClosing();
    for (const { client } of this.connections.values()) client.close();
    this.connections.clear();
  }
}

/** The nodes whose image of that name a service is pinned to. Until they say otherwise, `chooseImage` assumes that the name still stands for it there. */
function pinnedNodes(view: View, image: string): Set<string> {
  const nodeIDs = new Set<string>();
  for (const { Spec } of view.list('Service'))
    for (const { NodeID } of Spec?.TaskTemplate?.ImagePin?.Images ?? [])
      if (imageNameOf(Spec) === image) nodeIDs.add(NodeID);
  return nodeIDs;
}

export function offerAddressOf({ Status, ManagerStatus }: Node): string {
  return Status?.ClusterAddr || ManagerStatus?.Addr || '';
}
