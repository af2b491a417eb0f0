// Which nodes keep the spare copies of an image that only nodes have, and how far they are (docs/decisions/0116-spare-images.md). Pure.

import { newestLevel, supportedLevelOf } from '../../model/feature-level.js';
import { diskTroubleOf } from '../../model/node/disks.js';
import { abbreviatedList, nodeDisplayName } from '../../model/node/node-names.js';
import { type Explanation, explained, reason } from '../../model/reasons/reasons.js';
import { copyName } from '../../model/service/image-name.js';
import type { Node, SpareCopy, SpareImage } from '../../model/types.js';
import type { View } from '../../store/view.js';

const spares_wanted = 2;
/** If so many nodes have failed, the cause is their source, and further ones would only add to its load. */
const failures_max = 4;

type Copies = Pick<SpareImage, 'Holders' | 'Spares'>;

export const isReady = (node: Node | undefined): boolean => node?.Status?.State === 'ready';
const isDrained = (node: Node) => node.Spec?.Availability === 'drain';
export const spareOn = ({ Spares }: Copies, { ID }: Node): SpareCopy | undefined =>
  Spares.find(({ NodeID }) => NodeID === ID);
export const readyNodes = (view: View): Node[] => [...view.list('Node')].filter(isReady);

/** The nodes that have the image, in their engine or as a spare, whether or not they are up. */
export function nodesWithImage(view: View, { Holders, Spares }: Copies): Node[] {
  const ids = new Set([...Holders, ...Spares.flatMap(({ NodeID, IsComplete }) => (IsComplete ? NodeID : []))]);
  return [...ids].flatMap((id) => view.get('Node', id) ?? []);
}

/** Whether enough nodes that are up, and are to stay, have a spare. */
export function hasEnoughSpares(view: View, { Spares }: Copies): boolean {
  const nodes = Spares.map(({ NodeID, IsComplete }) => (IsComplete ? view.get('Node', NodeID) : undefined));
  return nodes.filter((node) => node && isReady(node) && !isDrained(node)).length >= spares_wanted;
}

/** The nodes that are to have a spare; none while no node can provide the image. `preferences` decide between equally good ones, the first one first. */
export function chooseSpareNodes(view: View, image: Copies, preferences: ((node: Node) => boolean)[] = []): Node[] {
  if (!nodesWithImage(view, image).some(isReady)) return [];
  const triesOthers = image.Spares.filter((spare) => spare.Error !== '').length < failures_max;
  const candidates = readyNodes(view).filter(
    (node) => supportedLevelOf(node) >= newestLevel && (triesOthers || spareOn(image, node)),
  );
  const isComplete = (node: Node) => spareOn(image, node)?.IsComplete === true;
  const criteria: typeof preferences = [
    (node) => !spareOn(image, node)?.Error,
    (node) => isComplete(node) || !(diskTroubleOf(node) ?? diskTroubleOf(node, 'state-disk-low')),
    (node) => !isDrained(node),
    isComplete,
    (node) => spareOn(image, node) !== undefined,
    ...preferences,
  ];
  const rankOf = (node: Node) => criteria.map((holds) => (holds(node) ? 0 : 1)).join('') + node.ID;
  const ranks = new Map(candidates.map((node) => [node, rankOf(node)]));
  return candidates.sort((a, b) => (ranks.get(a)! < ranks.get(b)! ? -1 : 1)).slice(0, spares_wanted);
}

function isBeingCopied(view: View, image: Copies): boolean {
  const isAwaited = (node: Node) => !spareOn(image, node)?.IsComplete && !spareOn(image, node)?.Error;
  return !hasEnoughSpares(view, image) && chooseSpareNodes(view, image).some(isAwaited);
}

/** Why the image does not get the copies that the nodes which are up could have; undefined if it has or gets them, or none of these nodes has it. */
export function obstacleToSpares(view: View, image: Copies): string | undefined {
  if (hasEnoughSpares(view, image) || isBeingCopied(view, image)) return undefined;
  const holders = nodesWithImage(view, image).filter(isReady);
  if (holders.length === 0) return undefined;
  const failed = chooseSpareNodes(view, image).find((node) => spareOn(image, node)?.Error);
  if (failed) return `${nodeDisplayName(failed)}: ${spareOn(image, failed)!.Error}`;
  const other = readyNodes(view).find((node) => !holders.includes(node));
  return holders.length === 1 && other ? `${nodeDisplayName(other)} has to be upgraded first` : undefined;
}

/** The images that the node has, and no other that is up. */
export function imagesOnlyOn(view: View, { ID }: Node): SpareImage[] {
  return [...view.list('SpareImage')].filter((image) => {
    const nodes = nodesWithImage(view, image);
    return nodes.some((node) => node.ID === ID) && !nodes.some((node) => node.ID !== ID && isReady(node));
  });
}

/** By the tags that engines show. */
export const imageNames = (images: readonly SpareImage[]): string =>
  abbreviatedList(images.map(({ ID }) => copyName(ID)).sort());

/** What the drain of a node still waits for, or cannot do; undefined if other nodes have its images, or there are none to take them. */
export function imagesOfDrain(view: View, node: Node): Explanation | undefined {
  if (!isDrained(node) || !isReady(node) || !readyNodes(view).some(({ ID }) => ID !== node.ID)) return undefined;
  const leaving = [...view.list('SpareImage')].filter(
    (image) => nodesWithImage(view, image).some(({ ID }) => ID === node.ID) && isBeingCopied(view, image),
  );
  if (leaving.length > 0) {
    const images = imageNames(leaving);
    return explained(`copying images to other nodes: ${images}`, reason('images-leaving', { images }));
  }
  const staying = imagesOnlyOn(view, node);
  if (staying.length === 0) return undefined;
  const [images, cause = ''] = [imageNames(staying), obstacleToSpares(view, staying[0]!)];
  return explained(
    `it has the only available copy of ${images} (${cause})`,
    reason('images-staying', { images, cause }),
  );
}
