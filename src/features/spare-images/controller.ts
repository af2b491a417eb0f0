import { isDeepStrictEqual } from 'node:util';
import {
  type Controller,
  type ControllerPlan,
  type FeatureController,
  transactionsOf,
} from '../../manager/controllers/controller.js';
import type { SpareNodes } from '../../manager/images/image-offers.js';
import {
  chooseSpareNodes,
  hasEnoughSpares,
  isReady,
  nodesWithImage,
  readyNodes,
  spareOn,
} from '../../manager/images/spare-nodes.js';
import { updateIfUnchanged } from '../../manager/replicated-store/optimistic-updates.js';
import { featureLevelOf, newestLevel, supportedLevelOf } from '../../model/feature-level.js';
import { constraintMatcher } from '../../model/node/constraints.js';
import { diskTroubleOf } from '../../model/node/disks.js';
import { isPlatform } from '../../model/node/platforms.js';
import { isLaterState } from '../../model/task/task-states.js';
import type { Node, OperationInit, SpareCopy, SpareImage, TaskSpec } from '../../model/types.js';
import type { Change, View } from '../../store/view.js';
import { HolderSearches } from './holder-searches.js';
import { findImageNeeds, type ImageNeed, tasksWithImage } from './needs.js';
import { SpareOrders } from './spare-orders.js';

/** A release has the disks and the network to itself while its tasks start, within these times. */
const release_ms = { min: 3_000, max: 60_000 };
/** A controller cannot be woken from outside. */
const poll_ms = 200;
/** Every node of a large cluster may have an image. */
const holders_max = 3;
const operations_max = 500;

const kindsWithSpecs = ['Service', 'Deployment', 'TrashedObject'];

/** What the choice of nodes depends on. */
const standingOf = (node: Node | undefined) =>
  node && [
    node.Status?.State,
    node.Spec?.Availability,
    supportedLevelOf(node),
    diskTroubleOf(node),
    diskTroubleOf(node, 'state-disk-low'),
  ];

export const createSpareImageController: FeatureController = ({ spareNodes }) =>
  spareNodes && new SpareImageController(spareNodes);

/** Has two nodes keep a spare copy of each image that a restart or a rollback needs, and that no registry provides. */
class SpareImageController implements Controller {
  readonly name = 'spare images';
  readonly isPeriodic = true;
  readonly #searches: HolderSearches;
  readonly #orders: SpareOrders;
  #needs: Map<string, ImageNeed> | undefined;

  constructor(nodes: SpareNodes) {
    this.#searches = new HolderSearches(nodes);
    this.#orders = new SpareOrders(nodes);
  }

  concerns({ kind, before, after }: Change): boolean {
    if (kindsWithSpecs.includes(kind)) this.#needs = undefined;
    if (kind !== 'Node') return this.#needs === undefined || kind === 'SpareImage' || kind === 'Cluster';
    if (isDeepStrictEqual(standingOf(before as Node), standingOf(after as Node))) return false;
    if (isReady(after as Node)) {
      this.#searches.repeatSoon();
      this.#orders.retrySoon();
    }
    return true;
  }

  plan(view: View, now: number): ControllerPlan {
    this.#needs ??= findImageNeeds(view);
    const needs = this.#needs;
    if (featureLevelOf(view.cluster()) < newestLevel) return { transactions: [] };
    const operations: OperationInit[] = [];
    const searched = new Set<string>();
    let isPolling = false;
    for (const [ID, { isPinned, stack }] of needs) {
      if (view.get('SpareImage', ID)) continue;
      searched.add(ID);
      const holders = this.#searches.find(view, ID, isPinned, now).holders.slice(0, holders_max);
      const [Holders, BuiltFor] = [holders.map(({ node }) => node.ID), holders[0]?.offer.BuiltFor];
      if (Holders.length > 0)
        operations.push({ Action: 'create', SpareImage: { ID, Stack: stack, BuiltFor, Holders } });
    }
    // What runs comes before what a rollback needs.
    for (const image of [...view.list('SpareImage')].sort((a, b) => b.CreatedAt.localeCompare(a.CreatedAt))) {
      const need = needs.get(image.ID);
      if (need === undefined) {
        operations.push({ Action: 'remove', Kind: 'SpareImage', ID: image.ID });
        continue;
      }
      const current = { ...image, Spares: this.#advanceSpares(view, image, now) };
      if (lacksSpares(view, current)) {
        searched.add(image.ID);
        current.Holders = this.#findHolders(view, image, now);
      } else current.Holders = [];
      if (isBeingReleased(view, image, need, now)) isPolling = true;
      else current.Spares = plannedSpares(view, current, need);
      if (!isDeepStrictEqual([current.Holders, current.Spares], [image.Holders, image.Spares]))
        operations.push(updateIfUnchanged('SpareImage', current));
    }
    this.#searches.keepOnly(searched);
    const next_ms = Math.min(this.#orders.endPlan(), this.#searches.next_ms);
    isPolling ||= this.#searches.areRunning || this.#orders.areRunning;
    return {
      transactions: transactionsOf('reconcile', now, operations.slice(0, operations_max)),
      wakeAt: isPolling ? now + poll_ms : Number.isFinite(next_ms) ? next_ms : undefined,
    };
  }

  /** A complete spare stays listed while its node is down: it is a source again when the node is back. */
  #advanceSpares(view: View, image: SpareImage, now: number): SpareCopy[] {
    return image.Spares.flatMap((spare) => {
      const node = view.get('Node', spare.NodeID);
      if (node && isReady(node)) return this.#orders.advance(image, spare, node, now);
      return node && spare.IsComplete ? spare : [];
    });
  }

  #findHolders(view: View, { ID, Holders }: SpareImage, now: number): string[] {
    const { holders, lacking } = this.#searches.find(view, ID, true, now);
    const ids = new Set([...holders.map(({ node }) => node.ID), ...Holders]).difference(lacking);
    return [...ids].filter((id) => view.get('Node', id)).slice(0, holders_max);
  }
}

/** Whether a node that is up could still get one. Until then it matters which engines have the image. */
function lacksSpares(view: View, image: SpareImage): boolean {
  return !hasEnoughSpares(view, image) && !readyNodes(view).every((node) => spareOn(image, node)?.IsComplete);
}

function isBeingReleased(view: View, image: SpareImage, need: ImageNeed, now: number): boolean {
  const age_ms = Math.abs(now - Date.parse(image.CreatedAt));
  if (image.Spares.length > 0 || age_ms >= release_ms.max) return false;
  return (
    age_ms < release_ms.min ||
    tasksWithImage(view, image.ID, need).some(({ Status }) => isLaterState('running', Status?.State ?? ''))
  );
}

/** No complete spare is given up: it expires with its image. A node that has failed goes on trying until others have succeeded. */
function plannedSpares(view: View, image: SpareImage, need: ImageNeed): SpareCopy[] {
  const complete = image.Spares.filter(({ IsComplete }) => IsComplete);
  if (hasEnoughSpares(view, image) || !nodesWithImage(view, image).some(isReady)) return complete;
  const withImage = new Set([...image.Holders, ...tasksWithImage(view, image.ID, need).map(({ NodeID }) => NodeID)]);
  // An image goes to a worker that may not run it only if no other node is left.
  const chosen = chooseSpareNodes(view, image, [
    ({ ID }) => withImage.has(ID),
    placementMatcher(need.spec),
    ({ Spec }) => Spec?.Role === 'manager',
  ]).map(({ ID }) => ID);
  const staying = image.Spares.filter((spare) => spare.IsComplete || spare.Error || chosen.includes(spare.NodeID));
  const added = chosen.filter((id) => !staying.some(({ NodeID }) => NodeID === id));
  return [...staying, ...added.map((NodeID) => ({ NodeID, IsComplete: false, Error: '' }))];
}

function placementMatcher({ Placement }: TaskSpec): (node: Node) => boolean {
  const [meetsConstraints, platforms] = [constraintMatcher(Placement?.Constraints ?? []), Placement?.Platforms ?? []];
  return (node) =>
    meetsConstraints(node) &&
    (platforms.length === 0 || platforms.some((one) => isPlatform(node.Description?.Platform ?? null, one)));
}
