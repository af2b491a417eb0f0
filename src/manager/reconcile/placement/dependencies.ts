import { constraintMatcher } from '../../../model/node/constraints.js';
import { type Explanation, explained, reason } from '../../../model/reasons/reasons.js';
import { openCanariesOf } from '../../../model/service/canary-status.js';
import {
  type DependencyCondition,
  dependenciesOf,
  describeDependency,
  type ServiceDependency,
} from '../../../model/service/depends-on.js';
import { currentIterationOf, isOfIteration } from '../../../model/service/job-iterations.js';
import { hasNewTaskSpec } from '../../../model/service/release.js';
import { isNeverRestarted, isReleaseJob, isSkippedJob, skipsJobs } from '../../../model/service/release-jobs.js';
import { hasEndingRuns } from '../../../model/service/schedule-labels.js';
import { isGlobal, isJob, totalCompletions } from '../../../model/service/service-mode.js';
import { isRestarting } from '../../../model/task/local-restarts.js';
import { isTaskReady } from '../../../model/task/readiness.js';
import { completedSlots, slotKeyOf } from '../../../model/task/slot-tasks.js';
import { isDesiredUp } from '../../../model/task/task-states.js';
import type { Service, Task } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import { isPaused, isUpdating } from '../policy.js';
import type { ServiceReconciler } from '../service-reconciler.js';
import { observedRun } from '../slots/observed-run.js';
import { awaitsFirstRun } from '../slots/scheduled-runs.js';
import { hasContainerStarted, isTaskEnded, isTaskRunning, isUnfinishedRun } from '../slots/task-state.js';
import { isInTheFuture, parseTime } from '../time.js';
import { CurrentTasks } from '../updates/current-tasks.js';
import { stackServicesOf } from '../updates/stack-services.js';

/** Time for a new database to initialise its files. A dependency may also never listen, or only after the job. */
const firstPort_ms = 30_000;

/**
 * Why new tasks of the service get no node yet: the first thing in `shoal.depends-on` that is not ready. Undefined if there is none.
 *
 * The order counts for the first start only: a service keeps running, is restarted and is scaled while what it depends on fails. Jobs count once more
 * for each new version of the service, so that a migration runs before the update that needs it. A new version also waits for updates of services that
 * are named with `restart`.
 */
export function awaitedDependency(reconciler: ServiceReconciler): Explanation | undefined {
  const { service, slots, specMatch, plan } = reconciler;
  const { view } = reconciler.context;
  const dependencies = dependenciesOf(service.Spec?.Labels ?? {});
  const earlier = earlierJobOf(reconciler)?.Spec?.Name;
  if (earlier) {
    plan.awaitServices(service.ID, [earlier]);
    const text = `waits for the job ${earlier} of an earlier release to end. To interrupt it, run "shoal service rm ${earlier}" and deploy again`;
    return explained(text, reason('earlier-job', { service: earlier }));
  }
  if (dependencies.length === 0) return undefined;
  const tasks = [...slots.values()].flatMap((slot) => [...slot.tasks()]);
  const started = lastStartedVersion(reconciler);
  const hasRun = started > 0;
  // A rollback gives what runs another SpecVersion, and is no new version if the update has started nothing.
  const isBack = tasks.some((task) => task.SpecVersion === started && specMatch.hasPresentSpec(task));
  const hasRunThisVersion = started === service.SpecVersion || isBack || Boolean(service.UpdateStatus?.Restart);
  const missing = dependencies.find(({ service: name, condition, restart = false }) => {
    const isSkipped = condition === 'completed' && skipsJobs(service);
    const dependency = view.byName('Service', name);
    if (dependency === undefined) return !isSkipped && (!hasRun || name === removedJobOf(view, service));
    // A stack starts in order. The replicas that a paused update has left need none of its jobs.
    if (service.Stop && dependency.Stop && (condition === 'completed' || !isReady(view, dependency, condition)))
      return true;
    if (isSkipped || (service.Stop && isPaused(service.UpdateStatus))) return false;
    // Its release has failed, and has ended the job.
    if (dependency.OpenRelease?.Step === 'undone' && isSkippedJob(dependency))
      return dependency.OpenRelease.ID === service.OpenRelease?.ID && !hasRun;
    const isSettled = condition === 'completed' ? hasRunThisVersion : hasRun;
    if (!isSettled && !isReady(view, dependency, condition)) return true;
    if (!hasRun && isTooEarlyForJob(reconciler, dependency, condition)) return true;
    return restart && !hasRunThisVersion && isBeingUpdated(view, dependency);
  });
  if (missing === undefined) return undefined;
  plan.awaitServices(
    service.ID,
    dependencies.map((dependency) => dependency.service),
  );
  return describe(view, missing);
}

/** A job that the service's new version was to wait for, and that was removed from their release before that version had a task. */
export function removedJobOf(view: View, { ID, Spec, SpecVersion, OpenRelease }: Service): string | undefined {
  if (!view.get('Release', OpenRelease?.ID ?? '')?.ServiceIDs.some((id) => !view.get('Service', id))) return undefined;
  const hasBegun = (task: Task) => task.SpecVersion === SpecVersion && task.NodeID !== '';
  if ([...view.tasksOfService(ID)].some(hasBegun)) return undefined;
  const jobs = dependenciesOf(Spec!.Labels).filter(({ condition }) => condition === 'completed');
  return jobs.find(({ service }) => !view.byName('Service', service))?.service;
}

/** A job of the stack that an earlier release has begun, while the service's release has yet to start a task. */
function earlierJobOf({ service, context, nodes }: ServiceReconciler): Service | undefined {
  const { view } = context;
  const { ID, Step } = service.OpenRelease ?? {};
  const isEarlier = (job: Service, task: Task) =>
    !isOfIteration(task, currentIterationOf(job)) ||
    (job.ID !== service.ID && (job.OpenRelease?.ID !== ID || isSkippedJob(job)));
  const isRunning = (job: Service) =>
    [...view.tasksOfService(job.ID)].some((task) => isUnfinishedRun(nodes, task) && isEarlier(job, task));
  if (isReleaseJob(service) && isRunning(service)) return service;
  if (Step !== 'applied' || !(hasNewTaskSpec(service) || isReleaseJob(service))) return undefined;
  const job = stackServicesOf(view, service).find((one) => isReleaseJob(one) && isRunning(one));
  const hasBegun = (task: Task) => task.SpecVersion === service.SpecVersion && task.Status?.RunningAt;
  return job && (isReleaseJob(service) || ![...view.tasksOfService(service.ID)].some(hasBegun)) ? job : undefined;
}

/** A job that has only one attempt does not spend it on a database that is being replaced, or does not listen yet. */
function isTooEarlyForJob(job: ServiceReconciler, dependency: Service, condition: DependencyCondition): boolean {
  if (!isReleaseJob(job.service) || !isNeverRestarted(job.service) || hasEndingRuns(dependency.Spec)) return false;
  if (openCanariesOf(dependency)) return false; // they may wait for a person
  const { view } = job.context;
  const tasks = [...view.tasksOfService(dependency.ID)].filter(
    (task) => isDesiredUp(task) && hasContainerStarted(task),
  );
  const current = new CurrentTasks(view);
  if (isBeingUpdated(view, dependency) && tasks.some((task) => !current.has(dependency, task))) return true;
  if (condition !== 'started' || tasks.length === 0 || tasks.some(mayListen)) return false;
  const starts_ms = tasks.map(({ Status }) => parseTime(Status!.RunningAt || Status!.AppliedAt) ?? 0);
  const until_ms = Math.min(...starts_ms) + firstPort_ms;
  if (until_ms <= job.now || isInTheFuture(until_ms - firstPort_ms, job.now)) return false;
  job.wakeAt(until_ms);
  return true;
}

const mayListen = (task: Task) => isTaskReady(task) && task.Status!.Listening?.Ports.length !== 0;

/** The latest SpecVersion that the service has run with; 0 if it has not run. */
export const lastStartedVersion = ({ service, slots }: ServiceReconciler): number =>
  Math.max(rememberedStart(service), latestStart([...slots.values()].flatMap((slot) => [...slot.tasks()])));

/** The latest SpecVersion that one of the tasks has run with; 0 if none has. */
function latestStart(tasks: Iterable<Task>): number {
  let version = 0;
  for (const task of tasks)
    if (task.Status?.RunningAt || isComplete(task)) version = Math.max(version, task.SpecVersion);
  return version;
}

/** A job without a schedule runs when a user says so, and each time is a first start. */
const startsAnew = ({ JobStatus, ScheduleStatus }: Service): boolean => JobStatus !== null && ScheduleStatus === null;
const rememberedStart = (service: Service): number => (startsAnew(service) ? 0 : service.StartedSpecVersion);

/** Remembers that the service has started, before the tasks that show it are removed: when it goes idle, or with its next run. */
export function recordStart(reconciler: ServiceReconciler): void {
  const { service, context, plan } = reconciler;
  if (dependenciesOf(service.Spec?.Labels ?? {}).length === 0 || startsAnew(service)) return;
  const tasks = [...context.view.tasksOfService(service.ID)];
  const StartedSpecVersion = latestStart(tasks.filter((task) => isTaskEnded(task) || !isDesiredUp(task)));
  if (StartedSpecVersion > service.StartedSpecVersion && plan.mayWriteService())
    reconciler.writeService({ StartedSpecVersion });
}

/** Whether an update is in progress, or about to begin. */
function isBeingUpdated(view: View, service: Service): boolean {
  if (isUpdating(service.UpdateStatus)) return true;
  if (service.UpdateStatus !== null || isJob(service.Spec?.Mode)) return false;
  const current = new CurrentTasks(view);
  const tasks = [...view.tasksOfService(service.ID)].filter(isDesiredUp);
  // No update begins for a slot whose successor has failed and is restarted, as after a paused update was deployed again.
  const retried = tasks.filter((task) => task.StartAfter !== '' && current.has(service, task));
  const slots = new Set(retried.map(({ Name }) => Name));
  return tasks.some((task) => !current.has(service, task) && !slots.has(task.Name));
}

function describe(view: View, dependency: ServiceDependency): Explanation {
  const { service, condition } = dependency;
  const found = view.byName('Service', service);
  const text = describeDependency(dependency);
  if (found === undefined)
    return explained(`${text}; there is no such service yet`, reason('dependency-missing', { service, condition }));
  return isReady(view, found, condition) && isBeingUpdated(view, found)
    ? explained(`waits for ${service} to be updated`, reason('dependency', { service, condition: 'updated' }))
    : explained(text, reason('dependency', { service, condition }));
}

function isReady(view: View, service: Service, condition: DependencyCondition): boolean {
  const iteration = currentIterationOf(service);
  const tasks = [...view.tasksOfService(service.ID)].filter(
    (task) => task.DesiredState !== 'remove' && isOfIteration(task, iteration),
  );
  // What is switched off will never start, and what is between its runs perhaps not for months.
  if (service.Spec?.Mode?.Replicated?.Replicas === 0 || awaitsFirstRun(service) || isSkippedJob(service)) return true;
  if (service.ScheduleStatus !== null && hasEndingRuns(service.Spec)) {
    const run = service.ScheduleStatus.Runs.findLast(({ StartedAt }) => StartedAt !== '');
    if (run ? observedRun(service, run, tasks).State !== 'running' : iteration !== undefined) return true;
  }
  if (condition === 'completed') return hasCompleted(view, service, tasks);
  if (tasks.some(isComplete)) return true; // a job, or a service that runs once
  return tasks.some(
    (task) =>
      isDesiredUp(task) &&
      (condition === 'started' ? hasContainerStarted(task) : isTaskRunning(task) && !isRestarting(task)),
  );
}

const isComplete = ({ Status }: Task): boolean => Status?.State === 'complete';

function hasCompleted(view: View, { Spec }: Service, tasks: readonly Task[]): boolean {
  const global = isGlobal(Spec?.Mode);
  const done = completedSlots(tasks, global);
  if (Spec?.Mode?.ReplicatedJob) return done.size >= totalCompletions(Spec.Mode.ReplicatedJob);
  // A slot whose task has failed, or was interrupted, still has its work to do, unless that is for a node that is to get no task any more.
  const matches = constraintMatcher(Spec?.TaskTemplate?.Placement?.Constraints ?? []);
  const isExcused = ({ NodeID }: Task) => {
    const node = view.get('Node', NodeID);
    return global && (node === undefined || node.Spec?.Availability === 'drain' || !matches(node));
  };
  const isOver = (task: Task) => isTaskEnded(task) || !isDesiredUp(task);
  return done.size > 0 && tasks.every((task) => isOver(task) && (done.has(slotKeyOf(task, global)) || isExcused(task)));
}
