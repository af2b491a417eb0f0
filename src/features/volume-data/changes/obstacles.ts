import { isNodeUp } from '../../../manager/status/service-slots.js';
import { changesUnderWay, replacesData, replicaOf } from '../../../manager/volumes/changes.js';
import { isStillMounted } from '../../../manager/volumes/lost-data.js';
import { currentData, type ReplicaData } from '../../../manager/volumes/replica-data.js';
import { volumeNamesByNode } from '../../../manager/volumes/task-volumes.js';
import { unplaceableOn } from '../../../manager/volumes/trial-placement.js';
import { unconfirmedExclusion } from '../../../manager/volumes/volume-checks.js';
import { isActive } from '../../../model/node/availability.js';
import { nodeDisplayName, nodeNameByID, nodeReference } from '../../../model/node/node-names.js';
import type { Random } from '../../../model/random.js';
import { volumePlacementLabel } from '../../../model/service/local-volumes.js';
import type { Node, Volume, VolumeCopy, VolumeDescription } from '../../../model/types.js';
import { isDirectoryName, parseAnonymousName } from '../../../model/volume/aliases.js';
import { isRemovedVolume, volumeNamesOf } from '../../../model/volume/copies.js';
import { historyOf } from '../../../model/volume/generations.js';
import { unpinnedLabel } from '../../../model/volume/host-mounts.js';
import type { View } from '../../../store/view.js';
import { pathRestoreCommand, strandedDirectories, unpinCommand } from '../lost/stranded-directories.js';
import {
  directoryObstacle,
  isUnmanagedDirectory,
  labelledDirectory,
  unmanagedDirectoriesOf,
} from '../mounts/aliased-volumes.js';
import { inclusionAdvice } from '../mounts/host-files.js';
import { groupOfVolume, type MovingGroup, replicaName, tasksOfGroup } from './group.js';

// Why a change cannot be made: each function returns a sentence for users, or undefined.

export function nodeObstacle(node: Node): string | undefined {
  return node.Status?.State === 'ready' ? undefined : `${nodeDisplayName(node)} is down`;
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
    const obstacle = kindObstacle(volume.Description) ?? directoryObstacle(view, name, '', labelledDirectory);
    if (obstacle !== undefined) return obstacle;
    if (volume.IsGivenUp) return `the data of the volume ${name} on ${node} was given up, or has moved`;
  }
  return strangerObstacle(view, from, group);
}

/** The tasks would wait for two nodes at once. */
export function pinnedObstacle(view: View, { uses }: MovingGroup): string | undefined {
  const [text] = uses.flatMap(({ ServiceName }) =>
    unmanagedDirectoriesOf(view, ServiceName).map(
      (path) =>
        `${ServiceName} also has data in the host path ${path}: to move that too, ${inclusionAdvice(view, path)}; to leave it behind, list it in ${unpinnedLabel}`,
    ),
  );
  return text;
}

/** The same for a promotion or a restore on another node. The restore of a cluster holds such services instead. */
function strandedObstacle(view: View, from: Node, to: Node, group: MovingGroup): string | undefined {
  const [first] = strandedDirectories(view, from.ID, group);
  if (first === undefined) return undefined;
  const text = `${first.serviceName} also has data in the host path ${first.path} on ${nodeDisplayName(from)}`;
  return first.isSaved
    ? `${text}; restore that first: ${pathRestoreCommand(view, first.path, from, to)}`
    : `${text}, which no copy or backup includes; to go on without that data: ${unpinCommand(view, first.serviceName)}`;
}

/** Unlisted host paths are restored apart from the other data of their replicas, and all of it must end on one node. */
function splitObstacle(view: View, to: Node, { names, uses }: MovingGroup): string | undefined {
  const isPath = isUnmanagedDirectory(view, names[0]!);
  const other = currentData(view)
    .values()
    .find((data) => {
      const use = uses.find(
        ({ ServiceName, Slot }) => ServiceName === data.replica.serviceName && Slot === data.replica.slot,
      );
      if (!use || use.Sources.includes(data.source) || !data.isLocal || data.nodeID === to.ID) return false;
      return isNodeUp(view, data.nodeID) && (isPath || isDirectoryName(data.source)) && isStillMounted(view, data);
    });
  return other && `${other.replica.serviceName} has its other data on ${nodeNameByID(view, other.nodeID)}`;
}

/** A move would start the tasks on data that may be outdated, and give it a later generation than the newer data has. */
export const unconfirmedObstacle = (view: View, from: Node, { names }: MovingGroup): string | undefined =>
  names.map((name) => unconfirmedExclusion(view, view.volumeOn(from.ID, name))?.why.text).find(Boolean);

function kindObstacle({ Name, Driver, Options, Anonymous }: VolumeDescription): string | undefined {
  if (Anonymous !== null) return `${Name} is an anonymous volume, which no other task gets`;
  if (Driver === 'local' && Object.keys(Options).length === 0) return undefined;
  return `the volume ${Name} has a driver or options, so its data is not in the engine's data directory`;
}

/** A task that mounts the volumes, and that a change cannot hold. */
function strangerObstacle(view: View, from: Node, group: MovingGroup): string | undefined {
  const replicas = new Set(group.uses.map(replicaName));
  const other = tasksOfGroup(view, from.ID, group).find((task) => !replicas.has(replicaName(task)));
  return other && `${other.ServiceName} mounts it too, and is global or has ${volumePlacementLabel.name}=ignore`;
}

/** What has to do with names. A volume that the node is setting aside is none: the move waits for that. */
export function targetObstacle(view: View, from: Node, to: Node, group: MovingGroup): string | undefined {
  const copied = [...view.list('VolumeCopy')].filter(({ NodeID }) => NodeID === to.ID).flatMap(volumeNamesOf);
  return nameObstacle(view, from, to, group, copied);
}

/** `replaceable`: the names under which the target may have data that was given up. */
function nameObstacle(
  view: View,
  from: Node,
  to: Node,
  group: MovingGroup,
  replaceable: readonly string[],
): string | undefined {
  const node = nodeDisplayName(to);
  if (!isActive(to)) return `the availability of ${node} is ${to.Spec?.Availability}`;
  for (const use of group.uses) {
    for (const source of use.Sources) {
      const nameOn = volumeNamesByNode(view, source, replicaOf(use));
      if (nameOn(from.ID) !== nameOn(to.ID)) return `the name of the volume ${source} depends on its node`;
    }
  }
  for (const name of group.names) {
    const volume = view.volumeOn(to.ID, name);
    if (volume?.Description?.Alias?.Directory && groupOfVolume(view, to.ID, name).uses.length === 0) continue;
    if (volume !== undefined && !volume.IsUnwritten && !(volume.IsGivenUp && replaceable.includes(name)))
      return `${node} has a volume ${name} already; if nothing needs it: shoal volume rm --node ${nodeReference(view, to)} ${name}`;
  }
  const other = tasksOfGroup(view, to.ID, { names: group.names, uses: [] }).find((task) => !task.VolumeChangeID);
  return other && `${other.Name} on ${node} mounts a volume of that name`;
}

/** The replicas whose data is or was in a volume of that name, as the node would call it. */
export const replicasWith = (view: View, name: string, nodeID: string): ReplicaData[] =>
  [...currentData(view).values()].filter((one) => volumeNamesByNode(view, one.source, one.replica)(nodeID) === name);

/** The volumes that a copy or a backup may replace. One that existed beside a removed volume is that of other replicas, unless all have it by now. */
export function volumesReplacedBy(view: View, name: string, copy: VolumeCopy | undefined): Volume[] {
  const servesAll = ({ NodeID }: Volume, all = replicasWith(view, name, NodeID)) =>
    all.every(({ nodeID }) => nodeID === NodeID) &&
    all.some(({ replica }) => replica.serviceName === copy?.Retired?.ServiceName);
  const isSibling = (volume: Volume) =>
    copy !== undefined &&
    isRemovedVolume(copy) &&
    !parseAnonymousName(name) &&
    volume.NodeID !== copy.NodeID &&
    Date.parse(historyOf(volume)) < Date.parse(copy.StateAt) &&
    !servesAll(volume);
  return [...view.volumesNamed(name)].filter((volume) => !volume.IsGivenUp && !isSibling(volume));
}

/** Why the volumes `names`, which belong to `group` on `from`, cannot get other data on `to`. */
export function replacementObstacle(
  view: View,
  from: Node | undefined,
  to: Node,
  names: readonly string[],
  group: MovingGroup,
  copy: VolumeCopy | undefined,
): string | undefined {
  for (const name of names) {
    const there = view.volumeOn(to.ID, name)?.Description;
    const obstacle = there ? kindObstacle(there) : undefined;
    if (obstacle !== undefined) return obstacle;
    const [other] = from ? [] : volumesReplacedBy(view, name, copy);
    if (other !== undefined) return `${nodeNameByID(view, other.NodeID)} has a volume ${name}`;
  }
  const stranger = from?.Status?.State === 'ready' ? strangerObstacle(view, from, group) : undefined;
  if (stranger !== undefined || from?.ID === to.ID) return stranger;
  const left = group.names.find((name) => !names.includes(name));
  if (left !== undefined) return `its tasks need the volume ${left} too, which would stay on ${nodeDisplayName(from!)}`;
  return (
    (from && strandedObstacle(view, from, to, group)) ??
    splitObstacle(view, to, group) ??
    nameObstacle(view, from ?? to, to, group, names)
  );
}

/** Another change that is under way, and takes these volumes, or brings some of their names to the target. */
export function rivalObstacle(
  view: View,
  from: Node | undefined,
  to: Node | undefined,
  { names }: MovingGroup,
): string | undefined {
  for (const change of changesUnderWay(view)) {
    const name = volumeNamesOf(change).find((one) => names.includes(one));
    const meets = change.FromNodeID === (from?.ID ?? '') || [from?.ID, to?.ID].includes(change.ToNodeID);
    const target = view.get('Node', change.ToNodeID);
    if (name === undefined || !meets) continue;
    const what = replacesData(change) ? `part of a ${change.Kind} on` : 'moving to';
    return `a volume ${name} is ${what} ${target ? nodeDisplayName(target) : 'a node'}`;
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
  needsHostPaths = true,
): string | undefined {
  const [first] = unplaceableOn(view, to.ID, uses, now_ms, random, needsHostPaths);
  return first && `${first[0]} cannot run on ${nodeDisplayName(to)}: ${first[1].text}`;
}
