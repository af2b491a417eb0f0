import { runs_max } from '../../../../../src/features/schedules/runs.js';
import type { Service } from '../../../../../src/model/types.js';
import { isWanted } from '../../../../helpers/wanted-task.js';
import { period_ms } from '../features.js';
import { cannotRun, imageOf, isCronjob, isJob, isScheduled, labelOf, replicasOf, versionOf } from '../versions.js';
import { isRollbackAfterFailure } from './own-writes.js';
import { type GuidePromise, isUnplaced, type Moment } from './promise.js';

/** An election, and a plan. */
const late_ms_max = 8_000;

const runsOf = ({ ScheduleStatus }: Service) => ScheduleStatus?.Runs ?? [];

function newRuns(service: Service, before: Service) {
  const known = runsOf(before).map(({ PlannedAt, StartedAt }) => PlannedAt + StartedAt);
  return runsOf(service).filter(({ PlannedAt, StartedAt }) => !known.includes(PlannedAt + StartedAt));
}

function keepsReplicas({ service }: Moment, before: Service) {
  const [was, is] = [replicasOf(before), replicasOf(service)];
  return isCronjob(service) && is !== was && `it had ${was}, and has ${is}`;
}

export const runPromises: readonly GuidePromise[] = [
  {
    says: 'schedules: there is one run for each planned time',
    onOwnWrite({ service, now }, before) {
      const [run, second] = newRuns(service, before);
      if (run === undefined) return false;
      const plannedAt = Date.parse(run.PlannedAt);
      const isRepeated = second !== undefined || runsOf(before).some(({ PlannedAt }) => PlannedAt === run.PlannedAt);
      const isDue = plannedAt % period_ms === 0 && plannedAt <= now;
      return (isRepeated || !isDue) && `a run for ${run.PlannedAt || 'no time'} begins`;
    },
    atRest({ service, now, past }) {
      const due = now - late_ms_max - ((now - late_ms_max) % period_ms);
      const times = runsOf(service).map(({ PlannedAt }) => Date.parse(PlannedAt));
      // If runs in progress fill the history, it keeps only the latest that was skipped.
      const isFull = runsOf(service).filter(({ State }) => State === 'running').length >= runs_max;
      const isDecided = times.includes(due) || (isFull && times.includes(due + period_ms));
      return (
        isScheduled(service) && due > past.changedAt && !isDecided && `there is none for ${new Date(due).toISOString()}`
      );
    },
  },
  {
    says: 'schedules: a service with a schedule has tasks only at its planned times',
    onTask({ service, tasks, now, past }, task, before) {
      if (before !== undefined || !isScheduled(service)) return false;
      const starts = [past.forcedAt, ...runsOf(service).map(({ StartedAt }) => Date.parse(StartedAt))];
      // While a run goes on, an update replaces its tasks.
      const goesOn = tasks.some((other) => other !== task && isWanted(other));
      const isOfRun = isCronjob(service)
        ? starts.some((start) => now - start < late_ms_max) || task.ReplacesTaskID !== '' || goesOn
        : runsOf(service).some(({ Iteration }) => Iteration === task.JobIteration?.Index);
      return !isOfRun && `${task.Name} belongs to no run`;
    },
  },
  {
    says: 'schedules: updates apply from the next run on, which has as many tasks as the service has replicas',
    atRest({ service, tasks, past }) {
      const image = versionOf(service.Spec);
      if (!isScheduled(service) || cannotRun(image) || tasks.some(isUnplaced)) return false;
      const count =
        service.Spec?.Mode?.ReplicatedJob?.TotalCompletions ?? Number(labelOf(service, 'swarm.cronjob.replicas') ?? 1);
      const completed = tasks.filter(
        (task) =>
          Date.parse(task.CreatedAt) > past.changedAt &&
          task.Status?.State === 'complete' &&
          imageOf(task.Spec) === image,
      );
      const slots = new Set(completed.map(({ Name }) => Name)).size;
      return slots < count && `${slots} of ${count} tasks of ${image} have completed since`;
    },
  },
  {
    says: 'schedules: deployments and rollbacks keep the replicas that runs have set',
    onUserWrite: keepsReplicas,
    onOwnWrite: (moment, before) => isRollbackAfterFailure(moment.service, before) && keepsReplicas(moment, before),
  },
  {
    says: 'compose: a job without a schedule runs again only by an update or a deployment',
    onOwnWrite: ({ service }, before) =>
      isJob(service) &&
      !isScheduled(service) &&
      service.JobStatus?.JobIteration?.Index !== before.JobStatus?.JobIteration?.Index &&
      'it runs again',
  },
];
