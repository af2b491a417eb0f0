import { completedUpdate } from '../../manager/reconcile/policy.js';
import { hasUntriedUpdate } from '../../manager/reconcile/updates/own-changes.js';
import { isEndingCronjob } from '../../model/service/cronjob.js';
import { nextJobStatus } from '../../model/service/job-iterations.js';
import type { Service } from '../../model/types.js';
import type { View } from '../../store/view.js';
import { isAutoscaled, isScheduledJob } from '../settings.js';
import { endOfDigest, followedImageOf, noFollowedImage } from './followed-image.js';
import { awaitsTrialRun } from './scheduled-trial.js';
import { imageOfSpec, withImageNamed } from './spec-image.js';

/** A stack's rollback to an image from before so many updates brings that one. */
const replaced_max = 100;

/**
 * A service that is not busy, as `service update --image` would store it. From there on the update is planned as any other.
 * `image`: `repository:tag@digest`, which needs no pin. `now_ms`: milliseconds since 1970.
 */
export function withImageTaken(view: View, service: Service, image: string, now_ms: number): Service {
  const spec = service.Spec!;
  const isBetweenRuns = isScheduledJob(spec.Labels) || isEndingCronjob(spec);
  // A rollback must lead to a spec that has run.
  const isIdle = isAutoscaled(spec.Labels) && spec.Mode?.Replicated?.Replicas === 0;
  const isUntried = isIdle ? hasUntriedUpdate(service) : awaitsTrialRun(view, service);
  const { RolledBack, Replaced: earlier } = followedImageOf(service);
  const Replaced = [...new Set([...earlier, endOfDigest(imageOfSpec(spec)!.digest)])].slice(-replaced_max);
  const TakenAt = new Date(now_ms).toISOString();
  return {
    ...service,
    Spec: withImageNamed(spec, image),
    ...(!isUntried && { PreviousSpec: spec, PreviousRegistryAuth: service.RegistryAuth }),
    UpdateStatus: isBetweenRuns ? completedUpdate(now_ms) : null,
    JobStatus: isBetweenRuns ? service.JobStatus : nextJobStatus(spec, now_ms, service),
    FollowedImage: { ...noFollowedImage, TakenAt, IsOnTrial: true, RolledBack, Replaced },
    BackgroundWrites: null, // a client that has missed this would send the image from before
  };
}
