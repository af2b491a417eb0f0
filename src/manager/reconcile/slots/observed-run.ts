import { type Explanation, explained, reason, taskFailure } from '../../../model/reasons/reasons.js';
import { isGlobal } from '../../../model/service/service-mode.js';
import { hasTaskFailed } from '../../../model/status/rollout.js';
import { completedSlots, nodesLeftOfRun, slotKeyOf } from '../../../model/task/slot-tasks.js';
import { stateOrder } from '../../../model/task/task-states.js';
import type { ScheduledRun, Service, Task } from '../../../model/types.js';
import type { View } from '../../../store/view.js';

/** The service's runs, oldest first, with what their tasks tell of them now. */
export const observedRuns = (view: View, service: Service): ScheduledRun[] =>
  service.ScheduleStatus?.Runs.map((run) => observedRun(service, run, view.tasksOfService(service.ID))) ?? [];

/** The run with what its tasks tell of it now. */
export function observedRun(service: Service, run: ScheduledRun, tasksOfService: Iterable<Task>): ScheduledRun {
  if (run.State !== 'running') return run;
  const isReplicatedJob = Boolean(service.Spec?.Mode?.ReplicatedJob);
  if (isReplicatedJob && run.Completions === 0) return { ...run, State: 'complete', EndedAt: run.StartedAt };
  const tasks = tasksOfRun(run, tasksOfService);
  if (tasks.length === 0 && service.Spec?.Mode?.Replicated?.Replicas === 0)
    return { ...run, State: 'replaced', EndedAt: service.UpdatedAt, Message: 'the service was scaled to 0' };
  const suspended = tasks.find(({ IsSuspended }) => IsSuspended);
  if (suspended && !tasks.some(isInProgress))
    return { ...run, State: 'replaced', EndedAt: suspended.UpdatedAt, Message: 'its stack was stopped' };
  if (tasks.length === 0 || tasks.some(isInProgress)) return run;
  const global = isGlobal(service.Spec?.Mode);
  const completed = completedSlots(tasks, global);
  const left = tasks.filter((task) => !completed.has(slotKeyOf(task, global)));
  const EndedAt = tasks
    .map(({ Status }) => Status?.AppliedAt || Status?.Timestamp || '')
    .sort()
    .at(-1)!;
  if (isReplicatedJob ? completed.size >= run.Completions : left.length === 0)
    return { ...run, State: 'complete', EndedAt };
  if (nodesAwaitedBy(service, tasks).length > 0) return run;
  const failed = left.findLast(hasTaskFailed) ?? left.at(-1);
  if (failed === undefined) return run; // the others of its tasks are still to come
  const { text, reasons } = taskFailure(failed, failed.Status?.Err || failed.Status?.Message || '');
  return { ...run, State: 'failed', EndedAt, Message: text, Reasons: reasons };
}

/** Why the run has failed so far, if all that is left of it is to wait for restarts. */
export function failureAwaitingRestart(run: ScheduledRun, tasksOfService: Iterable<Task>): Explanation | undefined {
  const tasks = tasksOfRun(run, tasksOfService);
  const awaitsRestart = (task: Task) =>
    hasTaskFailed(task) || (task.StartAfter !== '' && task.DesiredState === 'ready');
  const left = tasks.filter(isInProgress);
  if (left.length === 0 || !left.every(awaitsRestart)) return undefined;
  // With a short history the task that failed is gone.
  const failed = tasks.findLast(hasTaskFailed) ?? left.find(({ Failures }) => Failures.length > 0);
  return failed && taskFailure(failed, failed.Status?.Err || 'a task failed');
}

/** Why the run is not complete, if all that is left of it is to wait for nodes. */
export function failureAwaitingNodes(
  service: Service,
  run: ScheduledRun,
  tasks: Iterable<Task>,
): Explanation | undefined {
  const nodes = nodesAwaitedBy(service, tasksOfRun(run, tasks)).map((ID) => ({ ID }));
  const text = `node ${nodes[0]?.ID} was down or not accepting tasks until the next run`;
  return nodes[0] && explained(text, reason('node-unavailable', {}, nodes));
}

function nodesAwaitedBy({ Spec }: Service, tasks: readonly Task[]): string[] {
  return Spec?.Mode?.GlobalJob && Spec.TaskTemplate?.RestartPolicy?.Condition !== 'none' ? nodesLeftOfRun(tasks) : [];
}

function tasksOfRun(run: ScheduledRun, tasksOfService: Iterable<Task>): Task[] {
  const startedAt = Date.parse(run.StartedAt);
  return [...tasksOfService].filter(({ JobIteration, CreatedAt }) =>
    run.Iteration === 0 ? Date.parse(CreatedAt) >= startedAt : JobIteration?.Index === run.Iteration,
  );
}

/** Also a task that failed, until it is decided whether another one follows it. */
function isInProgress({ DesiredState, Status }: Task): boolean {
  return stateOrder(DesiredState) <= stateOrder('complete') && Status?.State !== 'complete';
}
