import type { Random } from '../../model/random.js';
import { slotKey } from '../../model/task/task-names.js';
import type {
  Node,
  OperationInit,
  Preview,
  PreviewNode,
  PreviewTask,
  Service,
  ServicePreview,
  Task,
} from '../../model/types.js';
import { isDesiredUp } from '../../scheduler/nodes.js';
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
    Nodes: nodesOf(tasks),
    Steps: simulation.steps,
    LumpedFrom: simulation.batchedFromStep,
    Unfinished: simulation.truncated,
    Warnings: warningsOf(simulation, [...simulation.plannedServices]),
  };
}

/** What has happened in a settled simulation, which began as `before`. A service that took the name of a removed one has the tasks of both. */
export function previewsByService(before: View, simulation: ClusterSimulation): ServicePreview[] {
  const idsByName = new Map<string, string[]>();
  for (const id of simulation.plannedServices) {
    const name = (simulation.store.get('Service', id) ?? before.get('Service', id))?.Spec?.Name;
    if (name !== undefined) idsByName.set(name, [...(idsByName.get(name) ?? []), id]);
  }
  const { batchedFromStep, truncated } = simulation;
  return [...idsByName].map(([Name, ids]) => {
    const tasks = ids.flatMap((id) => rowsOfService(before, id, simulation));
    const steps = [...new Set(tasks.map(({ Step }) => Step))].filter((step) => step > 0).sort((a, b) => a - b);
    const numbers = new Map(steps.map((step, at) => [step, at + 1]));
    const Preview = {
      Changes: [],
      Tasks: tasks.map((task) => ({ ...task, Step: numbers.get(task.Step) ?? 0 })),
      Nodes: nodesOf(tasks),
      Steps: steps.length,
      LumpedFrom: batchedFromStep && steps.findIndex((step) => step >= batchedFromStep) + 1,
      Unfinished: truncated,
      Warnings: warningsOf(simulation, ids),
    };
    return { Name, Preview };
  });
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

function rowsOfService(before: View, id: string, simulation: ClusterSimulation): PreviewTask[] {
  const service = simulation.store.get('Service', id) ?? before.get('Service', id);
  if (service === undefined) return [];
  return rowsOf(service, [...before.tasksOfService(id)].filter(isDesiredUp), finalTasks(simulation, id), simulation);
}

/** The tasks of a service at the end, with those of a job that have completed. */
function finalTasks(simulation: ClusterSimulation, serviceID: string): Task[] {
  const found = [...simulation.store.tasksOfService(serviceID)].filter(isDesiredUp);
  for (const task of simulation.createdTasks.values()) {
    if (task.ServiceID === serviceID && task.Status?.State === 'complete' && !found.some(({ ID }) => ID === task.ID)) {
      found.push(task);
    }
  }
  return found;
}

function rowsOf(
  service: Service,
  before: readonly Task[],
  after: readonly Task[],
  simulation: ClusterSimulation,
): PreviewTask[] {
  const slots = new Map<string, { number: number; removed: Task[]; added: Task[]; kept: Task[] }>();
  const slotOf = (task: Task) => {
    const key = slotKey(task);
    const slot = slots.get(key) ?? { number: task.Slot, removed: [], added: [], kept: [] };
    slots.set(key, slot);
    return slot;
  };
  const tasksAfter = new Map(after.map((task) => [task.ID, task]));
  const known = new Set(before.map((task) => task.ID));
  for (const task of before) {
    const later = tasksAfter.get(task.ID);
    if (later === undefined) slotOf(task).removed.push(task);
    else if (later.NodeID === task.NodeID) slotOf(task).kept.push(later);
    else slotOf(task).added.push(later); // it waited for a node
  }
  for (const task of after) if (!known.has(task.ID)) slotOf(task).added.push(task);
  const rows: PreviewTask[] = [];
  for (const [key, slot] of [...slots].sort(([a, { number: x }], [b, { number: y }]) => x - y || (a < b ? -1 : 1))) {
    const row = (from: Task | undefined, to: Task | undefined) =>
      rowOf(service, `${service.Spec?.Name ?? ''}.${key}`, from, to, simulation);
    for (const task of slot.kept) rows.push(row(task, task));
    while (slot.removed.length > 0 || slot.added.length > 0) rows.push(row(slot.removed.shift(), slot.added.shift()));
  }
  return rows;
}

function rowOf(
  service: Service,
  name: string,
  from: Task | undefined,
  to: Task | undefined,
  { store, startedAt, stoppedAt, stoppedFirst }: ClusterSimulation,
): PreviewTask {
  const nodeName = (id: string) => nameOf(store.get('Node', id));
  const isPending = to !== undefined && to.NodeID === '';
  const started = to === undefined ? 0 : (startedAt.get(to.ID) ?? 0);
  const stopped = from === undefined ? 0 : (stoppedAt.get(from.ID) ?? 0);
  const replaces = from !== undefined && from !== to && from.NodeID !== '';
  const startsFirst = stopped > started && !stoppedFirst.has(from?.ID ?? '');
  const isStopFirstInstead = replaces && orderOf(service) === 'start-first' && (to?.StopFirstReason ?? '') !== '';
  const stopFirstReason = isStopFirstInstead ? `stop-first: ${to?.StopFirstReason}` : '';
  const preemptor = from && from !== to && store.get('Task', from.ID)?.PreemptedBy;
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
    Reason: isPending ? (to.Status?.Err ?? '') : preemptor ? `makes room for ${preemptor}` : stopFirstReason,
  };
}

/** Of the update or the rollback that the service has been through. */
function orderOf({ Spec, UpdateStatus }: Service): string | undefined {
  return (UpdateStatus?.State.startsWith('rollback') ? Spec?.RollbackConfig : Spec?.UpdateConfig)?.Order;
}

function nameOf(node: Node | undefined): string {
  return node?.Spec?.Name || (node?.Description?.Hostname ?? '');
}

function nodesOf(tasks: readonly PreviewTask[]): PreviewNode[] {
  const nodes = new Map<string, PreviewNode>();
  const count = (id: string | undefined, name: string | undefined, what: 'Kept' | 'Stopped' | 'Started') => {
    if (!id) return;
    const node = nodes.get(id) ?? { NodeID: id, Node: name ?? '', Kept: 0, Stopped: 0, Started: 0 };
    node[what]++;
    nodes.set(id, node);
  };
  for (const { Action, FromNodeID, FromNode, ToNodeID, ToNode } of tasks) {
    if (Action === 'keep') count(ToNodeID, ToNode, 'Kept');
    else {
      count(FromNodeID, FromNode, 'Stopped');
      count(ToNodeID, ToNode, 'Started');
    }
  }
  return [...nodes.values()].sort((a, b) =>
    a.Node < b.Node ? -1 : a.Node > b.Node ? 1 : a.NodeID < b.NodeID ? -1 : 1,
  );
}
