import assert from 'node:assert/strict';
import { slotKey as slotOf } from '../../../../src/model/task/task-names.js';
import { isFinal, isLaterState } from '../../../../src/model/task/task-states.js';
import type { Node, Service, Task, TaskSpec } from '../../../../src/model/types.js';
import type { Commit, View } from '../../../../src/store/view.js';
import { simulatedInfo } from '../../../helpers/worker/simulated-engine.js';
import { awaitsWithoutReason } from './dependencies.js';
import { isSkippedByRollback, spentAttempts } from './release-jobs.js';
import { nodesWaitedFor } from './volumes.js';

// What must hold of where tasks are and of jobs, said anew and simply: nothing of src/scheduler or src/manager/reconcile is used.

/** Whether the node satisfies the constraints that users ask for here. */
export function satisfiesConstraints(node: Node, spec: TaskSpec | null): boolean {
  return (spec?.Placement?.Constraints ?? []).every((constraint) => {
    const tier = node.Spec?.Labels.tier ?? '';
    return constraint === 'node.labels.tier==a' ? tier === 'a' : tier !== 'b';
  });
}

/** A task that runs where its constraints do not allow it, as the labels of nodes are now. */
export function findMisplacedTask(view: View, tasks: readonly Task[]): Task | undefined {
  return tasks.find((task) => {
    const node = view.get('Node', task.NodeID);
    return node !== undefined && !satisfiesConstraints(node, task.Spec);
  });
}

function isOpen(node: Node): boolean {
  return node.Status?.State === 'ready' && node.Spec?.Availability === 'active';
}

/** Nodes that a service may have tasks on, as they are now. */
export function eligibleNodes(view: View, service: Service): Node[] {
  return [...view.list('Node')].filter(
    (node) => isOpen(node) && satisfiesConstraints(node, service.Spec?.TaskTemplate ?? null),
  );
}

/** How many tasks of its service a node may have. */
function mostOnNode({ Spec }: Task): number {
  return Spec?.Placement?.MaxReplicas || Number.POSITIVE_INFINITY;
}

/** Other tasks of the service on the node, those that leave it included. */
function besides(view: View, node: Node, task: Task): Task[] {
  return [...view.tasksOfNode(node.ID)].filter(
    (other) => other.ID !== task.ID && other.ServiceID === task.ServiceID && !isFinal(other.Status?.State ?? ''),
  );
}

function reserved(task: Task): number {
  return task.Spec?.Resources?.Reservations?.NanoCPUs ?? 0;
}

/** Whether the task has to make room for those of the service. */
export function yieldsTo(view: View, task: Task, service: Service | undefined): boolean {
  const priority = (of: Service | undefined) => Number(of?.Spec?.Labels['shoal.priority'] ?? 0);
  return task.TargetNodeID === '' && priority(view.get('Service', task.ServiceID)) < priority(service);
}

export function reservedBy(tasks: readonly Task[]): number {
  return tasks.reduce((sum, task) => sum + reserved(task), 0);
}

/** Why the task could have a node and has none; undefined when it is right to wait. */
export function pendingWithoutReason(view: View, task: Task): string | undefined {
  const reason = task.Status?.Err ?? '';
  const homes = nodesWaitedFor(view, task);
  if (homes === undefined && reason.startsWith('waits for ')) return awaitsWithoutReason(view, task);
  const isSaid =
    task.TargetNodeID === '' && homes === undefined ? reason.startsWith('no suitable node') : reason !== '';
  if (!isSaid) return `${task.Name} waits without a reason: ${JSON.stringify(reason)}`;
  // The one that serves until then makes room for it.
  const isBefore = (other: Task) => other.ServiceID === task.ServiceID && slotOf(other) === slotOf(task);
  for (const node of view.list('Node')) {
    if (task.TargetNodeID !== '' && task.TargetNodeID !== node.ID) continue;
    if (homes !== undefined && !homes.includes(node)) continue;
    const held = [...view.tasksOfNode(node.ID)].filter(
      (other) =>
        !isFinal(other.Status?.State ?? '') &&
        !isBefore(other) &&
        !yieldsTo(view, other, view.get('Service', task.ServiceID)),
    );
    const left = (node.Description?.Resources?.NanoCPUs ?? 0) - reservedBy(held);
    const others = besides(view, node, task).filter((other) => !isBefore(other));
    const isRoom = reserved(task) <= left && others.length < mostOnNode(task);
    if (isOpen(node) && satisfiesConstraints(node, task.Spec) && isRoom)
      return `${task.Name} waits, ${node.ID} has room`;
  }
  return undefined;
}

/** Checks a commit against the state right after it. */
export function checkPlacement(view: View, { index, changes, origin }: Commit): void {
  if (origin === 'snapshot') return; // of what happened in between only the end is seen
  const services = new Set<string>();
  for (const { kind, before, after } of changes) {
    if (kind !== 'Task' || after === undefined) continue;
    const [was, is] = [before as Task | undefined, after as Task];
    services.add(is.ServiceID);
    if (is.NodeID !== '' && (was?.NodeID ?? '') === '') checkPlaced(view, index, is);
    if (is.Status?.State === 'running' && was?.Status?.State !== 'running') checkRoom(view, index, is.NodeID);
  }
  for (const id of services) {
    const service = view.get('Service', id);
    if (service !== undefined) checkJob(view, index, service);
  }
}

function checkPlaced(view: View, index: number, task: Task): void {
  const node = view.get('Node', task.NodeID);
  assert.ok(node !== undefined, `entry ${index}: ${task.Name} is placed on ${task.NodeID}, which is no node`);
  const staysWithItsData = [...view.list('VolumeChange')].some(
    ({ DefersDrain, FromNodeID, Uses }) =>
      DefersDrain && FromNodeID === node.ID && Uses.some((use) => `${use.ServiceName}.${use.Slot}` === task.Name),
  );
  assert.ok(
    node.Spec?.Availability === 'active' || staysWithItsData,
    `entry ${index}: ${task.Name} is placed on a node that takes none`,
  );
  // The one whose place it takes stops before it starts. Those of a spec that allows more may have come after it, in the same plan.
  const cameAfter = (other: Task) => other.Version?.Index === index && mostOnNode(other) > mostOnNode(task);
  const others = besides(view, node, task).filter(
    (other) => !isLaterState(other.DesiredState, 'running') && !cameAfter(other) && slotOf(other) !== slotOf(task),
  );
  const slots = new Set(others.map(slotOf)); // of a slot the successor starts once the other has stopped
  assert.ok(slots.size < mostOnNode(task), `entry ${index}: ${task.Name} is one too many on ${node.ID}`);
  assert.ok(
    satisfiesConstraints(node, task.Spec),
    `entry ${index}: ${task.Name} is placed against its constraints on ${node.ID}`,
  );
}

/** What runs on a node never takes more than there is, or was before it came back with less. */
function checkRoom(view: View, index: number, nodeID: string): void {
  const taken = reservedOn(view, nodeID);
  const there = simulatedInfo.cpus * 1e9;
  assert.ok(taken <= there, `entry ${index}: tasks on ${nodeID} take ${taken} of ${there}`);
}

/** By what runs on the node, in billionths of a CPU. */
export function reservedOn(view: View, nodeID: string): number {
  return reservedBy([...view.tasksOfNode(nodeID)].filter(({ Status }) => Status?.State === 'running'));
}

/** By what runs on the task's node, or is to start there. A successor takes the room of this task, or of the one that it waits for. */
export function claimedAround(view: View, task: Task): number {
  const tasks = [...view.tasksOfNode(task.NodeID)].filter(({ Status }) => !isFinal(Status?.State ?? ''));
  const running = tasks.filter(({ Status }) => Status?.State === 'running');
  const sharesRoom = (other: Task) =>
    other.Name === task.Name || (other.DesiredState === 'ready' && running.some(({ Name }) => Name === other.Name));
  const starting = tasks.filter(
    (other) => !running.includes(other) && !isLaterState(other.DesiredState, 'complete') && !sharesRoom(other),
  );
  return reservedBy([...running, ...starting]);
}

/** Why the node is too small for the reservations `taken`; undefined when it is not, or is to keep all that it has. */
export function exceededCapacity(
  view: View,
  { ID, Spec, Description }: Node,
  taken = reservedOn(view, ID),
): string | undefined {
  const there = Description?.Resources?.NanoCPUs ?? 0;
  return taken <= there || Spec?.Availability === 'pause' ? undefined : `tasks on ${ID} take ${taken} of ${there}`;
}

/** A job never runs more at once, and never completes more often, than was asked. */
function checkJob(view: View, index: number, service: Service): void {
  const job = service.Spec?.Mode?.ReplicatedJob;
  if (!job || isSkippedByRollback(service)) return; // its tasks then belong to another spec
  const tasks = runOf(view, service);
  const underWay = tasks.filter(
    ({ DesiredState, Status }) => DesiredState === 'complete' && !isFinal(Status?.State ?? ''),
  );
  assert.ok(
    underWay.length <= (job.MaxConcurrent ?? 1),
    `entry ${index}: ${underWay.length} runs at once of ${job.MaxConcurrent}`,
  );
  const completed = tasks.filter(hasCompleted);
  assert.ok(
    completed.length <= (job.TotalCompletions ?? 1),
    `entry ${index}: ${completed.length} completions of ${job.TotalCompletions}`,
  );
  const slots = new Set(completed.map(({ Slot }) => Slot));
  assert.equal(slots.size, completed.length, `entry ${index}: a slot of ${service.Spec?.Name} completed twice`);
}

/** A run that was given up with its node, and turns out to have completed there, does not count: another was made for it. */
function hasCompleted({ DesiredState, Status }: Task): boolean {
  return DesiredState === 'complete' && Status?.State === 'complete';
}

function runOf(view: View, service: Service): Task[] {
  const iteration = service.JobStatus?.JobIteration?.Index ?? 0;
  return [...view.tasksOfService(service.ID)].filter((task) => (task.JobIteration?.Index ?? 0) === iteration);
}

/** What a job has still to do; undefined when it is done, or waits for nodes as it must. */
export function unfinishedJobWork(view: View, service: Service): string | undefined {
  const tasks = runOf(view, service);
  const completed = tasks.filter(hasCompleted);
  const waiting = tasks.filter(({ NodeID, DesiredState }) => NodeID === '' && DesiredState === 'complete');
  const underWay = tasks.filter(({ NodeID, Status }) => NodeID !== '' && !isFinal(Status?.State ?? ''));
  if (underWay.length > 0) return `${underWay.length} runs are under way`;
  for (const task of waiting) {
    const reason = pendingWithoutReason(view, task);
    if (reason !== undefined) return reason;
  }
  if (isSkippedByRollback(service)) return waiting.length > 0 ? 'a rollback has left it waiting to run' : undefined;
  const spent = spentAttempts(service, tasks);
  const job = service.Spec?.Mode?.ReplicatedJob;
  if (job) {
    const asked = job.TotalCompletions ?? 1;
    return completed.length + spent.length === asked || waiting.length > 0
      ? undefined
      : `${completed.length} of ${asked} completed`;
  }
  // One that completed though its node was ruled out meanwhile has run there all the same.
  const ended = tasks.filter(({ Status }) => Status?.State === 'complete');
  const done = new Set([...ended, ...spent, ...waiting].map((task) => task.NodeID || task.TargetNodeID));
  const missing = eligibleNodes(view, service).find(({ ID }) => !done.has(ID));
  return missing && `it did not complete on ${missing.ID}`;
}
