import { isOneOf } from '../collections.js';
import { type Explanation, explained, reason } from '../reasons/reasons.js';
import {
  containerPortOf,
  httpPortsOfTask,
  httpTargetsOf,
  repointedHttpPorts,
  type TaskPorts,
} from '../service/http-backends.js';
import type { Service, Task, TaskHttpPort } from '../types.js';
import { isRestarting } from './local-restarts.js';
import { explainProbe, pendingProbeOf } from './probe.js';

// What follows from TaskStatus.Listening. A task without it was not observed, and counts as ready once it runs.

/** For this long, clients that have no other task wait for a closed port in any cluster, as they do for a task that refuses them. */
export const quickStart_ms = 10_000;
/** An only replica without a TCP port joins its virtual IP when clients are no longer held by default: it may serve UDP. */
export const slowStart_ms = 120_000;
/** A port that is closed for this long needs attention. */
export const lateListening_ms = 25_000;
/** After this time a closed port that nobody expects gets traffic again: its program may open it on demand. */
export const usualStart_ms = 60_000;

/** Whether it has yet to listen on a port of the tasks before it and to pass its probe there, or has ended without. */
export const awaitsPorts = ({ Status }: Pick<Task, 'Status'>): boolean => Boolean(Status?.Listening?.Awaited.length);

export const isTaskReady = (task: Task): boolean =>
  task.Status?.State === 'running' && !awaitsPorts(task) && !isRestarting(task);

export const hasWaited = ({ Status }: Task, time_ms: number): boolean =>
  (Status?.Listening?.WaitedMilliseconds ?? 0) >= time_ms;

/** Whether a TCP port of the container gets no traffic yet. Without `port`: whether virtual IPs, which lead to all ports, send it none. */
export function isPortWithheld(task: Task, port?: number): boolean {
  const listening = task.Status?.Listening;
  if (!listening) return false;
  const isStarting = !hasWaited(task, usualStart_ms);
  if (port !== undefined) return (isStarting ? listening.Closed : listening.Awaited).includes(port);
  const { IsRequired, IsAlone } = task.Readiness ?? {};
  const hasPorts = listening.Ports.length > 0;
  if (IsAlone && hasWaited(task, hasPorts ? usualStart_ms : slowStart_ms)) return false;
  return awaitsPorts(task) && (IsRequired || !hasPorts);
}

/** Whether it has only just started, and has a closed port. */
export const isAboutToListen = (task: Task): boolean =>
  Boolean(task.Status?.Listening?.Closed.length) && !hasWaited(task, quickStart_ms);

/** The container's TCP ports that clients are sent to, by what leads there: the label of a route, or a published port. */
export function declaredPorts(task: Pick<Task, 'Spec'> & TaskPorts): Map<string, number> {
  const ports = new Map(httpPortsOfTask(task).map(({ Label, Port }) => [Label, Port]));
  for (const { Protocol, PublishedPort, TargetPort } of task.Spec?.EndpointPorts ?? []) {
    if ((Protocol || 'tcp') === 'tcp') ports.set(String(PublishedPort || `any:${TargetPort}`), TargetPort);
  }
  return ports;
}

/** Managers do not know a new task's image, so they expect a route's default port in place of the exposed one. It stays 0 while there is neither. */
export function expectedPortsOf(task: Task): number[] {
  const ports = task.Readiness?.ExpectedPorts.map((port) => {
    const entry = task.Http?.Ports.find(({ Port, Exposed }) => Exposed && Port === port);
    return entry ? containerPortOf(task, entry) : port;
  });
  return [...new Set(ports)];
}

/** What a running task listens on instead of the ports that it should, or how it fails its probe. The text follows the task's name. */
export function explainNotListening(task: Task): Explanation | undefined {
  const { Closed = [], Sockets = [] } = task.Status?.Listening ?? {};
  if (task.Status?.State !== 'running' || Closed.length === 0) return undefined;
  const probe = pendingProbeOf(task);
  if (probe) return explainProbe(task, probe);
  const found = Sockets.length > 0 ? `listens on ${Sockets.join(', ')}` : 'listens on no TCP port';
  return explained(
    `${found}, but ${describeNeed(task, Closed[0]!)}`,
    reason('not-listening', { ports: Closed.join(','), sockets: Sockets.join(',') }),
  );
}

/** On any address. Nodes list sockets only while a port is closed. */
export const hasSocketAt = ({ Status }: Task, port: number): boolean =>
  Status?.Listening?.Sockets.some((socket) => socket.endsWith(`:${port}`)) ?? false;

/** The routes that the service's last update has moved, while the task ran, away from a port where it listens. */
export function routesMovedFromOpenPort(service: Service, task: Task): TaskHttpPort[] {
  return repointedHttpPorts(service, task).filter(({ Label, FormerPort }) => {
    const from = Number(service.PreviousSpec?.Labels[Label] ?? FormerPort);
    return FormerPort !== 0 && (task.Status?.Listening?.Ports.includes(from) || hasSocketAt(task, from));
  });
}

function describeNeed(task: Task, port: number): string {
  const isOnOtherAddress = hasSocketAt(task, port);
  const target = `port ${port}${isOnOtherAddress ? " of the container's own address" : ''}`;
  const published = task.Spec?.EndpointPorts.find(({ TargetPort }) => TargetPort === port)?.PublishedPort;
  if (httpPortsOfTask(task).some(({ Port }) => Port === port))
    return `the route points to ${target}${published && !isOnOtherAddress ? `, as does published port ${published}` : ''}`;
  if (published === undefined) return `earlier tasks listened on ${target}`;
  return `${published ? `published port ${published}` : 'a published port'} points to ${target}`;
}

/** Whether a routed or expected port is closed. A service may never have used one that is only published. */
export const lacksNeededPort = (task: Task) =>
  awaitsPorts(task) || httpTargetsOf(task).some((port) => task.Status?.Listening?.Closed.includes(port));

/** Clients take a service for converged once its tasks run. So for their progress, a task that its update waits for is still starting. */
export function asShownInProgress(task: Task, service: Service | undefined): Task {
  const isAwaited = awaitsPorts(task) && isOneOf(service?.UpdateStatus?.State, ['updating', 'rollback_started']);
  const why = isAwaited ? explainNotListening(task) : undefined;
  return why ? { ...task, Status: { ...task.Status!, State: 'starting', Err: why.text, Reasons: why.reasons } } : task;
}
