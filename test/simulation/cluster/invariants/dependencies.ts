import assert from 'node:assert/strict';
import { factsOf } from '../../../../src/model/reasons/reasons.js';
import { isFinal, isLaterState } from '../../../../src/model/task/task-states.js';
import type { Service, Task } from '../../../../src/model/types.js';
import type { Commit, View } from '../../../../src/store/view.js';
import { hasOneAttempt, isSkippedByRollback } from './release-jobs.js';
import { plansUnderWay_max } from './stale-plans.js';

// What must hold of `shoal.depends-on`, said anew and simply: nothing of src/manager/reconcile is used, nor what it remembers in a service.

/** No service starts for the first time before the one that it depends on. To be told every commit of every manager. */
export class FirstStartInvariants {
  private seen = 0;
  /** Services of which a task has started, though it may be gone by now. */
  private readonly started = new Set<string>();
  /** By service: the last entry before which a rollback had it skipped. */
  private readonly skippedUntil = new Map<string, number>();

  check(view: View, { index, changes, origin }: Commit): void {
    if (index <= this.seen) return;
    this.seen = index;
    if (origin === 'snapshot') return; // of what happened in between only the end is seen
    for (const { kind, id, before, after } of changes) {
      if (kind === 'Service' && before && isSkippedByRollback(before as Service)) this.skippedUntil.set(id, index);
      if (kind !== 'Task' || after === undefined) continue;
      const [was, is] = [before as Task | undefined, after as Task];
      if (hasStarted(is)) this.started.add(is.ServiceID);
      if (is.NodeID === '' || (was?.NodeID ?? '') !== '') continue;
      const isEarly = this.mustWait(view, index, view.get('Service', is.ServiceID));
      assert.ok(!isEarly, `entry ${index}: ${is.Name} is placed before what it waits for has started`);
    }
  }

  private mustWait(view: View, index: number, service: Service | undefined): boolean {
    const { name } = dependencyOf(service);
    if (service?.Release?.SkipsJobs && service.Spec?.Labels['shoal.depends-on']?.includes(':completed')) return false;
    if (service === undefined || name === undefined || this.hasHadFirstStart(view, service)) return false;
    const awaited = view.byName('Service', name);
    // It may have been removed just now.
    const tasks = awaited
      ? [...view.tasksOfService(awaited.ID)]
      : [...view.list('Task')].filter(({ ServiceName }) => ServiceName === name);
    if (
      awaited !== undefined &&
      (isSwitchedOff(awaited) || this.isSkipped(awaited, index) || isBetweenRuns(awaited, tasks, index))
    )
      return false;
    // What ran when the plan was made may have ended since.
    return !tasks.some(hasStarted);
  }

  /** Now, or when the plan of the entry was made. */
  private isSkipped(service: Service, index: number): boolean {
    const until = this.skippedUntil.get(service.ID) ?? Number.NEGATIVE_INFINITY;
    return isSkippedByRollback(service) || index - until <= plansUnderWay_max;
  }

  /** Each run of a job without a schedule is a first start. */
  private hasHadFirstStart(view: View, { ID, JobStatus, ScheduleStatus }: Service): boolean {
    const startsAnew = JobStatus !== null && ScheduleStatus === null;
    return startsAnew ? [...view.tasksOfService(ID)].some(hasStarted) : this.started.has(ID);
  }
}

/** Why the task, which says that it waits for another service, need not; undefined when it is right to wait. */
export function awaitsWithoutReason(view: View, task: Task): string | undefined {
  const { name = '', restarts } = dependencyOf(view.get('Service', task.ServiceID));
  const awaited = view.byName('Service', name);
  if (awaited === undefined) return undefined;
  const says = `${task.Name} ${task.Status?.Err}`;
  if (factsOf(task.Status, 'dependency')?.condition === 'updated') {
    const isUpdating = ['updating', 'rollback_started'].includes(awaited.UpdateStatus?.State ?? '');
    return (restarts || hasOneAttempt(view.get('Service', task.ServiceID)!)) && isUpdating
      ? undefined
      : `${says}, and has no update to wait for`;
  }
  const isThere = [...view.tasksOfService(awaited.ID)].some(
    ({ DesiredState, Status }) => DesiredState === 'running' && Status?.State === 'running',
  );
  return isThere ? `${says}, which runs` : undefined;
}

function dependencyOf(service: Service | undefined): { name: string | undefined; restarts: boolean } {
  const [name, , restart] = service?.Spec?.Labels['shoal.depends-on']?.split(':') ?? [];
  return { name, restarts: restart !== undefined };
}

const hasStarted = ({ Status }: Task): boolean => isLaterState(Status?.State ?? '', 'ready');

/** Without tasks on purpose, now or when the last plan was made. */
const isSwitchedOff = ({ Spec, PreviousSpec }: Service): boolean =>
  [Spec, PreviousSpec].some((spec) => spec?.Mode?.Replicated?.Replicas === 0);

/** Now, or when the plan of the entry was made. */
function isBetweenRuns({ ScheduleStatus }: Service, tasks: readonly Task[], index: number): boolean {
  const isUnderWay = ({ DesiredState, Status, CreatedIndex }: Task) =>
    !isLaterState(DesiredState, 'complete') &&
    !isFinal(Status?.State ?? '') &&
    CreatedIndex < index - plansUnderWay_max;
  return ScheduleStatus !== null && !tasks.some(isUnderWay);
}
