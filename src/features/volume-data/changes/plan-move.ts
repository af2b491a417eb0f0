import { changesUnderWay, replicaOf } from '../../../manager/volumes/changes.js';
import { volumeLocationID } from '../../../manager/volumes/replica-data.js';
import { complete } from '../../../model/encoding/codec.js';
import { ShoalError } from '../../../model/errors.js';
import { newID } from '../../../model/ids.js';
import { nodeDisplayName } from '../../../model/node/node-names.js';
import type { Random } from '../../../model/random.js';
import type { Node, Volume, VolumeChange } from '../../../model/types.js';
import { parseAnonymousName } from '../../../model/volume/aliases.js';
import { volumeNamesOf } from '../../../model/volume/copies.js';
import { nameOfVolume } from '../../../model/volume/storage.js';
import type { View } from '../../../store/view.js';
import { groupOfVolume, groupsOn, type MovingGroup } from './group.js';
import {
  labelObstacle,
  nodeObstacle,
  pinnedObstacle,
  placementObstacle,
  rivalObstacle,
  sourceObstacle,
  targetObstacle,
  unconfirmedObstacle,
} from './obstacles.js';
import { candidateNodes, firstFit } from './targets.js';

export interface MoveRequest {
  volume: Volume;
  /** Undefined: any node that can take it. */
  to: Node | undefined;
  /** See VolumeChange. */
  rate: number;
}

export interface DrainPlan {
  moves: VolumeChange[];
  refused: { volumes: string[]; reason: string }[];
}

interface Planning {
  view: View;
  from: Node;
  rate: number;
  now_ms: number;
  random: Random;
  /** Moves that are not in the store yet. */
  planned: readonly VolumeChange[];
  /** The ids of nodes that are drained next. */
  avoided?: readonly string[];
}

/** The move of a volume, with all that belong to it, to be created. Throws `failed-precondition` with the reason why it cannot be made. */
export function planMove(view: View, { volume, to, rate }: MoveRequest, now_ms: number, random: Random): VolumeChange {
  const [name, from] = [nameOfVolume(volume), view.get('Node', volume.NodeID)];
  if (from === undefined) throw new ShoalError('not-found', `the node of the volume ${name} was removed`);
  const move = moveOf({ view, from, rate, now_ms, random, planned: [] }, groupOfVolume(view, from.ID, name), to);
  if (typeof move === 'string') throw new ShoalError('failed-precondition', `cannot move ${name}: ${move}`);
  return move;
}

/** The moves of all volumes on the node that replicas of existing services have data in, but for those that are moving. `avoided`: see Planning. */
export function planDrain(
  view: View,
  from: Node,
  rate: number,
  now_ms: number,
  random: Random,
  avoided: readonly string[] = [],
): DrainPlan {
  const plan: DrainPlan = { moves: [], refused: [] };
  const moving = changesUnderWay(view).filter((one) => one.FromNodeID === from.ID);
  for (const group of groupsOn(view, from.ID)) {
    if (moving.flatMap(volumeNamesOf).some((name) => group.names.includes(name))) continue;
    if (!group.uses.some(({ ServiceName }) => view.byName('Service', ServiceName))) continue;
    if (hasOnlyDiscardedData(view, group)) continue;
    const move = moveOf({ view, from, rate, now_ms, random, planned: plan.moves, avoided }, group, undefined);
    if (typeof move !== 'string') plan.moves.push(move);
    else plan.refused.push({ volumes: group.names, reason: move });
  }
  return plan;
}

/** Anonymous volumes that the next task would not get anyway. To move them would bind a stateless service to a node. */
function hasOnlyDiscardedData(view: View, { uses }: MovingGroup): boolean {
  return uses.every((use) =>
    use.Sources.every(
      (source) =>
        parseAnonymousName(source) && !view.get('VolumeLocation', volumeLocationID(source, replicaOf(use)))?.IsKept,
    ),
  );
}

/** Or why there is none. */
function moveOf(planning: Planning, group: MovingGroup, wanted: Node | undefined): VolumeChange | string {
  const { view, from, random } = planning;
  if (wanted?.ID === from.ID) return `it is on ${nodeDisplayName(from)} already`;
  const obstacle =
    labelObstacle(view, group) ??
    nodeObstacle(from) ??
    rivalObstacle(view, from, undefined, group) ??
    sourceObstacle(view, from, group) ??
    unconfirmedObstacle(view, from, group) ??
    pinnedObstacle(view, group);
  if (obstacle !== undefined) return obstacle;
  const candidates = wanted ? [wanted] : candidateNodes(view, [from.ID, ...(planning.avoided ?? [])], planning.planned);
  const to = firstFit(
    candidates,
    group,
    (node) =>
      nodeObstacle(node) ??
      rivalObstacle(view, from, node, group) ??
      targetObstacle(view, from, node, group) ??
      placementObstacle(view, node, group, planning.now_ms, random),
  );
  if (typeof to === 'string') return to;
  const volumes = group.names.map((name) => view.volumeOn(from.ID, name)!);
  const stacks = new Set(volumes.map(({ Owner }) => Owner?.Stack ?? ''));
  const wasDeferred = [...view.list('VolumeChange')].some(
    (one) => one.DefersDrain && one.FromNodeID === from.ID && volumeNamesOf(one).includes(group.names[0]!),
  );
  return complete('VolumeChange', {
    ID: newID(random),
    Kind: 'move',
    Stack: stacks.size === 1 ? [...stacks][0] : '',
    Volumes: volumes.map(({ Description }) => ({ ...Description, Mountpoint: '' })),
    Uses: group.uses,
    FromNodeID: from.ID,
    ToNodeID: to.ID,
    CopyID: newID(random),
    Phase: 'waiting',
    PhaseAt: new Date(planning.now_ms).toISOString(),
    DefersDrain: from.Spec?.Availability !== 'drain' || wasDeferred,
    Rate: planning.rate,
  });
}
