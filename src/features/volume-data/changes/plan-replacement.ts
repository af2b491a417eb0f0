import { nodeOrRemoved } from '../../../manager/volumes/removed-nodes.js';
import { isCopyReported, isPromotable } from '../../../manager/volumes/standby.js';
import { complete } from '../../../model/encoding/codec.js';
import { ShoalError } from '../../../model/errors.js';
import { newID } from '../../../model/ids.js';
import { nodeNameByID } from '../../../model/node/node-names.js';
import { type Random, seededRandom } from '../../../model/random.js';
import { joinedNames } from '../../../model/text.js';
import type {
  Node,
  RestoreOrder,
  VolumeChange,
  VolumeChangeInit,
  VolumeCopy,
  VolumeDescription,
} from '../../../model/types.js';
import { isInStackDirectory } from '../../../model/volume/aliases.js';
import { isRemovedVolume, volumeNamesOf } from '../../../model/volume/copies.js';
import type { View } from '../../../store/view.js';
import { withGlobalUses } from '../backups/global-services.js';
import { directoryObstacle, withDirectory } from '../mounts/aliased-volumes.js';
import { groupOfVolumes } from './group.js';
import { nodeObstacle, placementObstacle, replacementObstacle, rivalObstacle, volumesReplacedBy } from './obstacles.js';
import { candidateNodes, firstFit } from './targets.js';

export interface PromotionRequest {
  copy: VolumeCopy;
  /** The node whose volumes it replaces, where several have some of these names. */
  from?: Node | undefined;
}

export interface VolumeRestoreRequest {
  /** One for each of the order's sources. */
  volumes: readonly VolumeDescription[];
  stack: string;
  /** The node that has the volumes now. It may be down. */
  from: Node | undefined;
  /** Undefined: `from` if that is up, or else any node that can take them. */
  to: Node | undefined;
  restore: RestoreOrder;
  stateAt: string;
}

/** The change by which the volumes continue from the copy, to be created. Throws `failed-precondition` with the reason why they cannot. */
export function planPromotion(view: View, request: PromotionRequest, now_ms: number, random: Random): VolumeChange {
  const change = promotionOf(view, request, now_ms, random);
  if (typeof change !== 'string') return change;
  throw new ShoalError('failed-precondition', `cannot promote the copy of ${listOf(request.copy)}: ${change}`);
}

/** Why the promotion would be refused now, for advice. A token of a stack learns the reason only from the command: it may name objects of others. */
export function promotionObstacle(view: View, request: PromotionRequest, now_ms: number): string | undefined {
  if (!isCopyReported(view, request.copy, request.copy.NodeID)) return 'its node does not have its volumes';
  const change = promotionOf(view.all ?? view, request, now_ms, seededRandom(2 ** 31)); // its ID is never stored
  if (typeof change !== 'string') return undefined;
  return view.stackLimit ? 'its node cannot take the tasks' : change;
}

/** As `planPromotion`, but returns the reason. */
export function promotionOf(
  view: View,
  request: PromotionRequest,
  now_ms: number,
  random: Random,
): VolumeChange | string {
  const { ID: CopyID, Stack, Volumes, NodeID, StateAt, IsInPlace, IsDiscarded } = request.copy;
  const to = view.get('Node', NodeID);
  if (to === undefined || IsDiscarded) return 'it is being removed';
  if (IsInPlace) return `${nodeNameByID(view, NodeID)} has not set it aside yet`;
  if (!isPromotable(request.copy)) return 'it is not complete';
  const from = request.from ?? nodeReplacedBy(view, request.copy);
  if (typeof from === 'string') return from;
  return replacementOf(view, { Kind: 'promotion', Stack, Volumes, CopyID, StateAt }, from, [to], now_ms, random);
}

/** The node whose volumes the copy is a state of; undefined if no node has any; or why that is not known. Others may be those of another replica. */
function nodeReplacedBy(view: View, copy: VolumeCopy): Node | string | undefined {
  const ids = new Set(
    volumeNamesOf(copy).flatMap((name) => volumesReplacedBy(view, name, copy).map(({ NodeID }) => NodeID)),
  );
  // After a removal, the next deployment may have started empty on any node.
  const successors = isRemovedVolume(copy) && ids.size === 1 ? ids : [];
  const own = [copy.HeirNodeID, copy.SourceNodeID, copy.NodeID, ...successors].find((id) => ids.has(id));
  if (own !== undefined || ids.size === 0) return nodeOrRemoved(view, own ?? '');
  const nodes = joinedNames(
    [...ids].map((id) => nodeNameByID(view, id)),
    'and',
  );
  return `there are volumes of that name on ${nodes}; to replace one of them, give --copy ${copy.ID} --from NODE`;
}

/** The change by which the volumes get the data of a backup, to be created. Throws `failed-precondition` with the reason why they cannot. */
export function planRestore(view: View, request: VolumeRestoreRequest, now_ms: number, random: Random): VolumeChange {
  const { from, stack: Stack, restore: Restore, stateAt: StateAt } = request;
  const wanted = request.to ?? (from?.Status?.State === 'ready' ? from : undefined);
  const Volumes = request.volumes.map((volume) => ({ ...volume, Mountpoint: '' }));
  const fields = { Kind: 'restore' as const, Stack, Volumes, CopyID: newID(random), StateAt, Restore };
  const change = replacementOf(view, fields, from, wanted ? [wanted] : candidateNodes(view, []), now_ms, random);
  if (typeof change !== 'string') return change;
  throw new ShoalError('failed-precondition', `cannot restore ${listOf(fields)}: ${change}`);
}

function replacementOf(
  view: View,
  fields: Omit<VolumeChangeInit, 'Volumes'> & Pick<VolumeChange, 'Volumes'>,
  from: Node | undefined,
  candidates: readonly Node[],
  now_ms: number,
  random: Random,
): VolumeChange | string {
  const names = volumeNamesOf(fields);
  const copy = view.get('VolumeCopy', fields.CopyID ?? '');
  // The path of a copy is on record, and needs no service's permission if Shoal has created it.
  const unlabelled = fields.Volumes.filter(({ Alias }) => !copy || !isInStackDirectory(Alias))
    .map(({ Name }) => directoryObstacle(view, Name, fields.Stack))
    .find(Boolean);
  if (unlabelled !== undefined) return unlabelled;
  const group = groupOfVolumes(view, from?.ID ?? '', names);
  const groupOn = ({ ID }: Node) =>
    withGlobalUses(view, group, { Kind: fields.Kind!, FromNodeID: from?.ID ?? '', ToNodeID: ID });
  const empty = group.names.filter((name) => !names.includes(name) && mayStartEmpty(view, from, name, fields.Stack));
  // Where the data is lost anyway, its restore need not wait for files that the owner has yet to provide.
  const needsHostPaths = fields.Kind === 'promotion' || from?.Status?.State === 'ready';
  const to = firstFit(
    candidates,
    group,
    (node) =>
      nodeObstacle(node) ??
      rivalObstacle(view, from, node, group) ??
      replacementObstacle(view, from, node, [...names, ...empty], groupOn(node), copy) ??
      (node.ID === from?.ID ? undefined : placementObstacle(view, node, group, now_ms, random, needsHostPaths)),
  );
  if (typeof to === 'string') return to;
  // On another node, the data of an anonymous volume goes into a real one.
  const isNew = ({ Alias }: VolumeDescription) => Alias?.Volume && fields.Restore?.InPlace && to.ID !== from?.ID;
  return complete('VolumeChange', {
    ...fields,
    ID: newID(random),
    Volumes: fields.Volumes.map((volume) =>
      isNew(volume) ? { ...volume, Alias: undefined } : withDirectory(view, volume),
    ),
    Uses: groupOn(to).uses,
    EmptyVolumes: empty,
    FromNodeID: from?.ID ?? '',
    ToNodeID: to.ID,
    Phase: 'waiting',
    PhaseAt: new Date(now_ms).toISOString(),
    IsSourceLost: from !== undefined && from.Status?.State !== 'ready',
  });
}

/** A lost volume that a service has gained since the copy or backup must not block the recovery of the others. That of another stack has its own backups. */
function mayStartEmpty(view: View, from: Node | undefined, name: string, stack = ''): boolean {
  const volume = view.volumeOn(from?.ID ?? '', name);
  const isLost = from?.Status?.State !== 'ready' || volume?.IsMissing === true;
  return isLost && (volume?.Owner?.Stack ?? stack) === stack;
}

const listOf = (owner: Pick<VolumeCopy, 'Volumes'>) => joinedNames(volumeNamesOf(owner), 'and');
