import { isDeepStrictEqual } from 'node:util';
import { isLaterState } from '../../../../src/model/task/task-states.js';
import type { Node, Route, Service, Task } from '../../../../src/model/types.js';
import { HoldLimits } from '../../../../src/network/routes/hold-limits.js';
import { objectKinds } from '../../../../src/store/kinds.js';
import type { View } from '../../../../src/store/view.js';
import { publishedRoutes } from '../../../helpers/network/published-routes.js';
import type { Cluster } from '../cluster.js';
import { taskOf } from '../hosts/engine.js';
import { isJob } from '../workload/service-features.js';
import {
  eligibleNodes,
  exceededCapacity,
  findMisplacedTask,
  pendingWithoutReason,
  unfinishedJobWork,
} from './placement.js';
import { slotOf } from './rolling-updates.js';

/** What of the cluster is not yet as it is declared; undefined once everything is. */
export function unmetDeclaration(cluster: Cluster): string | undefined {
  const view = cluster.leader?.view;
  if (view === undefined) return 'nobody leads';
  return (
    servicesLack(view) ?? enginesDiffer(cluster, view) ?? planesDiffer(cluster, view) ?? managersDiffer(cluster, view)
  );
}

function managersDiffer(cluster: Cluster, view: View): string | undefined {
  for (const { name, core, view: other } of cluster.managers) {
    if (core === undefined || other === undefined) return `${name} does not run`;
    if (other.index !== view.index) return `${name} is at ${other.index}, the leader at ${view.index}`;
    for (const kind of objectKinds) {
      if (!isDeepStrictEqual([...other.list(kind)], [...view.list(kind)])) return `${name} has another ${kind} table`;
    }
  }
  return undefined;
}

function servicesLack(view: View): string | undefined {
  const nodes = [...view.list('Node')];
  const missing = nodes.find(({ Status }) => Status?.State !== 'ready');
  if (missing !== undefined) return `node ${missing.ID} is ${missing.Status?.State}: ${missing.Status?.Message}`;
  const services = new Set<string>();
  for (const service of view.list('Service')) {
    services.add(service.ID);
    const lack = serviceLacks(view, service);
    if (lack !== undefined) return `${service.Spec?.Name}: ${lack}`;
  }
  const awaited = [...view.list('Task')].map((task) => (task.NodeID === '' ? task.ReplacesTaskID : '')); // what starts first waits for room
  const waits = (node: Node) => [...view.tasksOfNode(node.ID)].some(({ ID }) => awaited.includes(ID));
  const tooSmall = nodes.find((node) => exceededCapacity(view, node) !== undefined && !waits(node));
  if (tooSmall !== undefined) return exceededCapacity(view, tooSmall);
  const orphan = [...view.list('Task')].find(({ ServiceID }) => !services.has(ServiceID));
  return orphan && `task ${orphan.Name} belongs to no service`;
}

/** What of the service is not yet as it is declared. */
export function serviceLacks(view: View, service: Service): string | undefined {
  if (isJob(service.Spec)) return unfinishedJobWork(view, service);
  const isGlobal = service.Spec?.Mode?.Global != null;
  const count = isGlobal ? eligibleNodes(view, service).length : (service.Spec?.Mode?.Replicated?.Replicas ?? 1);
  const tasks = [...view.tasksOfService(service.ID)];
  const wanted = tasks.filter(({ DesiredState }) => !isLaterState(DesiredState, 'running'));
  const running = wanted.filter((task) => task.DesiredState === 'running' && task.Status?.State === 'running');
  const states = () => wanted.map((task) => `${task.Slot} ${task.DesiredState}/${task.Status?.State}`).join(', ');
  const astray = findMisplacedTask(view, running);
  if (astray !== undefined) return `${astray.Name} runs against its constraints on ${astray.NodeID}`;
  const waiting = wanted.filter(({ NodeID }) => NodeID === '');
  for (const task of waiting) {
    const reason = pendingWithoutReason(view, task);
    if (reason !== undefined) return reason;
  }
  const update = service.UpdateStatus?.State ?? 'completed';
  const isPaused = update === 'paused' || update === 'rollback_paused';
  const isUpdating = update === 'updating' || update === 'rollback_started';
  const Placement = service.Spec?.TaskTemplate?.Placement;
  const behind = waiting.find((task) => !isDeepStrictEqual(task.Spec?.Placement, Placement));
  if (behind !== undefined && !isPaused && !isUpdating) return `${behind.Name} waits by a former placement`;
  const slots = new Set(wanted.map(slotOf)).size;
  if (!isGlobal && slots !== count) return `${count} are to be: ${states()}`;
  if (waiting.length > 0) return undefined; // an update and a successor that starts first wait with it
  if (wanted.length !== count || running.length !== count) return `${count} are to run: ${states()}`;
  const leaving = tasks.find((task) => isLaterState(task.DesiredState, 'running') && !isEnded(task));
  if (leaving !== undefined) return `${leaving.Name} is ${leaving.Status?.State}, and shall be ${leaving.DesiredState}`;
  const drained = running.find(({ NodeID }) => view.get('Node', NodeID)?.Spec?.Availability === 'drain');
  if (drained !== undefined) return `${drained.Name} runs on a drained node`;
  if (isUpdating) return update;
  const stale = running.find((task) => !isDeepStrictEqual(envOf(task), service.Spec?.TaskTemplate?.ContainerSpec?.Env));
  return stale && !isPaused ? `${stale.Name} has an old specification` : undefined;
}

function isEnded(task: Task): boolean {
  return isLaterState(task.Status?.State ?? '', 'running');
}

function envOf(task: Task): readonly string[] | undefined {
  return task.Spec?.ContainerSpec?.Env;
}

/** What runs is what shall run; what is there besides is the history of tasks that are still known. */
function enginesDiffer(cluster: Cluster, view: View): string | undefined {
  for (const { name, nodeID, engine } of cluster.hosts) {
    const wanted = new Set([...view.tasksOfNode(nodeID)].filter((task) => !isEnded(task)).map(({ ID }) => ID));
    for (const container of engine.containers.values()) {
      const task = view.get('Task', taskOf(container));
      if (task?.NodeID !== nodeID) return `${name} has ${container.name}, which is no task of it any more`;
      const runs = container.phase === 'running';
      if (runs !== wanted.has(task.ID)) return `${name}: ${container.name} is ${container.phase}`;
      wanted.delete(task.ID);
    }
    for (const id of wanted) return `${name} has no container of ${view.get('Task', id)?.Name} ${id}`;
  }
  return undefined;
}

function planesDiffer(cluster: Cluster, view: View): string | undefined {
  const holds = new HoldLimits(view);
  const routes = publishedRoutes(view).map((route) => ({ ...route, ...holds.of(route.ServiceID) }));
  const asSent = ({ HoldsClients: _, ...route }: Route) => route;
  const other = cluster.hosts.find(({ plane }) => !isDeepStrictEqual(inOrder(plane?.routes.map(asSent) ?? []), routes));
  return other && `${other.name} does not route as the state says`;
}

function inOrder<T extends { ID: string }>(routes: readonly T[]): T[] {
  return [...routes].sort((left, right) => (left.ID < right.ID ? -1 : 1));
}

/** How unevenly the tasks of a service are spread over the nodes that take tasks and do not flap: most less least. */
export function unevenness(view: View, name: string): number {
  const service = view.byName('Service', name);
  const counts = [...view.list('Node')]
    .filter(({ Spec, Returns }) => Spec?.Availability === 'active' && (Returns?.Count ?? 0) < 3)
    .map(
      ({ ID }) => [...view.tasksOfNode(ID)].filter((task) => task.ServiceID === service?.ID && !isEnded(task)).length,
    );
  return Math.max(...counts) - Math.min(...counts);
}
