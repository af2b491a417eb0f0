import { isUnderWay, replicaOf, volumeNamesOf } from '../../../manager/volumes/changes.js';
import { volumeNamesByNode } from '../../../manager/volumes/task-volumes.js';
import { unplaceableOn } from '../../../manager/volumes/trial-placement.js';
import { levelOf, supportedLevelOf, versionOfLevel } from '../../../model/feature-level.js';
import { isActive } from '../../../model/node/availability.js';
import { nodeDisplayName } from '../../../model/node/node-names.js';
import type { Random } from '../../../model/random.js';
import { volumePlacementLabel } from '../../../model/service/local-volumes.js';
import type { Node } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import { type MovingGroup, replicaName, tasksOfGroup } from './group.js';

// Why a move cannot be made: each function returns a sentence for users, or undefined.

export function nodeObstacle(node: Node): string | undefined {
  const level = levelOf('volume-data');
  if (node.Status?.State !== 'ready') return `${nodeDisplayName(node)} is down`;
  if (supportedLevelOf(node) >= level) return undefined;
  return `${nodeDisplayName(node)} needs shoal ${versionOfLevel(level)} or newer`;
}

/** The default placement is `keep` too; only one that is written out forbids moves. */
export function labelObstacle(view: View, { uses }: MovingGroup): string | undefined {
  const { name } = volumePlacementLabel;
  const kept = uses.find(({ ServiceName }) => view.byName('Service', ServiceName)?.Spec?.Labels[name] === 'keep');
  return kept && `${kept.ServiceName} has the label ${name}=keep`;
}

export function sourceObstacle(view: View, from: Node, group: MovingGroup): string | undefined {
  const node = nodeDisplayName(from);
  for (const name of group.names) {
    const volume = view.volumeOn(from.ID, name);
    if (!volume?.Description || volume.IsMissing) return `${node} does not have the volume ${name}`;
    const { Driver, Options, Anonymous } = volume.Description;
    if (Anonymous !== null) return `${name} is an anonymous volume, which no other task gets`;
    if (Driver !== 'local' || Object.keys(Options).length > 0)
      return `the volume ${name} has a driver or options, so its data is not in the engine's own folder`;
    if (volume.IsGivenUp) return `the data of the volume ${name} on ${node} was given up, or has moved`;
  }
  const replicas = new Set(group.uses.map(replicaName));
  const other = tasksOfGroup(view, from.ID, group).find((task) => !replicas.has(replicaName(task)));
  return other && `${other.ServiceName} mounts it too, and is global or has ${volumePlacementLabel.name}=ignore`;
}

/** What has to do with names. A volume that the node is setting aside is none: the move waits for that. */
export function targetObstacle(view: View, from: Node, to: Node, group: MovingGroup): string | undefined {
  const node = nodeDisplayName(to);
  if (!isActive(to)) return `the availability of ${node} is ${to.Spec?.Availability}`;
  for (const use of group.uses) {
    for (const source of use.Sources) {
      const nameOn = volumeNamesByNode(view, source, replicaOf(use));
      if (nameOn(from.ID) !== nameOn(to.ID)) return `the name of the volume ${source} depends on its node`;
    }
  }
  const copied = [...view.list('VolumeCopy')].filter(({ NodeID }) => NodeID === to.ID).flatMap(volumeNamesOf);
  for (const name of group.names) {
    const volume = view.volumeOn(to.ID, name);
    if (volume !== undefined && !volume.IsUnwritten && !(volume.IsGivenUp && copied.includes(name)))
      return `${node} has a volume ${name} already; if nothing needs it, remove it there with docker volume rm`;
  }
  const other = tasksOfGroup(view, to.ID, { names: group.names, uses: [] }).find((task) => !task.VolumeChangeID);
  return other && `${other.Name} on ${node} mounts a volume of that name`;
}

/** Another move that is under way, and takes these volumes, or brings some of their names to the target. */
export function rivalObstacle(
  view: View,
  from: Node,
  to: Node | undefined,
  { names }: MovingGroup,
): string | undefined {
  for (const change of [...view.list('VolumeChange')].filter(isUnderWay)) {
    const name = volumeNamesOf(change).find((one) => names.includes(one));
    const meets = change.FromNodeID === from.ID || [from.ID, to?.ID].includes(change.ToNodeID);
    const target = view.get('Node', change.ToNodeID);
    if (name !== undefined && meets)
      return `a volume ${name} is moving to ${target ? nodeDisplayName(target) : 'a node'}`;
  }
  return undefined;
}

/** Why the scheduler would not give the replicas to the node. Those that are scaled away count too: they could not run again. */
export function placementObstacle(
  view: View,
  to: Node,
  { uses }: MovingGroup,
  now_ms: number,
  random: Random,
): string | undefined {
  const [first] = unplaceableOn(view, to.ID, uses, now_ms, random);
  return first && `${first[0]} cannot run on ${nodeDisplayName(to)}: ${first[1].text}`;
}
