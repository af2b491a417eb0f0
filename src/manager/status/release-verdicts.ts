import { isOneOf } from '../../model/collections.js';
import { type Explanation, explained, hasReason, reason } from '../../model/reasons/reasons.js';
import { dependenciesOf } from '../../model/service/depends-on.js';
import { openReleaseOf, runSameBuild } from '../../model/service/release.js';
import { isReleaseJob } from '../../model/service/release-jobs.js';
import { isScheduledJob } from '../../model/service/schedule-labels.js';
import { isJob } from '../../model/service/service-mode.js';
import { stackOf } from '../../model/service/stack-label.js';
import { failures_max } from '../../model/status/rollout.js';
import { isDesiredUp } from '../../model/task/task-states.js';
import type { Service } from '../../model/types.js';
import { restartPolicyOf } from '../reconcile/policy.js';
import { judgeProgress } from './judge-service.js';
import type { JudgedService } from './judgement.js';
import { ServiceSlots } from './service-slots.js';

// Releases that fail because of another service. The leader acts on these verdicts, and commands wait until it has.

/** A worker without replicas may fail weeks after its deployment. The services that have worked since then stay. */
const follow_ms_max = 3_600_000;

/** `peers` include the other services of its deployment. */
export function verdictByOthers(of: JudgedService, peers: readonly Service[]): Explanation | undefined {
  const { Release, PreviousSpec, Spec, LastChange } = of.service;
  if (!isOneOf(Release?.State, ['open', 'settled'])) return undefined;
  if (Release!.State === 'settled' && of.now_ms - Date.parse(LastChange?.At ?? '') > follow_ms_max) return undefined;
  const follows =
    Release!.DeploymentID !== '' && PreviousSpec !== null && (!isJob(Spec!.Mode) || isScheduledJob(Spec!.Labels));
  const sameBuild = follows ? peers.filter((other) => runSameBuild(of.service, other)) : [];
  const jobs = openReleaseOf(of.service) ? [...awaitedJobsOf(of), ...sameBuild.filter(isReleaseJob)] : [];
  const [failure] = jobs.flatMap((service) => failureOfJob({ ...of, service }, stackOf(of.service)) ?? []);
  const name = sameBuild.find((one) => one.Release!.State === 'rolled-back')?.Spec?.Name;
  if (failure || name === undefined) return failure;
  return explained(`the rollback of ${name}, which runs the same build`, reason('same-build', { service: name }));
}

/** The jobs that the service's new tasks wait for, also through other jobs. */
export function awaitedJobsOf({ view, service }: JudgedService): Service[] {
  const found = new Set([service]);
  for (const { ID, Spec } of found) {
    const waits = [...view.tasksOfService(ID)].some(
      (task) => isDesiredUp(task) && hasReason(task.Status, 'dependency'),
    );
    for (const { service: name } of waits ? dependenciesOf(Spec!.Labels) : []) {
      const other = view.byName('Service', name);
      if (other && isJob(other.Spec!.Mode)) found.add(other);
    }
  }
  return [...found].slice(1);
}

/** The text is for readers of `stack`, who may have no right to the errors of another one. */
function failureOfJob(of: JudgedService, stack: string): Explanation | undefined {
  const slots = new ServiceSlots(of);
  const { FinalFailure, Failures } = judgeProgress(slots);
  // While tasks wait for a job that is retried for ever, nothing can replace those of the old release.
  const keepsFailing =
    restartPolicyOf(of.service).maxAttempts === 0 &&
    slots.all.some((slot) => !slots.isComplete(slot) && slots.recentFailures(slot).length >= failures_max);
  if (!FinalFailure && !keepsFailing) return undefined;
  const service = of.service.Spec!.Name;
  const cause = FinalFailure?.Message ?? (Failures[0]?.Err || 'it keeps failing');
  const details = stackOf(of.service) === stack ? `: ${cause}` : '';
  return explained(`the failure of job ${service}${details}`, reason('release-job-failed', { service }));
}
