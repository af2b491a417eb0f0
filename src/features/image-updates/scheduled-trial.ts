import { completedUpdate } from '../../manager/reconcile/policy.js';
import { observedRuns } from '../../manager/reconcile/slots/observed-run.js';
import { isOwnImageUpdate } from '../../model/service/image-following.js';
import { isScheduledJob } from '../../model/service/schedule-labels.js';
import type { ScheduledRun, Service } from '../../model/types.js';
import type { View } from '../../store/view.js';
import { followedImageAfterRollback, followedImageOf } from './followed-image.js';

// A scheduled job has no rolling update that could fail: its next run tries the image.

/** The runs that have completed or failed, before and since the leader gave the job its image. Undefined: that is not its last update. */
function runsAroundUpdate(view: View, service: Service): { before: ScheduledRun[]; since: ScheduledRun[] } | undefined {
  if (!isScheduledJob(service.Spec!.Labels) || !isOwnImageUpdate(service) || !service.PreviousSpec) return undefined;
  const ended = observedRuns(view, service).filter(({ State }) => State === 'complete' || State === 'failed');
  const isSince = ({ StartedAt }: ScheduledRun) =>
    Date.parse(StartedAt) >= Date.parse(followedImageOf(service).TakenAt);
  return { before: ended.filter((run) => !isSince(run)), since: ended.filter(isSince) };
}

/** Whether it is a scheduled job of which no run has ended with the image that the leader gave it. */
export const awaitsTrialRun = (view: View, service: Service): boolean =>
  runsAroundUpdate(view, service)?.since.length === 0;

/**
 * The job with its image from before, if the last run with that one has completed and the first with the leader's has failed. Jobs also fail for
 * other causes, so nothing less speaks against an image. `now_ms`: milliseconds since 1970.
 */
export function afterFailedFirstRun(view: View, service: Service, now_ms: number): Service | undefined {
  const { before = [], since = [] } = runsAroundUpdate(view, service) ?? {};
  if (before.at(-1)?.State !== 'complete' || since.length !== 1 || since[0]?.State !== 'failed') return undefined;
  const [{ Reasons }, Message] = [since[0], 'update rolled back, since the first run with its image has failed'];
  return {
    ...service,
    Spec: service.PreviousSpec,
    PreviousSpec: null,
    PreviousSpecVersion: 0,
    RegistryAuth: service.PreviousRegistryAuth,
    UpdateStatus: { ...completedUpdate(now_ms), State: 'rollback_completed', Message, Reasons },
    FollowedImage: followedImageAfterRollback(service, service.PreviousSpec, now_ms, Reasons),
    BackgroundWrites: null,
  };
}
