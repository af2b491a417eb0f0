import { isOlder } from '../../../manager/reconcile/slots/task-state.js';
import { usesResources } from '../../../manager/usage/node-reading.js';
import { nodeNameByID } from '../../../model/node/node-names.js';
import { lacksRestartTotal, restartTotalOf } from '../../../model/task/restart-total.js';
import { isDesiredUp } from '../../../model/task/task-states.js';
import type { Task } from '../../../model/types.js';
import { type Figure, roundFigure, toFigure } from '../figure.js';
import { nodeCapacityOf, type RoundSummary } from '../round-summary.js';
import type { TopFigure, TopRow } from './response.js';

export function topServiceRows(summary: RoundSummary): TopRow[] {
  return [...summary.services].map(([ID, { name: Name }]) => {
    const tasks = [...summary.view.tasksOfService(ID)];
    const figures = { ...summary.ofService(ID), Restarts: restartsOf(currentTasks(tasks)) };
    return toRow({ ID, Name, Tasks: countRunning(tasks) }, figures);
  });
}

export function topNodeRows(summary: RoundSummary): TopRow[] {
  const { view, round, services } = summary;
  const ofServices = [...services.keys()].map((id) => [...view.tasksOfService(id)]);
  const tasks = Map.groupBy(ofServices.flat(), ({ NodeID }) => NodeID);
  const current = Map.groupBy(ofServices.flatMap(currentTasks), ({ NodeID }) => NodeID);
  return [...view.list('Node')].map((node) => {
    const { ID, Status } = node;
    const about = { ID, Name: nodeNameByID(view, ID), State: Status?.State ?? '', Tasks: countRunning(tasks.get(ID)) };
    const figures = { ...summary.ofNode(ID), Restarts: restartsOf(current.get(ID)) };
    return toRow({ ...about, Capacity: nodeCapacityOf(node, round) }, figures);
  });
}

/** The current task of each replica, and others that still run. */
export function topTaskRows({ view, round, services }: RoundSummary): TopRow[] {
  return [...services].flatMap(([serviceID, { name }]) => {
    const tasks = [...view.tasksOfService(serviceID)];
    return [...new Set([...currentTasks(tasks), ...tasks.filter(usesResources)])].map((task) => {
      const { ID, NodeID, Spec, Status } = task;
      const { cpus, memory_bytes } = round.nodes.get(NodeID)?.tasks.get(ID) ?? {};
      const { NanoCPUs = 0, MemoryBytes = 0 } = Spec?.Resources?.Limits ?? {};
      const Capacity = { CPUs: NanoCPUs / 1e9 || null, MemoryBytes: MemoryBytes || null };
      const usage = usesResources(task) && { CPUs: toFigure(cpus), MemoryBytes: toFigure(memory_bytes) };
      const Node = NodeID && nodeNameByID(view, NodeID);
      const about = { ID, Name: `${name}.${replicaOf(task)}`, Node, State: Status?.State ?? '', Capacity };
      return toRow(about, { ...usage, Restarts: restartsOf([task]) });
    });
  });
}

/** Its slot; in a global service, its node. */
const replicaOf = ({ TargetNodeID, Slot, JobIteration, NodeID }: Task) =>
  TargetNodeID || (Slot > 0 || JobIteration ? Slot : NodeID);

/** For each replica of a service the newest task that is to run, or else the newest. */
function currentTasks(tasks: readonly Task[]): Task[] {
  const kept = tasks.filter(({ DesiredState }) => DesiredState !== 'remove');
  return [...Map.groupBy(kept, replicaOf).values()].map((ofReplica) => {
    const wanted = ofReplica.filter(isDesiredUp);
    return (wanted.length > 0 ? wanted : ofReplica).reduce((a, b) => (isOlder(a, b) ? b : a));
  });
}

function restartsOf(tasks: readonly Task[] = []): Figure {
  const total = tasks.reduce((sum, task) => sum + restartTotalOf(task), 0);
  return toFigure(total, tasks.some(lacksRestartTotal));
}

function countRunning(tasks: readonly Task[] = []): number {
  return tasks.filter((task) => task.Status?.State === 'running' && isDesiredUp(task)).length;
}

function toRow(about: Omit<TopRow, 'Partial'>, figures: Partial<Record<TopFigure, Figure>>): TopRow {
  const row: TopRow = { ...about, Partial: [] };
  for (const [name, { value, isPartial }] of Object.entries(figures) as [TopFigure, Figure][]) {
    row[name] = value && roundFigure(value);
    if (isPartial) row.Partial.push(name);
  }
  return row;
}
