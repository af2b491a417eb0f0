import { isDeepStrictEqual } from 'node:util';
import { currentData, hasRun } from '../../../manager/volumes/replica-data.js';
import { isStandby, standbysIn } from '../../../manager/volumes/standby.js';
import { namedMountsOf, namedVolumesOf, volumeNamesByNode } from '../../../manager/volumes/task-volumes.js';
import type { Service, Task, Volume, VolumeCopy, VolumeLocation } from '../../../model/types.js';
import { copyLabel } from '../../../model/volume/copies.js';
import type { Change, View } from '../../../store/view.js';
import { groupsOn, type MovingGroup, mayRun } from '../changes/group.js';
import { copiesAskedBy, standbySettings } from './settings.js';
import { hasOneOf } from './standby-objects.js';

/** The groups of volumes that have standbys or are to have some. To derive those of a node takes a look at all tasks, so they are remembered. */
export class SourceGroups {
  /** By name: the services that ask for copies. */
  #asking: ReadonlyMap<string, Service> | undefined;
  #nodeIDs: ReadonlySet<string> | undefined;
  readonly #groups = new Map<string, readonly MovingGroup[]>();

  /** The nodes that may have such groups. */
  nodeIDs(view: View): ReadonlySet<string> {
    if (this.#nodeIDs !== undefined) return this.#nodeIDs;
    const asking = this.#askingIn(view);
    const tasks = [...asking.values()].flatMap(({ ID }) => [...view.tasksOfService(ID)]);
    const locations = asking.size === 0 ? [] : [...view.list('VolumeLocation')];
    const nodeIDs = new Set([
      ...[...tasks, ...locations.filter(({ ServiceName }) => asking.has(ServiceName))].map(({ NodeID }) => NodeID),
      ...standbysIn(view).map(({ SourceNodeID }) => SourceNodeID),
    ]);
    for (const id of this.#groups.keys()) if (!nodeIDs.has(id)) this.#groups.delete(id);
    this.#nodeIDs = nodeIDs;
    return nodeIDs;
  }

  on(view: View, nodeID: string): readonly MovingGroup[] {
    return this.#groups.getOrInsertComputed(nodeID, () => deriveGroups(view, nodeID));
  }

  /** Forgets what the change may have made untrue. Returns whether it has to do with copies. */
  note({ kind, before, after }: Change, view: View): boolean {
    if (kind === 'Service') return this.#noteService(before as Service | undefined, after as Service | undefined);
    if (kind === 'VolumeCopy') return this.#noteCopy([before, after] as (VolumeCopy | undefined)[]);
    if (this.#askingIn(view).size + this.#groups.size === 0) return false;
    if (kind === 'Task') return this.#noteTask(before as Task | undefined, after as Task | undefined, view);
    if (kind === 'VolumeLocation') {
      const { ServiceName, NodeID } = (after ?? before) as VolumeLocation;
      return this.#noteReplica(ServiceName, NodeID, view);
    }
    if (kind !== 'Volume') return false;
    const { NodeID, Description } = (after ?? before) as Volume;
    if (Description?.Anonymous) return false;
    if (Description?.Labels[copyLabel] === undefined) this.#groups.delete(NodeID);
    return true;
  }

  #askingIn(view: View): ReadonlyMap<string, Service> {
    this.#asking ??= new Map(
      [...view.list('Service')].filter((one) => copiesAskedBy(one) > 0).map((one) => [one.Spec!.Name, one]),
    );
    return this.#asking;
  }

  #noteService(before: Service | undefined, after: Service | undefined): boolean {
    const name = (after ?? before)?.Spec?.Name ?? '';
    if (copiesAskedBy(before) > 0 !== copiesAskedBy(after) > 0) {
      [this.#asking, this.#nodeIDs] = [undefined, undefined];
      this.#groups.clear();
      return true;
    }
    const nodeIDs = this.#nodesUsedBy(name);
    if (nodeIDs.length > 0 && !isDeepStrictEqual(before?.Spec?.Labels, after?.Spec?.Labels))
      for (const id of nodeIDs) this.#groups.delete(id);
    return nodeIDs.length > 0;
  }

  #noteCopy(versions: readonly (VolumeCopy | undefined)[]): boolean {
    const [before, after] = versions.map((copy) => (copy && isStandby(copy) ? copy.SourceNodeID : undefined));
    if (before !== after) {
      this.#nodeIDs = undefined;
      for (const id of [before, after]) this.#groups.delete(id ?? '');
    }
    return (before ?? after) !== undefined;
  }

  #noteTask(before: Task | undefined, after: Task | undefined, view: View): boolean {
    const task = (after ?? before)!;
    const shapeOf = (one?: Task) =>
      one && `${one.NodeID} ${one.DesiredState} ${hasRun(one)} ${mayRun(one)} ${one.Status?.State === 'starting'}`;
    if (shapeOf(before) === shapeOf(after)) return false;
    if (this.#noteReplica(task.ServiceName, task.NodeID, view)) return true;
    const groups = this.#groups.get(task.NodeID);
    if (groups === undefined || (task.NamespaceContainer === '' && namedMountsOf(task.Spec).length === 0)) return false;
    const mounted = namedVolumesOf(view, task).map(({ mount }) => mount.Source);
    const joins = groups.some(({ names }) => names.some((name) => mounted.includes(name)));
    return (joins || task.NamespaceContainer !== '') && this.#groups.delete(task.NodeID);
  }

  #noteReplica(serviceName: string, nodeID: string, view: View): boolean {
    const nodeIDs = this.#nodesUsedBy(serviceName);
    if (nodeIDs.length === 0 && !this.#askingIn(view).has(serviceName)) return false;
    this.#nodeIDs = undefined;
    for (const id of [nodeID, ...nodeIDs]) this.#groups.delete(id);
    return true;
  }

  #nodesUsedBy(serviceName: string): string[] {
    const isUsed = ({ uses }: MovingGroup) => uses.some(({ ServiceName }) => ServiceName === serviceName);
    return [...this.#groups].filter(([, groups]) => groups.some(isUsed)).map(([id]) => id);
  }
}

/** With only the volumes that have current data: one that no task has run with yet may never get any. */
function deriveGroups(view: View, nodeID: string): MovingGroup[] {
  const current = new Set(
    [...currentData(view).values()]
      .filter((data) => data.nodeID === nodeID && data.isLocal)
      .map(({ source, replica }) => volumeNamesByNode(view, source, replica)(nodeID)),
  );
  let groups = (current.size === 0 ? [] : groupsOn(view, nodeID))
    .map(({ names, uses }) => ({ names: names.filter((name) => current.has(name)), uses }))
    .filter(({ names }) => names.length > 0);
  const standbys = standbysIn(view).filter(({ SourceNodeID }) => SourceNodeID === nodeID);
  // Shared namespaces show only while both tasks run, and a restart must not cost a new copy.
  for (const copy of standbys) {
    const parts = groups.filter(({ names }) => hasOneOf(names, copy));
    if (parts.length < 2) continue;
    const joined = { names: parts.flatMap(({ names }) => names).sort(), uses: parts.flatMap(({ uses }) => uses) };
    groups = [...groups.filter((group) => !parts.includes(group)), joined];
  }
  return groups.filter(
    ({ names, uses }) => standbySettings(view, uses).copies > 0 || standbys.some((copy) => hasOneOf(names, copy)),
  );
}
