import { observedRuns } from '../../manager/reconcile/slots/observed-run.js';
import {
  atRest,
  type FeatureStatus,
  type JudgedService,
  type Judgement,
  serviceProblem,
} from '../../manager/status/judgement.js';
import { isUnplaced } from '../../manager/status/slow-starts.js';
import { hasReason } from '../../model/reasons/reasons.js';
import { isSuspended } from '../../model/service/downtime.js';
import { scheduleOf } from '../../model/service/schedule.js';
import { isJob } from '../../model/service/service-mode.js';
import type { Problem } from '../../model/status/report.js';
import { describeNextRun, hasTaskFailed } from '../../model/status/rollout.js';
import type { ScheduledRun, Task } from '../../model/types.js';
import type {} from './problem-codes.js';

/** With the default restart policy a run whose tasks fail never ends. */
const failures_max = 3;

export const schedulesStatus: FeatureStatus = {
  judge(given, of) {
    const schedule = scheduleOf(of.service);
    if (schedule === undefined || isSuspended(of.service)) return given;
    const runs = observedRuns(of.view, of.service);
    const found = schedule.replicas === undefined ? given : withoutPauseByRun(given);
    const failure = runProblem(of, runs);
    // Runs have an outcome of their own.
    const finalFailure = runs.length === 0 ? found.finalFailure : undefined;
    const problems = failure
      ? [failure, ...found.problems.filter(({ Code }) => !ofTasks.includes(Code))]
      : found.problems;
    // A service of swarm-cronjob may have tasks that no run has started.
    const hasEnded = isJob(of.service.Spec?.Mode) || ['stopped', 'complete', 'failed'].includes(found.health.State);
    const next_ms = schedule.isSuspended ? undefined : schedule.times.next(of.now_ms);
    const NextStart = next_ms === undefined ? undefined : new Date(next_ms).toISOString();
    const validUntil_ms = Math.min(found.validUntil_ms, next_ms ?? Number.POSITIVE_INFINITY);
    const waiting = runs.at(-2)?.State === 'replaced' ? withDependencyWaits(of, found.waiting) : found.waiting;
    const judged = { ...found, health: { ...found.health, NextStart }, finalFailure, problems, waiting, validUntil_ms };
    if (runs.some(({ State }) => State === 'running')) return withStartingAsUp(judged);
    if (!hasEnded || finalFailure) return judged;
    const resting = atRest(judged, 'scheduled', describeNextRun(NextStart));
    return { ...resting, problems: problems.filter(({ Code }) => !ofTasks.includes(Code)) };
  },
  rollout(found, of, { health: { State, Message = '', Update } }) {
    if (scheduleOf(of.service) === undefined) return found;
    const withRuns = { ...found, Runs: observedRuns(of.view, of.service), Update: Update && found.Update };
    if (State !== 'scheduled') return withRuns;
    return { ...withRuns, IsReached: true, Waiting: undefined, Note: { Subject: 'schedule', Message } };
  },
  gauges: {
    shoal_service_last_run_failed: {
      help: 'Whether the last run of a service with a schedule failed or was missed, or the current run has failed three times',
      read: (service, { problems }) =>
        scheduleOf(service) && Number(problems.some(({ Code }) => Code === 'run-failed')),
    },
  },
};

/** Problems that the outcome of a run takes the place of. */
const ofTasks = ['tasks-failing', 'service-failed', 'replicas-missing'];

/** A wait for another service is usually reported once it has lasted. Runs that replace each other sooner would wait for ever unreported. */
function withDependencyWaits({ view, service }: JudgedService, waiting: readonly Task[]): Task[] {
  const isWaiting = (task: Task) => isUnplaced(task) && hasReason(task.Status, 'dependency');
  const known = new Set(waiting.map(({ ID }) => ID));
  return [...waiting, ...[...view.tasksOfService(service.ID)].filter((task) => isWaiting(task) && !known.has(task.ID))];
}

/** To start its tasks is part of every run. */
function withStartingAsUp(found: Judgement): Judgement {
  if (found.health.State !== 'starting' || found.problems.length > 0) return found;
  return { ...found, health: { ...found.health, State: 'running', IsUp: true, Shortages: [] } };
}

/** The tool swarm-cronjob starts a run by an update, which pauses when the task ends, however well. */
function withoutPauseByRun(found: Judgement): Judgement {
  const { State, IsByUser, Culprit } = found.health.Update ?? {};
  if (State !== 'paused' || IsByUser || (Culprit && Culprit.State !== 'complete')) return found;
  const problems = found.problems.filter(({ Code }) => Code !== 'update-paused');
  return { ...found, problems, health: { ...found.health, Update: undefined } };
}

function runProblem({ view, service }: JudgedService, runs: readonly ScheduledRun[]): Problem | undefined {
  const last = runs.findLast(({ State }) => State !== 'running' && State !== 'skipped');
  const { StartedAt } = runs.findLast((run) => run.StartedAt !== '') ?? {};
  const failed = [...view.tasksOfService(service.ID)]
    .filter((task) => StartedAt !== undefined && hasTaskFailed(task) && task.CreatedAt >= StartedAt)
    .sort((a, b) => b.CreatedIndex - a.CreatedIndex);
  const isStuck = failed.length >= failures_max && runs.some(({ State }) => State === 'running');
  if (!isStuck && last?.State !== 'failed' && last?.State !== 'missed') return undefined;
  const name = service.Spec?.Name;
  const outcome = last?.State === 'missed' ? 'was missed' : 'failed';
  return serviceProblem('run-failed', service, {
    Severity: 'error',
    Message: isStuck ? `The run of ${name} keeps failing` : `The last run of ${name} ${outcome}`,
    Details: (isStuck ? failed[0]?.Status?.Err : last?.Message) ?? '',
    Remedy: 'The problem clears when a run completes. To list the runs:',
    Command: `shoal service runs ${name}`,
    Facts: failed[0] ? { task: failed[0].ID } : {},
  });
}
