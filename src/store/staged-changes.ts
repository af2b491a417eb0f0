import { ingressPortKeys } from '../model/service/published-ports.js';
import type { Cluster, Service, Task, TaskSpec } from '../model/types.js';
import { mapsByKind, type ObjectKind, type ObjectTypes } from './kinds.js';
import { nameKey, type ObjectTables } from './tables.js';
import type { Change } from './view.js';

/**
 * The tables with the operations of a transaction so far applied. `commit` writes them to the tables; a rejected transaction is simply
 * dropped. Invariant: changed objects are read from here, all others from the tables.
 */
export class StagedChanges {
  private readonly pending = mapsByKind<{ [K in ObjectKind]: Map<string, Change> }>();
  /** All pending changes, one per object, in the order in which the objects were first changed. */
  private readonly changes: Change[] = [];
  private readonly names = new Map<string, string | undefined>();
  private readonly ports = new Map<string, string | undefined>();

  constructor(private readonly tables: ObjectTables) {}

  get<K extends ObjectKind>(kind: K, id: string): ObjectTypes[K] | undefined {
    const change = this.pending[kind].get(id);
    return change === undefined ? this.tables.get(kind, id) : (change.after as ObjectTypes[K] | undefined);
  }

  /** All objects of a kind, in no particular order. */
  *list<K extends ObjectKind>(kind: K): Iterable<ObjectTypes[K]> {
    const pending = this.pending[kind];
    for (const object of this.tables.list(kind)) if (!pending.has(object.ID)) yield object;
    for (const { after } of pending.values()) if (after !== undefined) yield after as ObjectTypes[K];
  }

  cluster(): Cluster | undefined {
    for (const cluster of this.list('Cluster')) return cluster;
    return undefined;
  }

  /** Id of the object of the kind that has the name. */
  ownerOfName(kind: ObjectKind, object: ObjectTypes[ObjectKind]): string | undefined {
    const key = nameKey(kind, object);
    if (key === undefined) return undefined;
    return this.names.has(key) ? this.names.get(key) : this.tables.ownerOfName(key);
  }

  /** Id of the service that publishes the port in ingress mode. */
  ownerOfPort(port: string): string | undefined {
    return this.ports.has(port) ? this.ports.get(port) : this.tables.ownerOfPort(port);
  }

  /** The highest number of any node, or any network; 0 when there is none. */
  highestNumber(kind: 'Node' | 'Network'): number {
    const pending = [...this.pending[kind].values()];
    const onlyAdds = pending.every(({ before }) => before === undefined);
    const candidates = onlyAdds ? pending.map(({ after }) => after) : this.list(kind);
    let highest = onlyAdds ? this.tables.highestNumber(kind) : 0;
    for (const object of candidates as Iterable<ObjectTypes['Node' | 'Network'] | undefined>) {
      highest = Math.max(highest, object?.Number ?? 0);
    }
    return highest;
  }

  /** The task's spec as an object shared with other tasks of its service. */
  internSpec(task: Task): TaskSpec | null {
    return this.tables.internSpec(task);
  }

  /** Adds or replaces an object. */
  put<K extends ObjectKind>(kind: K, object: ObjectTypes[K]): void {
    this.change(kind, object.ID, object);
  }

  delete(kind: ObjectKind, id: string): void {
    this.change(kind, id, undefined);
  }

  /** Writes all changes to the tables. Returns one change per object, even if the transaction changed it several times. */
  commit(): Change[] {
    // Removals first: they free names and ports that other objects may take.
    for (const { kind, id, after } of this.changes) if (after === undefined) this.tables.delete(kind, id);
    const changes: Change[] = [];
    for (const change of this.changes) {
      if (change.after !== undefined) change.after = this.tables.put(change.kind, change.after);
      else if (change.before === undefined) continue; // created and removed in one transaction
      changes.push(change);
    }
    return changes;
  }

  private change(kind: ObjectKind, id: string, after: ObjectTypes[ObjectKind] | undefined): void {
    const earlier = this.pending[kind].get(id);
    const now = earlier === undefined ? this.tables.get(kind, id) : earlier.after;
    if (now !== undefined) this.index(kind, now, undefined);
    if (after !== undefined) this.index(kind, after, id);
    if (earlier !== undefined) {
      earlier.after = after;
      return;
    }
    const change: Change = { kind, id, before: now, after };
    this.pending[kind].set(id, change);
    this.changes.push(change);
  }

  private index(kind: ObjectKind, object: ObjectTypes[ObjectKind], owner: string | undefined): void {
    if (kind === 'Task') return; // has neither
    const name = nameKey(kind, object);
    if (name !== undefined) this.names.set(name, owner);
    if (kind === 'Service') for (const port of ingressPortKeys(object as Service)) this.ports.set(port, owner);
  }
}
