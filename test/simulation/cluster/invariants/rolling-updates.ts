import assert from 'node:assert/strict';
import { isFinal, isLaterState } from '../../../../src/model/task/task-states.js';
import type { Node, Service, Task } from '../../../../src/model/types.js';
import type { Commit, View } from '../../../../src/store/view.js';
import { claimedAround, exceededCapacity, satisfiesConstraints } from './placement.js';
import { isDown, plansUnderWay_max, ReturnedNodes } from './stale-plans.js';

// What must hold of updates and restarts, said anew and simply: nothing of src/manager/reconcile is used.

/** Past its stop grace, a predecessor that will not end holds its successor up for a minute and no longer. */
const patience_ms = 60_000;
const stopGrace_ms = 10_000;

/**
 * How many tasks run at once: of a slot never more than the order of updates allows, and of slots never more are under way to a new
 * specification than its parallelism allows. To be told every commit of every manager; each entry is looked at once.
 */
export class RollingUpdateInvariants {
  private seen = 0;
  private readonly returned = new ReturnedNodes();
  /** By task: the entry that told that it runs. */
  private readonly runsSince = new Map<string, number>();
  /** Entry in which a service's order last allowed a successor to start first. */
  private readonly startFirstAt = new Map<string, number>();
  /** Entry in which a service last had no order of updates, without which moves start first. */
  private readonly unorderedAt = new Map<string, number>();
  /** Successors that the update gave to slots that served, until they run: by task, their service. */
  private readonly underWay = new Map<string, string>();
  /** By service: the parallelism that those under way were allowed, which may have been lowered since. */
  private readonly mostAllowed = new Map<string, number>();
  /** By service: number of the change that it went back to by itself. */
  private readonly wentBackTo = new Map<string, string | undefined>();
  /** Tasks that were let run while one before them had not ended in all the time that it has. */
  private readonly impatient = new Set<string>();
  readonly counts = { handovers: 0, steps: 0, reliefs: 0 };

  check(view: View, commit: Commit): void {
    const { index, changes, origin, time } = commit;
    if (index <= this.seen) return;
    this.seen = index;
    if (origin === 'snapshot') return; // what happened in between is not seen
    this.returned.note(commit);
    const before = new Map<string, Task | undefined>();
    const services = new Map<string, boolean>(); // whether the update took a step in this entry
    for (const change of changes) {
      if (change.kind === 'Service') this.noteService(change.after as Service | undefined, index);
      if (change.kind !== 'Task') continue;
      before.set(change.id, change.before as Task | undefined);
      const [was, is] = [change.before as Task | undefined, change.after as Task | undefined];
      if (is?.Status?.State === 'running' && was?.Status?.State !== 'running') this.runsSince.set(change.id, index);
      services.set(((change.after ?? change.before) as Task).ServiceID, false);
    }
    for (const [id, was] of before) {
      const task = view.get('Task', id);
      if (was !== undefined && task !== undefined) this.checkRelief(view, index, was, task, before);
      if (task !== undefined && shallRun(task) && !(was !== undefined && shallRun(was))) {
        if (was?.SparedAs === undefined) this.checkTurn(view, index, task, Date.parse(time));
        else checkAdoption(view, index, task);
      }
      if (task !== undefined && was === undefined && this.noteStep(view, index, task, before)) {
        services.set(task.ServiceID, true);
      }
    }
    for (const [id, hasStepped] of services) {
      const service = view.get('Service', id);
      if (service !== undefined) this.checkParallelism(view, index, service, hasStepped);
    }
  }

  private noteService(service: Service | undefined, index: number): void {
    if (service === undefined) return;
    if (service.UpdateStatus?.Message.startsWith('update rolled back')) {
      this.wentBackTo.set(service.ID, service.Spec?.Labels.change);
    }
    // A new update or rollback with nothing under way owes nothing to the parallelism of the last one.
    if (service.SpecVersion === index && ![...this.underWay.values()].includes(service.ID)) {
      this.mostAllowed.set(service.ID, parallelismOf(service));
    }
    const allows = [service.Spec?.UpdateConfig, service.Spec?.RollbackConfig].some(
      (config) => config?.Order === 'start-first',
    );
    noteLast(this.startFirstAt, service.ID, allows || service.Release?.StartsFirst === true, index);
    noteLast(this.unorderedAt, service.ID, !service.Spec?.UpdateConfig?.Order, index);
  }

  /** Whether the service is what it went back to by itself, as an update failed. */
  wentBack({ ID, Spec }: Service): boolean {
    return this.wentBackTo.has(ID) && this.wentBackTo.get(ID) === Spec?.Labels.change;
  }

  /** A task is let run: what was in its slot before has stopped, or may run beside it. */
  private checkTurn(view: View, index: number, task: Task, now_ms: number): void {
    if (task.DesiredState !== 'running') return; // a job's
    this.counts.handovers++;
    const others = [...view.tasksOfService(task.ServiceID)].filter(
      (other) => other.ID !== task.ID && slotOf(other) === slotOf(task) && other.DesiredState !== 'remove',
    );
    const live = others.filter((other) => mayRun(view, other) && !this.returned.wasJustDown(index, other.NodeID));
    const wanted = live.filter(shallRun);
    const told_ms = (other: Task) => now_ms - Date.parse(other.UpdatedAt);
    // A task that only drains, beside one that serves in its place, holds up the next for ten seconds.
    const mayDrainOn = wanted.length > 0;
    const isOutwaited = (other: Task) =>
      !shallRun(other) && told_ms(other) >= (mayDrainOn ? 10_000 : graceOf(other) + patience_ms);
    if (live.some(isOutwaited)) this.impatient.add(task.ID);
    // One that moved to another node may finish its connections there; its slot goes on.
    const hasMoved = (other: Task) => this.movesBeside(other, task);
    const leaving = live.filter((other) => !shallRun(other) && !isOutwaited(other) && !hasMoved(other));
    const isMoving = wanted.some(hasMoved);
    const most = this.isStartedFirst(task) || isMoving ? 1 : 0;
    const why = live.map(({ ID, DesiredState, Status }) => `${ID} is ${Status?.State}, and shall be ${DesiredState}`);
    assert.ok(
      leaving.length === 0 && wanted.length <= most,
      `entry ${index}: ${task.Name} ${task.ID} may run, but ${why}`,
    );
  }

  /** What serves is told to stop for its successor: not before that has its image, which may take long. */
  private checkRelief(
    view: View,
    index: number,
    was: Task,
    { DesiredState }: Task,
    before: ReadonlyMap<string, Task | undefined>,
  ): void {
    const served = was.DesiredState === 'running' && was.Status?.State === 'running' && DesiredState === 'shutdown';
    if (
      !served ||
      was.PreemptedBy !== '' ||
      this.returned.wasJustDown(index, was.NodeID) ||
      this.runsOnlyJust(index, was)
    )
      return;
    const node = view.get('Node', was.NodeID);
    if (node?.Status?.State !== 'ready' || !satisfiesConstraints(node, was.Spec)) return;
    if (hasOutdatedData(view, was)) return; // whatever it writes from now on is lost
    if (was.TargetNodeID !== '' && exceededCapacity(view, node, claimedAround(view, was)) !== undefined) return; // a global one has no other node to wait for
    const successors = [...view.tasksOfService(was.ServiceID)].filter(
      (other) => other.ID !== was.ID && slotOf(other) === slotOf(was) && !isLaterState(other.DesiredState, 'running'),
    );
    if (successors.some(({ Status }) => Status?.State === 'running')) return; // the slot goes on serving
    // One that has no node cannot have the image, and one that failed to get it is not waited for where the node is to be left.
    // A plan stops tasks before it places any, so one that waited for a node until this entry counts as having none.
    const awaited = successors.filter(
      ({ ID, NodeID, StartAfter }) => NodeID !== '' && before.get(ID)?.NodeID !== '' && StartAfter === '',
    );
    this.counts.reliefs += Number(awaited.length > 0);
    assert.ok(
      awaited.length === 0 || awaited.some(({ Status }) => !isLaterState('ready', Status?.State ?? '')),
      `entry ${index}: ${was.Name} ${was.ID} is to stop, and its successor is ${awaited.map(({ Status }) => Status?.State)}`,
    );
  }

  /** Whether a plan that is carried out now may have found the task not running yet. */
  private runsOnlyJust(index: number, task: Task): boolean {
    return index - (this.runsSince.get(task.ID) ?? Number.NEGATIVE_INFINITY) <= plansUnderWay_max;
  }

  /** How many of its slot may run while the task starts: what would not end, as time goes for the cluster, is waited for no longer. */
  mostBeside(task: Task): number {
    if (this.impatient.has(task.ID)) return Number.POSITIVE_INFINITY;
    return this.isStartedFirst(task) ? 1 : 0;
  }

  /** Whether the task may start before another of its slot has stopped: updates were so ordered since it was made. */
  private isStartedFirst(task: Task): boolean {
    return (this.startFirstAt.get(task.ServiceID) ?? -1) >= task.CreatedIndex;
  }

  /** Whether `earlier` moves, and may run on while the task starts: its service has not stopped first all the time since the task was made. */
  movesBeside(earlier: Task, task: Task): boolean {
    const wasUnordered = (this.unorderedAt.get(task.ServiceID) ?? -1) >= task.CreatedIndex;
    return earlier.Rebalancing === 'moving' && (wasUnordered || this.isStartedFirst(task));
  }

  /** Whether the update put the task in the place of one that served, and could have gone on where it was; notes it if so. */
  private noteStep(view: View, index: number, task: Task, before: ReadonlyMap<string, Task | undefined>): boolean {
    const replaced = before.get(task.ReplacesTaskID) ?? view.get('Task', task.ReplacesTaskID);
    if (replaced === undefined || replaced.SpecVersion === task.SpecVersion || task.JobIteration !== null) return false;
    const node = view.get('Node', replaced.NodeID);
    const served = replaced.Status?.State === 'running' && shallRun(replaced) && keeps(view, node, replaced, task);
    if (!served || this.returned.wasJustDown(index, replaced.NodeID) || this.runsOnlyJust(index, replaced))
      return false;
    this.underWay.set(task.ID, task.ServiceID);
    this.counts.steps++;
    return true;
  }

  /** What fails by itself, or is lost, is not the update's doing: it only must not go on to the next slot meanwhile. */
  private checkParallelism(view: View, index: number, service: Service, hasStepped: boolean): void {
    let slots = 0;
    for (const [id, serviceID] of this.underWay) {
      if (serviceID !== service.ID) continue;
      const task = view.get('Task', id);
      const state = task?.Status?.State ?? '';
      const waits =
        task !== undefined && !isLaterState(task.DesiredState, 'running') && state !== 'running' && !isFinal(state);
      if (waits && (task.SpecVersion === service.SpecVersion || !isServed(view, task))) slots++;
      if (waits) continue;
      this.underWay.delete(id);
    }
    const most = parallelismOf(service);
    const before = this.mostAllowed.get(service.ID) ?? 0;
    this.mostAllowed.set(service.ID, slots > most ? Math.max(before, most) : most);
    assert.ok(
      !hasStepped || slots <= Math.max(most, before),
      `entry ${index}: ${slots} slots of ${service.Spec?.Name} are under way at once of ${most}`,
    );
  }
}

/** A task that has run on while its node was down is wanted again: nothing starts by that, and none that came after it stays. */
function checkAdoption(view: View, index: number, task: Task): void {
  // An update may replace it in the same entry. `checkTurn` judges whether that task may start beside it.
  const isItsUpdate = (other: Task) => other.CreatedIndex === index && other.SpecVersion !== task.SpecVersion;
  const later = [...view.tasksOfService(task.ServiceID)].find(
    (other) =>
      slotOf(other) === slotOf(task) &&
      other.CreatedIndex > task.CreatedIndex &&
      shallRun(other) &&
      !isItsUpdate(other),
  );
  assert.ok(later === undefined, `entry ${index}: ${task.Name} ${task.ID} is adopted beside ${later?.ID}`);
}

/** Keeps the entry in which something last held of the service; infinite while it does. */
function noteLast(entries: Map<string, number>, serviceID: string, holds: boolean, index: number): void {
  if (holds) entries.set(serviceID, Number.POSITIVE_INFINITY);
  else if (entries.get(serviceID) === Number.POSITIVE_INFINITY) entries.set(serviceID, index);
}

/** Whether another task of the slot runs: this one was to come after it. */
function isServed(view: View, task: Task): boolean {
  return [...view.tasksOfService(task.ServiceID)].some(
    (other) =>
      other.ID !== task.ID && slotOf(other) === slotOf(task) && shallRun(other) && other.Status?.State === 'running',
  );
}

export function slotOf(task: Task): string {
  const isRun = task.JobIteration !== null && task.TargetNodeID === '';
  return task.Slot === 0 && !isRun ? task.NodeID || task.TargetNodeID : String(task.Slot);
}

function shallRun(task: Task): boolean {
  return task.DesiredState === 'running' && !isFinal(task.Status?.State ?? '');
}

/** Whether something of the task may run on a node that can be told to stop it. */
function mayRun(view: View, task: Task): boolean {
  const node = view.get('Node', task.NodeID);
  return node !== undefined && !isDown(node) && !isFinal(task.Status?.State ?? '');
}

/** Whether the node goes on with the replaced task but for the update. */
function keeps(view: View, node: Node | undefined, replaced: Task, successor: Task): boolean {
  if (node?.Status?.State !== 'ready' || node.Spec?.Availability === 'drain' || replaced.PreemptedBy !== '')
    return false;
  return (
    satisfiesConstraints(node, replaced.Spec) &&
    satisfiesConstraints(node, successor.Spec) &&
    exceededCapacity(view, node) === undefined
  );
}

function graceOf(task: Task): number {
  const grace = task.Spec?.ContainerSpec?.StopGracePeriod;
  return grace === undefined ? stopGrace_ms : grace / 1e6;
}

function parallelismOf({ Spec, UpdateStatus }: Service): number {
  const isRollingBack = UpdateStatus?.State === 'rollback_started' || UpdateStatus?.State === 'rollback_paused';
  const config = (isRollingBack ? Spec?.RollbackConfig : Spec?.UpdateConfig) ?? null;
  if (config === null) return 1;
  return config.Parallelism === 0 ? Number.POSITIVE_INFINITY : config.Parallelism;
}

/** Restored managers have found newer data of its replica on another node. */
function hasOutdatedData(view: View, { NodeID, ServiceName, Slot }: Task): boolean {
  return [...view.volumesOfNode(NodeID)].some(
    ({ Owner, IsGivenUp, IsUnconfirmed }) =>
      IsGivenUp && IsUnconfirmed && Owner?.ServiceName === ServiceName && Owner.Slot === Slot,
  );
}
