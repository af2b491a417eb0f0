import type { Random } from '../../model/random.js';
import { slotKey } from '../../model/task/task-names.js';
import { isDesiredUp } from '../../model/task/task-states.js';
import { compareCodeUnits } from '../../model/text.js';
import type { Node, OperationInit, Preview, PreviewNode, PreviewTask, Service, Task } from '../../model/types.js';
import { Store } from '../../store/store.js';
import type { View } from '../../store/view.js';
import { isUpdating } from '../reconcile/policy.js';
import { ClusterSimulation } from './cluster-simulation.js';

/**
 * What would follow from a change if it were made now: every task of the services concerned, and every node. Changes nothing. `now`:
 * milliseconds since 1970. Throws ShoalError as proposing `operations` would.
 */
export async function previewChange(
  view: View,
  operations: readonly OperationInit[],
  now: number,
  random: Random,
): Promise<Omit<Preview, 'Changes'>> {
  const subjects = new Set(
    operations.map(({ Service: service, Kind, ID }) => service?.ID ?? (Kind === 'Service' ? ID : '')),
  );
  const before = Store.copyOf(view);
  const simulation = new ClusterSimulation(before, now, random);
  simulation.change(operations);
  await simulation.settle();
  const tasks = [...simulation.plannedServices].flatMap((id) => {
    const rows = rowsOfService(before, id, simulation);
    return subjects.has(id) || rows.some(({ Step }) => Step !== 0) ? rows : [];
  });
  return {
    Tasks: tasks,
    Nodes: previewNodesOf(tasks),
    Steps: simulation.steps,
    LumpedFrom: simulation.batchedFromStep,
    Unfinished: simulation.truncated,
    Warnings: warningsOf(simulation, [...simulation.plannedServices]),
  };
}

/** Takes from a task what the caller must not learn. */
type Show = (task: Task) => Task;

/** What has happened in a settled simulation, which began as `before`. A service that took the name of a removed one has the tasks of both. */
export function previewsByService(before: View, simulation: ClusterSimulation, show: Show): Map<string, Preview> {
  const idsByName = new Map<string, string[]>();
  for (const id of simulation.plannedServices) {
    const name = (simulation.store.get('Service', id) ?? before.get('Service', id))?.Spec?.Name;
    if (name !== undefined) idsByName.getOrInsert(name, []).push(id);
  }
  const { batchedFromStep, truncated } = simulation;
  const previews = [...idsByName].map(([name, ids]): [string, Preview] => {
    const tasks = ids.flatMap((id) => rowsOfService(before, id, simulation, show));
    const steps = [...new Set(tasks.map(({ Step }) => Step))].filter((step) => step > 0).sort((a, b) => a - b);
    const numbers = new Map(steps.map((step, at) => [step, at + 1]));
    const preview = {
      Changes: [],
      Tasks: tasks.map((task) => ({ ...task, Step: numbers.get(task.Step) ?? 0 })),
      Nodes: previewNodesOf(tasks),
      Steps: steps.length,
      LumpedFrom: batchedFromStep && steps.findIndex((step) => step >= batchedFromStep) + 1,
      Unfinished: truncated,
      Warnings: warningsOf(simulation, ids),
    };
    return [name, preview];
  });
  return new Map(previews);
}

/** Warnings about updates that cannot complete. */
function warningsOf({ store, truncated }: ClusterSimulation, serviceIDs: readonly string[]): string[] {
  if (truncated) return [];
  const stuck = serviceIDs
    .map((id) => store.get('Service', id))
    .filter((service) => isUpdating(service?.UpdateStatus ?? null));
  return stuck.map((service) =>
    service?.CanaryStatus?.State === 'passed'
      ? `the update of ${service.Spec?.Name} would wait until you promote its canaries`
      : `the update of ${service?.Spec?.Name} would not complete until pending tasks can be placed`,
  );
}

/** A row for each task that stays, and for each time that one starts or stops: a slot may get several, as when it shares the network of another. */
function rowsOfService(
  before: View,
  id: string,
  simulation: ClusterSimulation,
  show: Show = (task) => task,
): PreviewTask[] {
  const { store, changedTasks } = simulation;
  const service = store.get('Service', id) ?? before.get('Service', id);
  if (service === undefined) return [];
  const created = [...changedTasks.values()].filter(
    (task) => task.ServiceID === id && before.get('Task', task.ID) === undefined,
  );
  const slots = Map.groupBy([...[...before.tasksOfService(id)].filter(isDesiredUp), ...created], slotKey);
  const sorted = [...slots].sort(([a, [x]], [b, [y]]) => x!.Slot - y!.Slot || (a < b ? -1 : 1));
  return sorted.flatMap(([key, tasks]) =>
    successions(before, tasks, simulation).map(([from, to]) =>
      rowOf(service, `${service.Spec?.Name ?? ''}.${key}`, from, to, simulation, show),
    ),
  );
}

/** Which of a slot's tasks, the oldest first, follows which. One that stays follows itself. */
function successions(
  before: View,
  tasks: readonly Task[],
  { changedTasks, stoppedAt }: ClusterSimulation,
): [from: Task | undefined, to: Task | undefined][] {
  const found: [Task | undefined, Task | undefined][] = [];
  const stopped: Task[] = [];
  for (const task of tasks) {
    const [earlier, later] = [before.get('Task', task.ID), changedTasks.get(task.ID) ?? task];
    const isStopped = stoppedAt.has(task.ID);
    const hasRun = Boolean(later.Status?.RunningAt);
    const wasWaiting = earlier === undefined || isWaiting(earlier);
    if (wasWaiting && (hasRun || !isStopped)) found.push([stopped.shift(), later]);
    else if (!isStopped) found.push([later, later]);
    if (isStopped && (hasRun || earlier !== undefined))
      stopped.push(wasWaiting && !hasRun ? { ...later, NodeID: '' } : later);
  }
  return [...found, ...stopped.map((task): [Task, undefined] => [task, undefined])];
}

/** For a node, or on one for its turn. */
const isWaiting = ({ NodeID, DesiredState }: Task) => NodeID === '' || DesiredState === 'ready';

function rowOf(
  service: Service,
  name: string,
  from: Task | undefined,
  to: Task | undefined,
  { store, startedAt, stoppedAt, stoppedFirst }: ClusterSimulation,
  show: Show,
): PreviewTask {
  const nodeName = (id: string) => nameOf(store.get('Node', id));
  const isPending = to !== undefined && isWaiting(to);
  const started = to === undefined ? 0 : (startedAt.get(to.ID) ?? 0);
  const stopped = from === undefined ? 0 : (stoppedAt.get(from.ID) ?? 0);
  const replaces = from !== undefined && from !== to && from.NodeID !== '';
  const startsFirst = stopped > started && !stoppedFirst.has(from?.ID ?? '');
  const isStopFirstInstead = replaces && orderOf(service) === 'start-first' && (to?.StopFirstReason ?? '') !== '';
  const stopFirstReason = isStopFirstInstead ? `stop-first: ${to?.StopFirstReason}` : '';
  const predecessor = from && from !== to ? store.get('Task', from.ID) : undefined;
  const preemptor = predecessor && show(predecessor).PreemptedBy;
  const action = isPending ? 'wait' : from === to ? 'keep' : to === undefined ? 'stop' : replaces ? 'replace' : 'start';
  return {
    Service: service.Spec?.Name ?? '',
    ServiceID: service.ID,
    Name: name,
    Action: action,
    FromNodeID: from?.NodeID ?? '',
    FromNode: nodeName(from?.NodeID ?? ''),
    ToNodeID: to?.NodeID ?? '',
    ToNode: nodeName(to?.NodeID ?? ''),
    Order: action !== 'replace' ? '' : startsFirst ? 'start-first' : 'stop-first',
    Step: action === 'keep' ? 0 : to === undefined ? stopped : started,
    Reason: isPending ? (show(to).Status?.Err ?? '') : preemptor ? `makes room for ${preemptor}` : stopFirstReason,
    Reasons: isPending ? (to.Status?.Reasons ?? []) : [],
  };
}

/** Of the update or the rollback that the service has been through. */
function orderOf({ Spec, UpdateStatus }: Service): string | undefined {
  return (UpdateStatus?.State.startsWith('rollback') ? Spec?.RollbackConfig : Spec?.UpdateConfig)?.Order;
}

function nameOf(node: Node | undefined): string {
  return node?.Spec?.Name || (node?.Description?.Hostname ?? '');
}

export function previewNodesOf(tasks: readonly PreviewTask[]): PreviewNode[] {
  const nodes = new Map<string, PreviewNode>();
  const count = (id: string | undefined, name: string | undefined, what: 'Kept' | 'Stopped' | 'Started') => {
    if (!id) return;
    nodes.getOrInsert(id, { NodeID: id, Node: name ?? '', Kept: 0, Stopped: 0, Started: 0 })[what]++;
  };
  for (const { Action, FromNodeID, FromNode, ToNodeID, ToNode } of tasks) {
    if (Action === 'keep') count(ToNodeID, ToNode, 'Kept');
    else {
      count(FromNodeID, FromNode, 'Stopped');
      count(ToNodeID, ToNode, 'Started');
    }
  }
  return [...nodes.values()].sort((a, b) => compareCodeUnits(a.Node, b.Node) || compareCodeUnits(a.NodeID, b.NodeID));
}
