import { matchesStack } from '../../model/access/roles.js';
import { ShoalError } from '../../model/errors.js';
import type { ClusterEvent } from '../../model/events/cluster-event.js';
import { withoutPreemptor } from '../../model/task/preemption.js';
import type { Task, TrashedObject, Volume } from '../../model/types.js';
import { kinds, type NamedKind, type ObjectKind, type ObjectTypes } from '../../store/kinds.js';
import { type NodeAllocation, NodeTasks } from '../../store/node-tasks.js';
import { RejectionError } from '../../store/rejection.js';
import type { Change, Commit, View } from '../../store/view.js';
import { givenIDsOf } from '../services/given-objects.js';
import type { Caller } from './caller.js';

/** The same for events, by the object that they are about. */
export function isVisibleEvent({ role, stack }: Pick<Caller, 'stack'> & Partial<Caller>, event: ClusterEvent): boolean {
  if (event.Type === 'token' || event.Type === 'receiver') return role === 'admin';
  if (stack === '') return true;
  if (event.Type === 'cluster' || event.Action === 'prune') return false;
  if (event.Type === 'node') return true;
  return (event.Type === 'network' && event.stack === '') || matchesStack(stack, event.stack ?? '');
}

/**
 * What a caller may see of the cluster's state. For one who is limited to stacks, services, tasks, secrets and configs of others do not exist, and neither
 * do their networks; those of no stack are for all. Who may only look gets what looks like a secret covered.
 */
export class VisibleView implements View {
  #given: { index: number; ids: ReadonlySet<string> } | undefined;

  constructor(
    readonly all: View,
    readonly caller: Pick<Caller, 'role' | 'stack' | 'givenIDs'>,
    private readonly showsAllVolumes = false,
  ) {}

  get stackLimit(): string {
    return this.caller.stack;
  }

  get index(): number {
    return this.all.index;
  }

  get<K extends ObjectKind>(kind: K, id: string): ObjectTypes[K] | undefined {
    return this.show(kind, this.all.get(kind, id));
  }

  byName<K extends NamedKind>(kind: K, name: string): ObjectTypes[K] | undefined {
    return this.show(kind, this.all.byName(kind, name));
  }

  *list<K extends ObjectKind>(kind: K): Iterable<ObjectTypes[K]> {
    yield* this.showAll(kind, this.all.list(kind));
  }

  count(kind: ObjectKind): number {
    if (this.caller.stack === '' && kinds[kind].onlyByAdmins !== 'seen') return this.all.count(kind);
    let count = 0;
    for (const object of this.all.list(kind)) if (this.isVisible(kind, object)) count += 1;
    return count;
  }

  tasksOfService(serviceID: string): Iterable<Task> {
    return this.showAll('Task', this.all.tasksOfService(serviceID));
  }

  tasksOfNode(nodeID: string): Iterable<Task> {
    return this.showAll('Task', this.all.tasksOfNode(nodeID));
  }

  volumeOn(nodeID: string, name: string): Volume | undefined {
    return this.show('Volume', this.all.volumeOn(nodeID, name));
  }

  allocationOf(nodeID: string): NodeAllocation {
    const tasks = new NodeTasks();
    for (const task of this.tasksOfNode(nodeID)) tasks.add(task);
    return tasks;
  }

  volumesOfNode(nodeID: string): Iterable<Volume> {
    return this.showAll('Volume', this.all.volumesOfNode(nodeID));
  }

  volumesNamed(name: string): Iterable<Volume> {
    return this.showAll('Volume', this.all.volumesNamed(name));
  }

  cluster() {
    return this.all.cluster();
  }

  /** The part of a commit that is visible; undefined if that is nothing. */
  commit(commit: Commit): Commit | undefined {
    const changes = commit.changes.flatMap((change): Change[] => {
      const before = this.show(change.kind, change.before);
      const after = this.show(change.kind, change.after);
      return before === undefined && after === undefined
        ? []
        : [{ kind: change.kind, id: change.id, before, after } as Change];
    });
    return changes.length === 0 ? undefined : { ...commit, changes };
  }

  private *showAll<K extends ObjectKind>(kind: K, objects: Iterable<ObjectTypes[K]>): Iterable<ObjectTypes[K]> {
    for (const object of objects) {
      const shown = this.show(kind, object);
      if (shown !== undefined) yield shown;
    }
  }

  private show<K extends ObjectKind>(kind: K, object: ObjectTypes[K] | undefined): ObjectTypes[K] | undefined {
    if (object === undefined || !this.isVisible(kind, object)) return undefined;
    const shown = kind === 'Task' ? (withoutHiddenPreemptors(this, object as Task) as ObjectTypes[K]) : object;
    return (this.caller.role === 'view' && kinds[kind].conceal?.(shown)) || shown;
  }

  private isVisible<K extends ObjectKind>(kind: K, object: ObjectTypes[K]): boolean {
    if (kinds[kind].onlyByAdmins === 'seen' || (kind === 'TrashedObject' && (object as TrashedObject).Receiver))
      return false;
    if (this.caller.stack === '' || (kind === 'Volume' && this.showsAllVolumes)) return true;
    const owner = kinds[kind].stackOf?.(object, (id) => this.all.get('Service', id));
    return owner === undefined || matchesStack(this.caller.stack, owner) || this.#isGiven(kind, object.ID);
  }

  /** Clients look up what an admin has given to a stack before they deploy with it. */
  #isGiven(kind: ObjectKind, id: string): boolean {
    const { role, stack, givenIDs } = this.caller;
    if (role !== 'operate' || (kind !== 'Secret' && kind !== 'Config' && kind !== 'Network')) return false;
    if (this.#given?.index !== this.index)
      this.#given = { index: this.index, ids: givenIDs ?? givenIDsOf(this.all, stack) };
    return this.#given.ids.has(id);
  }
}

/** A caller's view for deciding where their tasks go: an admin may have given those a volume of somebody else. */
export function withAllVolumes(view: View): View {
  return view instanceof VisibleView ? new VisibleView(view.all, view.caller, true) : view;
}

/** The task without the names of services that it made room for, where the caller does not see those. */
export function withoutHiddenPreemptors(view: View, task: Task): Task {
  if (!(view instanceof VisibleView) || view.caller.stack === '') return task;
  const preemptors = [task.PreemptedBy, task.PredecessorPreemptedBy];
  return preemptors.filter((name) => name !== '' && !view.byName('Service', name)).reduce(withoutPreemptor, task);
}

/** The store's error on a rejected change, without the names of services and networks that the caller does not see. */
export function withoutHiddenNames(view: View, error: unknown): unknown {
  if (!(error instanceof RejectionError && view instanceof VisibleView) || error.mentions === undefined) return error;
  const { kind, ids, messageWithout } = error.mentions;
  const isAllowed = view.caller.stack === '' || ids.every((id) => view.get(kind, id) !== undefined);
  return isAllowed ? error : new ShoalError(error.code, messageWithout);
}
