import { type Explanation, explained, reason } from '../../../model/reasons/reasons.js';
import { containerPortOf, httpTargetsOf } from '../../../model/service/http-backends.js';
import { listenLabels } from '../../../model/service/listen-labels.js';
import { stackOf } from '../../../model/service/stack-label.js';
import { pendingProbeOf } from '../../../model/task/probe.js';
import {
  awaitsPorts,
  explainNotListening,
  hasSocketAt,
  hasWaited,
  isTaskReady,
  quickStart_ms,
  routesMovedFromOpenPort,
  slowStart_ms,
  usualStart_ms,
} from '../../../model/task/readiness.js';
import { isDesiredUp } from '../../../model/task/task-states.js';
import type { Task } from '../../../model/types.js';
import type { ServiceReconciler } from '../service-reconciler.js';
import { isTaskRunning } from '../slots/task-state.js';

// Nodes report how long a task has not listened: by the leader's clock, an outage of the managers would fail updates.

/** For a program to reconnect to its database, and for its node to probe it again. */
const reconnect_ms = 15_000;

/** Whether the task fails its update by not listening, or by its probe. It is not stopped for that: it may be in the middle of a migration. */
export function hasListenTimedOut(reconciler: ServiceReconciler, task: Task): boolean {
  if (!owesPort(reconciler, task)) return false;
  if (pendingProbeOf(task)?.HasFailed && !awaitsOtherServer(reconciler, task)) return true;
  return !awaitsPorts(task) || hasWaited(task, listenLabels.timeout.read(reconciler.service.Spec?.Labels));
}

/** Whether a server of the same stack, such as its database, is restarting, so that the task's errors may not be its own. */
function awaitsOtherServer(reconciler: ServiceReconciler, task: Task): boolean {
  const { service, context, now } = reconciler;
  if (hasWaited(task, slowStart_ms)) return false;
  const hasSettled = (one: Task) =>
    isTaskReady(one) && now - Date.parse(one.Status!.ReadyAt ?? one.Status!.RunningAt) > reconnect_ms;
  const isAwaited = [...context.view.list('Service')].some((other) => {
    if (stackOf(other) !== stackOf(service)) return false;
    const tasks = [...context.view.tasksOfService(other.ID)].filter(isDesiredUp);
    return (
      tasks.some((one) => one.Readiness?.ExpectedPorts.length && !one.Probe?.IsRequired) &&
      !tasks.some(hasSettled) &&
      other.ID !== service.ID
    );
  });
  if (isAwaited) reconciler.wakeAt(now + 1_000);
  return isAwaited;
}

/**
 * Whether a change that replaces no task is an update all the same, so that its failure action applies: it repeats an update whose task does not listen,
 * or has led a route to a closed port.
 */
export function updatesByClosedPort(reconciler: ServiceReconciler): boolean {
  const { service, slots, now } = reconciler;
  if (service.UpdateStatus !== null) return false;
  const isRecent = (time: string) => now - Date.parse(time) <= usualStart_ms;
  const hasChanged = isRecent(service.UpdatedAt);
  // The task of a repeated update may start much later, when the old one has stopped.
  const counts = ({ Readiness, Status }: Task) =>
    hasChanged || (Readiness?.IsRequired && Status && isRecent(Status.RunningAt));
  return [...slots.values()].some(({ live }) => live.some((task) => counts(task) && owesPort(reconciler, task)));
}

function owesPort(reconciler: ServiceReconciler, task: Task): boolean {
  const { service, specMatch } = reconciler;
  if (!task.Status?.Listening?.Closed.length || !isTaskRunning(task)) return false;
  if (listenLabels.mode.read(service.Spec?.Labels) === 'off' || !specMatch.hasPresentSpec(task)) return false;
  if (!awaitsPorts(task)) return isRoutedToClosedPort(reconciler, task);
  if (pendingProbeOf(task)?.HasFailed) return true;
  // Its node may not know yet that the route was corrected.
  const routed = Array.from(reconciler.httpPorts.values(), (entry) => containerPortOf(task, entry));
  const needed = [...routed, ...task.Spec!.EndpointPorts.map(({ TargetPort }) => TargetPort)];
  const unrouted = httpTargetsOf(task).filter((port) => !needed.includes(port) && !hasSocketAt(task, port));
  return task.Readiness?.IsRequired === true && task.Status.Listening.Awaited.some((port) => !unrouted.includes(port));
}

/** Its program has started and listens elsewhere, so there is nothing to wait for. */
function isRoutedToClosedPort({ service, httpPorts }: ServiceReconciler, task: Task): boolean {
  const { Closed } = task.Status!.Listening!;
  if (!hasWaited(task, quickStart_ms)) return false;
  return routesMovedFromOpenPort(service, task).some(
    ({ Label, Port }) => containerPortOf(task, httpPorts.get(Label) ?? { Port: 0 }) === Port && Closed.includes(Port),
  );
}

export function explainListenTimeout(task: Task): Explanation {
  const { text, reasons } =
    explainNotListening(task) ?? explained('does not listen', reason('not-listening', { ports: '', sockets: '' }));
  const what = pendingProbeOf(task) ? 'the probe' : awaitsPorts(task) ? 'a timeout' : 'a closed port';
  return explained(`${what} of task ${task.ID}: it ${text}`, ...reasons);
}
