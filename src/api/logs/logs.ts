import { ClaimOwners } from '../../manager/access/claims.js';
import { archivesTaskLogs, readNodeLog } from '../../manager/logs/node-log-client.js';
import type { LogBatches, LogMessage } from '../../model/encoding/log-parser.js';
import { nodeDisplayName } from '../../model/node/node-names.js';
import { stackOf } from '../../model/service/stack-label.js';
import { isFinal } from '../../model/task/task-states.js';
import type { LogRequestInit, Node, Task } from '../../model/types.js';
import { type Change, type View, wholeView } from '../../store/view.js';
import { stackKeyOf } from '../../worker/logs/stack-key.js';
import type { ManagerBackend } from '../backend.js';
import { type Api, booleanParameter, type RequestContext, requireManager } from '../http/request-context.js';
import type { Route } from '../http/router.js';
import { resolveReference } from '../objects/resolve-reference.js';
import { parseLogQuery } from './log-query.js';
import { LogResponse } from './log-response.js';
import { TaskLog } from './task-log.js';

export const logRoutes: readonly Route[] = [
  { method: 'GET', pattern: '/services/{id}/logs', access: 'viewers', handle: serviceLogs },
  { method: 'GET', pattern: '/tasks/{id}/logs', access: 'viewers', handle: taskLogs },
];

/** The tasks whose log was requested, and when that log ends. */
interface LogScope {
  /** Set if the log also has the service's tasks that have left the task history. */
  archived?: { ServiceID: string; StackKey: string; SkippedServiceIDs: string[] };
  includes(task: Task): boolean;
  tasks(view: View): Iterable<Task>;
  /** Whether none of its tasks can write any more. */
  hasEnded(view: View): boolean;
  /** Whether the change ends the log. */
  isEndedBy(change: Change): boolean;
}

async function serviceLogs(api: Api, context: RequestContext): Promise<void> {
  const manager = requireManager(api);
  const view = await manager.read();
  const { ID, Spec } = resolveReference(view, 'Service', context.params.id!);
  const hasTerminal = Spec?.TaskTemplate?.ContainerSpec?.TTY === true;
  const SkippedServiceIDs = ClaimOwners.of(wholeView(view)).removedServicesOfOthers(stackOf({ Spec }), Spec!.Name);
  await streamLogs(api, context, manager, hasTerminal, {
    archived: { ServiceID: ID, StackKey: stackKeyOf(Spec!.Name, Spec!.Labels), SkippedServiceIDs },
    includes: (task) => task.ServiceID === ID,
    tasks: (current) => current.tasksOfService(ID),
    hasEnded: (current) => current.get('Service', ID) === undefined,
    isEndedBy: (change) => change.kind === 'Service' && change.id === ID && change.after === undefined,
  });
}

async function taskLogs(api: Api, context: RequestContext): Promise<void> {
  const manager = requireManager(api);
  const view = await manager.read();
  const { ID, Spec } = resolveReference(view, 'Task', context.params.id!);
  await streamLogs(api, context, manager, Spec?.ContainerSpec?.TTY === true, {
    includes: (task) => task.ID === ID,
    tasks: (current) => [current.get('Task', ID)].filter((task) => task !== undefined),
    hasEnded: (current) => isFinal(current.get('Task', ID)?.Status?.State ?? 'remove'),
    isEndedBy: (change) =>
      change.kind === 'Task' &&
      change.id === ID &&
      isFinal((change as Change<'Task'>).after?.Status?.State ?? 'remove'),
  });
}

async function streamLogs(
  api: Api,
  context: RequestContext,
  manager: ManagerBackend,
  hasTerminal: boolean,
  scope: LogScope,
): Promise<void> {
  const Selection = parseLogQuery(context);
  // Only on request: Docker's client inspects the task of each line, and fails if that is gone.
  const readsArchive = booleanParameter(context, 'archive');
  const style = { timestamps: booleanParameter(context, 'timestamps'), details: Selection.Details };
  const view = await manager.read();
  const output = new LogResponse(context, api.clock, Selection, hasTerminal && !readsArchive);
  const tasks = [...scope.tasks(view)].filter(hasContainer);

  const { ServiceID = '' } = scope.archived ?? {};
  const nodes = readsArchive && ServiceID && Selection.Tail !== '0' ? [...view.list('Node')] : [];
  const archives = nodes
    .filter((node) => !node.SuccessorID && archivesTaskLogs(view.cluster()))
    .map((node) => {
      const SkippedTaskIDs = tasks.filter(({ NodeID }) => NodeID === node.ID).map(({ ID }) => ID);
      const log = readArchive(manager, node, { Selection, Tasks: { ...scope.archived, SkippedTaskIDs } }, output);
      return output.add(log, (one) => formatMessage({ ID: one.taskID ?? '', NodeID: node.ID, ServiceID }, one, style));
    });
  // A followed log hardly waits for older lines, so the archives go first.
  const start = Promise.all(Selection.Follow ? archives : []);

  const added = new Set<string>();
  const add = (task: Task) => {
    if (added.has(task.ID) || !hasContainer(task)) return;
    added.add(task.ID);
    const log = new TaskLog(task, manager, api.clock, Selection, output);
    void start.then(() => output.add(log.batches(), (message) => formatMessage(task, message, style)));
  };
  const close = () => void start.then(() => output.close());
  for (const task of tasks) add(task);
  if (!Selection.Follow || scope.hasEnded(view)) {
    close();
    return output.send();
  }
  const unwatch = manager.watch((commit) => {
    for (const change of commit.changes) {
      const { after } = change as Change<'Task'>;
      if (change.kind === 'Task' && after !== undefined && scope.includes(after)) add(after);
      if (change.kind === 'Task' && after === undefined) added.delete(change.id); // it ends by itself
      if (scope.isEndedBy(change)) close();
    }
  });
  await output.send().finally(unwatch);
}

const hasContainer = ({ Status }: Task) => Boolean(Status?.ContainerStatus?.ContainerID);

/** A failure is only a warning, because the service may never have run on that node. */
async function* readArchive(
  manager: ManagerBackend,
  node: Node,
  request: LogRequestInit,
  output: LogResponse,
): LogBatches {
  try {
    yield* readNodeLog(manager.nodes, node, request, output.signal);
  } catch (thrown) {
    const reason = output.explain(thrown);
    if (reason) output.warn(`older logs on node ${nodeDisplayName(node)} may be missing: ${reason}`);
  }
}

/** A message as Docker writes it: its time, then whose it is, each when asked for. */
function formatMessage(
  task: Pick<Task, 'ID' | 'NodeID' | 'ServiceID'>,
  message: LogMessage,
  style: { timestamps: boolean; details: boolean },
): Buffer {
  let prefix = '';
  if (style.timestamps) prefix += `${message.timestamp} `;
  if (style.details) {
    const context = [
      `com.docker.swarm.node.id=${task.NodeID}`,
      `com.docker.swarm.service.id=${task.ServiceID}`,
      `com.docker.swarm.task.id=${task.ID}`,
      ...(message.slot ? [`com.docker.swarm.task.slot=${message.slot}`] : []),
      ...(message.details === '' ? [] : message.details.split(',')),
    ];
    prefix += `${context.sort().join(',')} `;
  }
  return prefix === '' ? message.line : Buffer.concat([Buffer.from(prefix), message.line]);
}
