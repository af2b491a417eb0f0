import { isOneOf } from '../../model/collections.js';
import { hasReason } from '../../model/reasons/reasons.js';
import { listenLabels } from '../../model/service/listen-labels.js';
import type { Problem, ServiceHealth } from '../../model/status/report.js';
import { lacksNeededPort } from '../../model/task/readiness.js';
import type { Task } from '../../model/types.js';
import { isUpdating } from '../reconcile/policy.js';
import { adviceByReason } from './advice.js';
import { serviceProblem } from './judgement.js';
import { isTaskWanted, type ServiceSlots, type SlotHistory, stateTimeOf } from './service-slots.js';

/** Time enough to get an image, and to become healthy. */
const start_ms_max = 10 * 60_000;
/** Time enough for a usual migration, or for a database to start. */
const dependency_ms_max = 2 * 60_000;
/** An HTTP check fails at once in a normal start. Nodes report the engine's check after the same time. */
const httpCheckNotice_ms = 10_000;
/** Time enough to read a hint, and to run its command. */
const timeoutNotice_ms = 60_000;

/** Whether the task has no node, and says why. */
export const isUnplaced = (task: Task): boolean =>
  isTaskWanted(task) && task.Status?.State === 'pending' && task.Status.Err !== '';

/** The tasks that are to be reported as unplaced. Waiting for another service is part of a start, unless it lasts. */
export function tasksLackingNodes(slots: ServiceSlots): Task[] {
  const { view, service } = slots;
  const unplaced = slots.all.map(([task]) => task).filter(isUnplaced);
  if (unplaced.length === 0) return [];
  const awaitsOther = (task: Task) => isUnplaced(task) && hasReason(task.Status, 'dependency');
  const hasWaitedLong = (task: Task) => awaitsOther(task) && !slots.isWithin(task.CreatedAt, dependency_ms_max);
  // Where runs overlap, the slots have only the latest one.
  const hasRunWaitedLong = service.ScheduleStatus !== null && [...view.tasksOfService(service.ID)].some(hasWaitedLong);
  return unplaced.filter((task) => !awaitsOther(task) || hasRunWaitedLong || hasWaitedLong(task));
}

/** Whether the task is starting, and its last health check has failed. */
export const failsHealthCheck = (task: Task): boolean =>
  isTaskWanted(task) && task.Status?.State === 'starting' && Boolean(task.Status.Output?.HealthCheck.length);

/** No problem: the checks of a slow starter fail too. */
export function healthCheckNotices(slots: ServiceSlots): Problem[] {
  const failsHttpCheck = (task: Task) =>
    isTaskWanted(task) &&
    task.Status?.State === 'starting' &&
    hasReason(task.Status, 'http-check-failed') &&
    !slots.isWithin(stateTimeOf(task), httpCheckNotice_ms);
  const task = slots.tasks.find((one) => failsHealthCheck(one) || failsHttpCheck(one));
  if (task === undefined) return [];
  const Message = `${slots.nameOf(task)} has not passed its health check yet`;
  return [
    serviceProblem('health-check-awaited', slots.service, {
      Severity: 'warning',
      Message,
      Details: task.Status!.Err,
      Remedy: '',
      Facts: { task: task.ID },
    }),
  ];
}

/** How to give a project's task more time, shortly before it runs out. */
export function listenTimeoutNotices(slots: ServiceSlots): Problem[] {
  const { service } = slots;
  if (!service.Release) return [];
  const timeout_ms = listenLabels.timeout.read(service.Spec!.Labels);
  const task = slots.tasks.find((one) => {
    const { State, RunningAt } = one.Status ?? {};
    const isAwaited =
      State === 'running'
        ? lacksNeededPort(one)
        : State === 'starting' && hasReason(one.Status, 'checks-awaited', 'http-check-failed');
    if (!isAwaited || !isTaskWanted(one)) return false;
    const since = RunningAt || stateTimeOf(one);
    return (
      !slots.isWithin(since, Math.max(timeout_ms - timeoutNotice_ms, timeout_ms / 2)) &&
      slots.isWithin(since, timeout_ms)
    );
  });
  if (task === undefined) return [];
  const notice = serviceProblem('listen-timeout-near', service, {
    Severity: 'warning',
    Message: `${slots.nameOf(task)} is not ready yet, and its listen timeout ends within a minute`,
    Remedy: 'If it needs more time, as for a migration, extend the timeout. The task keeps running:',
    Command: `shoal service update --detach --listen-timeout ${Math.ceil((3 * timeout_ms) / 60_000)}m ${service.Spec!.Name}`,
    Facts: { task: task.ID },
  });
  return [{ ...notice, ID: `${notice.ID}:${timeout_ms}` }]; // commands print each ID once
}

/** Replicas that are on their way are no problem, unless they never arrive. */
export function overdueProblem(
  slots: ServiceSlots,
  { Name, Shortages }: ServiceHealth,
  lacking: readonly SlotHistory[],
): Problem | undefined {
  const [task] = lacking.find(([one]) => !slots.isWithin(stateTimeOf(one), start_ms_max)) ?? [];
  if (task === undefined && (lacking.length > 0 || slots.isWithin(slots.service.UpdatedAt, start_ms_max)))
    return undefined;
  return serviceProblem('replicas-missing', slots.service, {
    Message: `${Name} has been missing replicas for more than 10 minutes`,
    Details: Shortages.map(({ Tasks, Message }) => `${Tasks}: ${Message}`).join('; '),
    ...overdueAdvice(Name, task),
  });
}

/** The same for a new task whose predecessor keeps the service up. */
export function stalledUpdateProblem(slots: ServiceSlots, { Name, Update }: ServiceHealth): Problem | undefined {
  if (!isUpdating(slots.service.UpdateStatus)) return undefined;
  const isStarting = (task: Task) => isTaskWanted(task) && isOneOf(task.Status?.State, ['preparing', 'starting']);
  const task = slots.tasks.find((one) => isStarting(one) && !slots.isWithin(stateTimeOf(one), start_ms_max));
  if (task === undefined) return undefined;
  return serviceProblem('update-stalled', slots.service, {
    Message: `The update of ${Name} has waited for a task for more than 10 minutes`,
    Details: Update?.Progress?.Message ?? '',
    ...overdueAdvice(Name, task),
  });
}

function overdueAdvice(
  name: string,
  task: Task | undefined,
): Pick<Problem, 'Severity' | 'Remedy' | 'Command' | 'Facts'> {
  const advice = task && (failsHealthCheck(task) ? 'Its health check keeps failing.' : adviceByReason(task));
  return {
    Severity: 'warning',
    Remedy: `${advice ?? ''} Check the state of the tasks:`.trim(),
    Command: `shoal service ps ${name}`,
    Facts: task?.Status?.State === 'starting' ? { task: task.ID } : {},
  };
}
