import { serviceRules } from '../../features/service-writes.js';
import { CurrentTasks } from '../../manager/reconcile/updates/current-tasks.js';
import { explainFailure } from '../../manager/status/task-failures.js';
import { unstoredWaits } from '../../manager/status/task-waits.js';
import { memoized } from '../../model/collections.js';
import { toJSON } from '../../model/encoding/message-json.js';
import { ShoalError } from '../../model/errors.js';
import { reason } from '../../model/reasons/reasons.js';
import { currentIterationOf, isOfIteration } from '../../model/service/job-iterations.js';
import { isGlobal } from '../../model/service/service-mode.js';
import { hasTaskFailed } from '../../model/status/rollout.js';
import { withLocalRestartsShown } from '../../model/task/local-restarts.js';
import { isNetworkAttachment } from '../../model/task/network-attachment.js';
import { sourceServiceID } from '../../model/task/one-off.js';
import { asShownInProgress } from '../../model/task/readiness.js';
import { isSpared } from '../../model/task/spared-tasks.js';
import { stateOrder, taskStates } from '../../model/task/task-states.js';
import type { Reason, Task, TaskSpec } from '../../model/types.js';
import type { View } from '../../store/view.js';
import { type Filters, parseFilters } from '../http/filters.js';
import { type Api, type RequestContext, requireManager } from '../http/request-context.js';
import { sendJSON, sendJSONList } from '../http/response.js';
import type { Route } from '../http/router.js';
import { resolveReference } from './resolve-reference.js';

export const taskRoutes: readonly Route[] = [
  { method: 'GET', pattern: '/tasks', access: 'viewers', handle: list },
  { method: 'GET', pattern: '/tasks/{id}', access: 'viewers', handle: inspect },
];

async function list(api: Api, context: RequestContext): Promise<void> {
  const manager = requireManager(api);
  const filters = parseFilters(context, [
    'name',
    'id',
    'label',
    'service',
    'node',
    'desired-state',
    '_up-to-date',
    'runtime',
  ]);
  filters.checkOneOf('desired-state', ['', ...taskStates]);
  const view = await manager.read();
  const services = resolveFilter(filters, 'service', (reference) => resolveReference(view, 'Service', reference).ID);
  const nodes = resolveFilter(filters, 'node', (reference) => resolveReference(view, 'Node', reference).ID);
  const upToDate = upToDateFilter(filters);
  const current = new CurrentTasks(view);
  const found: Task[] = [];
  for (const task of candidateTasks(view, services, nodes)) {
    if (!filters.matches('desired-state', task.DesiredState)) continue;
    if (isNetworkAttachment(task)) continue; // Docker shows tasks of services only
    if (task.DesiredState === 'remove' && view.get('Node', task.NodeID)?.Status?.State === 'down') continue; // kept only for its successors
    if (task.OneOff && nodes === undefined) continue; // proxies and monitors that discover tasks must not find it
    if (services !== undefined && !services.has(task.ServiceID)) continue;
    if (nodes !== undefined && !nodes.has(nodeOf(task))) continue;
    if (!filters.matchesPrefix('id', task.ID)) continue;
    if (filters.has('name') && !filters.matchesPrefix('name', fullName(view, task))) continue;
    if (!filters.matchesLabels('label', task.ServiceLabels) && !filters.matchesLabels('label', task.Labels)) continue;
    if (!filters.matches('runtime', task.Spec?.Runtime || 'container')) continue;
    if (upToDate !== undefined && isUpToDate(view, current, task) !== upToDate) continue;
    found.push(
      upToDate
        ? withCauseOfRestart(view, asShownInProgress(task, view.get('Service', task.ServiceID)))
        : withLocalRestartsShown(task),
    ); // the filter of Docker's progress display
  }
  const waits = unstoredWaits(view, upToDate ? [] : found, api.clock.now()); // progress displays poll too often to plan for each request
  await sendJSONList(context, found, (task) => taskToJSON(view, task, waits.get(task.ID)));
}

/** Docker's progress display shows only a slot's present task, and would say nothing of a crash loop. */
function withCauseOfRestart(view: View, task: Task): Task {
  if (task.Status?.Err !== '' || stateOrder(task.Status.State) >= stateOrder('running')) return task;
  const failed = view.get('Task', task.ReplacesTaskID);
  if (failed?.SpecVersion !== task.SpecVersion || !hasTaskFailed(failed)) return task;
  return { ...task, Status: { ...task.Status, Err: explainFailure(failed).Message } };
}

/** Specs as they are shown: tasks of one service share theirs, which is most of what is to be written of each. */
const specToJSON = memoized((spec: TaskSpec) => toJSON('TaskSpec', spec));

/** A task of a global service that waits for room shows the node it is for, as in Docker. */
function taskToJSON(view: View, stored: Task, wait: Reason | undefined): Record<string, unknown> {
  const given = serviceRules.reduce((last, rules) => rules.shownTask?.(last, view) ?? last, stored);
  const task = { ...given, ServiceID: sourceServiceID(given), NodeID: nodeOf(given), Status: statusOf(given) };
  if (wait && task.Status) task.Status = { ...task.Status, Reasons: [...task.Status.Reasons, wait] };
  if (task.Spec === null) return withGenericResources(toJSON('Task', task));
  return withGenericResources({ ...toJSON('Task', { ...task, Spec: null }), Spec: specToJSON(task.Spec) });
}

/** Of a spared task that gets no successor, with the reason. Where there is one, that says what it waits for. */
function statusOf(task: Task): Task['Status'] {
  if (!isSpared(task) || (task.TargetNodeID === '' && task.Spec?.RestartPolicy?.Condition !== 'none'))
    return task.Status;
  const Err = 'its node is down; the task is kept if it is still running when the node returns';
  return { ...task.Status!, Err, Reasons: [reason('node-awaited', {}, [{ ID: task.NodeID }])] };
}

/** What Docker's reference calls AssignedGenericResources, its daemon and clients call GenericResources: it is there by both names. */
function withGenericResources(shown: Record<string, unknown>): Record<string, unknown> {
  const resources = shown.AssignedGenericResources;
  return Array.isArray(resources) && resources.length > 0 ? { ...shown, GenericResources: resources } : shown;
}

async function inspect(api: Api, context: RequestContext): Promise<void> {
  const view = await requireManager(api).read();
  const task = resolveReference(view, 'Task', context.params.id!);
  sendJSON(context, 200, taskToJSON(view, task, unstoredWaits(view, [task], api.clock.now()).get(task.ID)));
}

/** What a filter by service or node names, as ids; one that there is not is an error, as in Docker. */
function resolveFilter(
  filters: Filters,
  name: string,
  idOf: (reference: string) => string,
): ReadonlySet<string> | undefined {
  return filters.has(name) ? new Set(filters.get(name).map(idOf)) : undefined;
}

/** The node that a task is assigned to, or is pending for. */
function nodeOf(task: Task): string {
  return task.NodeID || task.TargetNodeID;
}

/** The smallest set of tasks that holds all matches: the whole table is large. */
function* candidateTasks(
  view: View,
  services: ReadonlySet<string> | undefined,
  nodes: ReadonlySet<string> | undefined,
): Iterable<Task> {
  if (services !== undefined) for (const id of services) yield* view.tasksOfService(id);
  else if (nodes !== undefined) {
    for (const id of nodes) yield* view.tasksOfNode(id);
    // what of a global service waits for one of them is not among a node's own yet
    for (const { ID, Spec } of view.list('Service')) {
      if (!isGlobal(Spec?.Mode)) continue;
      for (const task of view.tasksOfService(ID)) if (task.NodeID === '') yield task;
    }
  } else yield* view.list('Task');
}

/** The name that `docker ps` shows of the task's container: `<service>.<slot or node id>.<task id>`. */
function fullName(view: View, task: Task): string {
  const service = task.ServiceName || view.get('Service', task.ServiceID)?.Spec?.Name || task.ServiceID;
  return `${service}.${task.Slot > 0 ? task.Slot : nodeOf(task)}.${task.ID}`;
}

function upToDateFilter(filters: Filters): boolean | undefined {
  const [value] = filters.get('_up-to-date');
  if (value === undefined) return undefined;
  if (/^(1|t|true)$/i.test(value)) return true;
  if (/^(0|f|false)$/i.test(value)) return false;
  throw new ShoalError(
    'invalid-argument',
    `Invalid _up-to-date filter: '${value.slice(0, 100)}', expected true or false`,
  );
}

/** Whether the task is as its service's present template wants it (and, of a job, of its present iteration). */
function isUpToDate(view: View, current: CurrentTasks, task: Task): boolean {
  const service = view.get('Service', task.ServiceID);
  if (service === undefined) return false;
  return current.has(service, task) && isOfIteration(task, currentIterationOf(service));
}
