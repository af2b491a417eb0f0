import { isDeepStrictEqual } from 'node:util';
import { ingressPortKeys } from '../model/service/published-ports.js';
import type { Service, Task, TaskSpec, Volume } from '../model/types.js';
import { nameOfVolume } from '../model/volume/storage.js';
import { TaskInterner } from './interning.js';
import { kinds, mapsByKind, type NamedKind, type ObjectKind, type ObjectTypes } from './kinds.js';
import { type NodeAllocation, NodeTasks, noAllocation } from './node-tasks.js';
import type { View } from './view.js';

const specsKept = 4; // per service: the running one, that of an update, that of a rollback, and a spare one

/**
 * The objects and their indexes. Invariant: every index agrees with the objects; only `put` and `drop` change either. Objects
 * are never changed after `put`, so those that a snapshot or a watcher keeps stay the same.
 */
export class ObjectTables implements View {
  index = 0;
  private readonly objects = mapsByKind<{ [K in ObjectKind]: Map<string, ObjectTypes[K]> }>();
  private readonly names = new Map<string, string>(); // "Service/web" → id
  private readonly ports = new Map<string, string>(); // "tcp/8080" → id of the service that publishes it
  private readonly byService = new Map<string, Map<string, Task>>();
  private readonly byNode = new Map<string, NodeTasks>();
  private readonly volumesByNode = new Map<string, Map<string, Volume>>();
  private readonly volumesByName = new Map<string, Map<string, Volume>>();
  private readonly specs = new Map<string, TaskSpec[]>(); // by service, the newest first
  private readonly highest: { Node: number | undefined; Network: number | undefined } = { Node: 0, Network: 0 }; // undefined: must be determined again
  private readonly interner = new TaskInterner();
  private readonly internedSpecs = new WeakMap<TaskSpec, TaskSpec>(); // the tasks of one entry share one spec, which is compared only once

  get<K extends ObjectKind>(kind: K, id: string): ObjectTypes[K] | undefined {
    return this.objects[kind].get(id);
  }

  byName<K extends NamedKind>(kind: K, name: string): ObjectTypes[K] | undefined {
    if (kind === 'Node') {
      for (const node of this.objects.Node.values()) if (node.Spec?.Name === name) return node as ObjectTypes[K];
      return undefined;
    }
    const id = this.names.get(`${kind}/${name}`);
    return id === undefined ? undefined : this.get(kind, id);
  }

  list<K extends ObjectKind>(kind: K): Iterable<ObjectTypes[K]> {
    return this.objects[kind].values();
  }

  count(kind: ObjectKind): number {
    return this.objects[kind].size;
  }

  tasksOfService(serviceID: string): Iterable<Task> {
    return this.byService.get(serviceID)?.values() ?? [];
  }

  tasksOfNode(nodeID: string): Iterable<Task> {
    return this.byNode.get(nodeID)?.byID.values() ?? [];
  }

  allocationOf(nodeID: string): NodeAllocation {
    return this.byNode.get(nodeID) ?? noAllocation;
  }

  volumeOn(nodeID: string, name: string): Volume | undefined {
    return this.get('Volume', this.names.get(volumeKey(nodeID, name)) ?? '');
  }

  volumesOfNode(nodeID: string): Iterable<Volume> {
    return this.volumesByNode.get(nodeID)?.values() ?? [];
  }

  volumesNamed(name: string): Iterable<Volume> {
    return this.volumesByName.get(name)?.values() ?? [];
  }

  cluster() {
    for (const cluster of this.objects.Cluster.values()) return cluster;
    return undefined;
  }

  /** Id of the object with the name, as `nameKey` writes it. */
  ownerOfName(key: string): string | undefined {
    return this.names.get(key);
  }

  /** Id of the service that publishes the port in ingress mode. */
  ownerOfPort(port: string): string | undefined {
    return this.ports.get(port);
  }

  /** The highest number of any existing node or network; 0 without any. */
  highestNumber(kind: 'Node' | 'Network'): number {
    let highest = this.highest[kind];
    if (highest === undefined) {
      highest = 0;
      for (const object of this.objects[kind].values()) highest = Math.max(highest, object.Number);
      this.highest[kind] = highest;
    }
    return highest;
  }

  /** Adds or replaces an object. Returns the stored one: equal, but sharing parts with other objects. */
  put<K extends ObjectKind>(kind: K, object: ObjectTypes[K]): ObjectTypes[K] {
    if (kind === 'Task') return this.putTask(object as Task) as ObjectTypes[K];
    const before = this.get(kind, object.ID);
    if (before !== undefined) this.unindex(kind, before);
    this.objects[kind].set(object.ID, object); // an existing id keeps its position in the order
    if (kind === 'Node' || kind === 'Network')
      this.rememberNumber(kind, (object as ObjectTypes['Node' | 'Network']).Number);
    const name = nameKey(kind, object);
    if (name !== undefined) this.names.set(name, object.ID);
    if (kind === 'Service') for (const port of ingressPortKeys(object as Service)) this.ports.set(port, object.ID);
    if (kind === 'Volume') {
      const volume = object as Volume;
      this.volumesByNode.getOrInsertComputed(volume.NodeID, () => new Map()).set(volume.ID, volume);
      this.volumesByName.getOrInsertComputed(nameOfVolume(volume), () => new Map()).set(volume.ID, volume);
    }
    return object;
  }

  private rememberNumber(kind: 'Node' | 'Network', number: number): void {
    const highest = this.highest[kind];
    if (highest !== undefined && number > highest) this.highest[kind] = number;
  }

  private putTask(task: Task): Task {
    const Spec = this.internSpec(task);
    const kept = Spec === task.Spec ? task : { ...task, Spec };
    const before = this.objects.Task.get(kept.ID);
    if (before?.Labels === kept.Labels) this.interner.internStatus(kept);
    else this.interner.intern(kept);
    if (before !== undefined) {
      // The last changed task comes last in its service and node. The simulations have tested plans with this order.
      removeFromGroup(this.byService, before.ServiceID, before.ID);
      this.removeFromNode(before);
    }
    this.objects.Task.set(kept.ID, kept);
    this.byService.getOrInsertComputed(kept.ServiceID, () => new Map()).set(kept.ID, kept);
    if (kept.NodeID !== '') this.byNode.getOrInsertComputed(kept.NodeID, () => new NodeTasks()).add(kept);
    return kept;
  }

  delete(kind: ObjectKind, id: string): void {
    const before = this.get(kind, id);
    if (before === undefined) return;
    this.unindex(kind, before);
    this.objects[kind].delete(id);
  }

  private unindex(kind: ObjectKind, object: ObjectTypes[ObjectKind]): void {
    const name = nameKey(kind, object);
    if (this.names.get(name ?? '') === object.ID) this.names.delete(name as string);
    if (kind === 'Service')
      for (const port of ingressPortKeys(object as Service)) {
        if (this.ports.get(port) === object.ID) this.ports.delete(port); // another object of the same commit may have taken it
      }
    if (kind === 'Node' || kind === 'Network') {
      const number = (object as ObjectTypes['Node' | 'Network']).Number;
      if (number === this.highest[kind]) this.highest[kind] = undefined;
    }
    if (kind === 'Task') {
      this.removeFromService(object as Task);
      this.removeFromNode(object as Task);
    }
    if (kind === 'Volume') {
      removeFromGroup(this.volumesByNode, (object as Volume).NodeID, object.ID);
      removeFromGroup(this.volumesByName, nameOfVolume(object as Volume), object.ID);
    }
  }

  /** The shared object for a task's spec: the tasks of a service usually have only a few different ones. */
  internSpec({ ServiceID, Spec }: Task): TaskSpec | null {
    if (Spec === null) return null;
    const known = this.specs.get(ServiceID) ?? [];
    if (known.includes(Spec)) return Spec;
    const interned = this.internedSpecs.get(Spec);
    const same =
      interned !== undefined && known.includes(interned) ? interned : known.find((one) => isDeepStrictEqual(one, Spec));
    if (same !== undefined) {
      this.internedSpecs.set(Spec, same);
      return same;
    }
    this.specs.set(ServiceID, [Spec, ...known.slice(0, specsKept - 1)]);
    return Spec;
  }

  private removeFromNode(task: Task): void {
    const tasks = this.byNode.get(task.NodeID);
    tasks?.delete(task);
    if (tasks?.byID.size === 0) this.byNode.delete(task.NodeID);
  }

  private removeFromService({ ServiceID, ID }: Task): void {
    removeFromGroup(this.byService, ServiceID, ID);
    if (!this.byService.has(ServiceID)) this.specs.delete(ServiceID);
  }
}

/** The key of an object's name in the index; undefined for kinds whose names may repeat. */
export function nameKey(kind: ObjectKind, object: ObjectTypes[ObjectKind]): string | undefined {
  if (kind === 'Volume') return volumeKey((object as Volume).NodeID, nameOfVolume(object as Volume));
  return kinds[kind].hasUniqueName && `${kind}/${(object as ObjectTypes[NamedKind]).Spec?.Name ?? ''}`;
}

function volumeKey(nodeID: string, name: string): string {
  return `Volume/${nodeID}/${name}`;
}

function removeFromGroup<V>(groups: Map<string, Map<string, V>>, key: string, id: string): void {
  const group = groups.get(key);
  group?.delete(id);
  if (group?.size === 0) groups.delete(key);
}
