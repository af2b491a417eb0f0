import { Limiter } from '../../model/async/limiter.js';
import { encodeLogFrame, errorStream } from '../../model/encoding/log-frames.js';
import { ShoalError } from '../../model/errors.js';
import { isFinal } from '../../model/task/task-states.js';
import type { Task } from '../../model/types.js';
import { parseUnsignedInteger } from '../../model/unsigned-integer.js';
import type { Change, View } from '../../store/view.js';
import type { ManagerBackend } from '../backend.js';
import { type Api, booleanParameter, type RequestContext, requireManager } from '../http/request-context.js';
import { waitForDrain } from '../http/response.js';
import type { Route } from '../http/router.js';
import { resolveReference } from '../objects/resolve-reference.js';
import { LogMerge } from './log-merge.js';
import type { LogMessage } from './log-parser.js';
import { type LogQuery, TaskLog } from './task-log.js';

export const logRoutes: readonly Route[] = [
  { method: 'GET', pattern: '/services/{id}/logs', access: 'viewers', handle: serviceLogs },
  { method: 'GET', pattern: '/tasks/{id}/logs', access: 'viewers', handle: taskLogs },
];

/** How long a message waits for older ones of other tasks: while following hardly noticed, else until an engine hangs. */
const followMergeTimeout_ms = 100;
const mergeTimeout_ms = 5_000;
/**
 * Containers whose logs are read at a time for one request: each holds a connection and up to 64 KB. The others follow as those end; where
 * that is never, because they are being followed, the newest tasks of so large a service are heard once an older one ends.
 */
const concurrentLogsMax = 500;

/** The tasks whose log was requested, and when that log ends. */
interface LogScope {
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
  const isRaw = Spec?.TaskTemplate?.ContainerSpec?.TTY === true;
  await streamLogs(api, context, manager, isRaw, {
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
  isRaw: boolean,
  scope: LogScope,
): Promise<void> {
  const { response, closed: over } = context;
  const options = parseLogQuery(context);
  const merge = new LogMerge<Task>(api.clock, options.follow ? followMergeTimeout_ms : mergeTimeout_ms);
  const sources = new Map<string, TaskLog>();
  const failures = new Map<string, string>();
  const limiter = new Limiter(concurrentLogsMax);
  const reading = new Set<Promise<void>>();
  const add = (task: Task) => {
    if (sources.has(task.ID) || !task.Status?.ContainerStatus?.ContainerID) return;
    const fail = (nodeID: string, reason: string) => failures.set(nodeID, reason);
    const source = new TaskLog(task, manager, api.clock, options, fail);
    sources.set(task.ID, source);
    const read = limiter.run(() => merge.add(task, source.batches()));
    reading.add(read);
    void read.then(() => reading.delete(read));
  };
  const unwatch = !options.follow
    ? undefined
    : manager.watch((commit) => {
        for (const change of commit.changes) {
          const { after } = change as Change<'Task'>;
          if (change.kind === 'Task' && after !== undefined && scope.includes(after)) add(after);
          if (change.kind === 'Task' && after === undefined) sources.delete(change.id); // it ends by itself
          if (scope.isEndedBy(change)) merge.close();
        }
      });
  const stop = () => {
    unwatch?.();
    for (const source of sources.values()) source.stop();
    merge.close();
  };
  over.addEventListener('abort', stop);
  response.writeHead(200, {
    'Content-Type':
      context.minor >= 42 && !isRaw ? 'application/vnd.docker.multiplexed-stream' : 'application/vnd.docker.raw-stream',
  });
  response.flushHeaders();
  try {
    const view = await manager.read();
    if (over.aborted) return;
    for (const task of scope.tasks(view)) add(task);
    if (!options.follow || scope.hasEnded(view)) void Promise.all([...reading]).then(() => merge.close());
    for await (const { source, message } of merge) {
      const payload = formatMessage(source, message, options);
      const hasRoom = response.write(isRaw ? payload : encodeLogFrame(message.stream, payload));
      if (!hasRoom) await waitForDrain(response);
      if (response.destroyed) return;
    }
    if (!isRaw && failures.size > 0)
      response.write(encodeLogFrame(errorStream, Buffer.from(incompleteWarning(failures))));
    response.end();
  } finally {
    stop();
  }
}

function incompleteWarning(failures: ReadonlyMap<string, string>): string {
  const reasons = [...failures].map(([nodeID, reason]) => `node ${nodeID}: ${reason}`);
  return `warning: incomplete log stream. some logs could not be retrieved for the following reasons: ${reasons.join('; ')}\n`;
}

/** A message as Docker writes it: its time, then whose it is, each when asked for. */
function formatMessage(task: Task, message: LogMessage, options: LogQuery): Buffer {
  let prefix = '';
  if (options.timestamps) prefix += `${message.timestamp} `;
  if (options.details) {
    const context = [
      `com.docker.swarm.node.id=${task.NodeID}`,
      `com.docker.swarm.service.id=${task.ServiceID}`,
      `com.docker.swarm.task.id=${task.ID}`,
      ...(message.details === '' ? [] : message.details.split(',')),
    ];
    prefix += `${context.sort().join(',')} `;
  }
  return prefix === '' ? message.line : Buffer.concat([Buffer.from(prefix), message.line]);
}

function parseLogQuery(context: RequestContext): LogQuery {
  const { query } = context;
  const stdout = booleanParameter(context, 'stdout');
  const stderr = booleanParameter(context, 'stderr');
  if (!stdout && !stderr) {
    throw new ShoalError('invalid-argument', 'Bad parameters: you must choose at least one stream (stdout, stderr)');
  }
  const tail = query.get('tail') || 'all';
  if (tail !== 'all' && parseUnsignedInteger(tail, 999_999_999) === undefined) {
    throw new ShoalError('invalid-argument', 'tail value must be a positive integer or "all"');
  }
  const instant = (name: string) => {
    const text = query.get(name) || '0';
    if (!/^\d{1,12}(\.\d{1,9})?$/.test(text)) {
      throw new ShoalError('invalid-argument', `${name}: must be a Unix timestamp`);
    }
    return text;
  };
  return {
    stdout,
    stderr,
    tail,
    follow: booleanParameter(context, 'follow'),
    timestamps: booleanParameter(context, 'timestamps'),
    details: booleanParameter(context, 'details'),
    since: instant('since'),
    until: instant('until'),
  };
}
