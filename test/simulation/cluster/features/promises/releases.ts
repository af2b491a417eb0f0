import { factsOf, hasReason } from '../../../../../src/model/reasons/reasons.js';
import type { Service, Task } from '../../../../../src/model/types.js';
import { cannotRun, dependencyOf, failureActionOf, imageOf, isJob, versionOf } from '../versions.js';
import { isUnplaced, type Moment } from './promise.js';

// What a release adds to the rules of an update.

/** The leader has judged its release, possibly after the update had completed. */
export const isFailing = ({ Release }: Service) => Release?.State === 'failing';

export const rollsBackByDefault = (service: Service) =>
  service.Release?.RollsBack === true && (service.Release.State === 'open' || isFailing(service));

/** The failed release may have written to a volume, and its spec does not ask for this rollback. */
export function mayHaveMigrated({ service, tasks }: Moment, before: Service): boolean {
  const isUnasked = isFailing(before) || (rollsBackByDefault(before) && failureActionOf(before) !== 'rollback');
  if (!isUnasked || !before.Spec?.TaskTemplate?.ContainerSpec?.Mounts.length) return false;
  const { MayHaveMigrated, FormerSpecVersion } = before.Release!;
  const hasRun = tasks.some(
    ({ SpecVersion, NodeID, Status }) =>
      SpecVersion > FormerSpecVersion && NodeID !== '' && Status?.State !== 'rejected' && !Status?.IsDataUnchanged,
  );
  return service.Release?.MayHaveMigrated === true && (MayHaveMigrated || hasRun);
}

/** The release has failed for want of a node or of a job, and that is true. */
export function couldNotStart({ view, tasks }: Moment, before: Service): boolean {
  if (!isFailing(before) || !tasks.some(isUnplaced)) return false;
  if (hasReason(before.Release, 'release-unplaced'))
    return tasks.every(({ SpecVersion, NodeID }) => SpecVersion <= before.Release!.FormerSpecVersion || NodeID === '');
  const job = view.byName('Service', factsOf(before.Release, 'release-job-failed')?.service ?? '');
  if (job === undefined || !isJob(job) || dependencyOf(before) === undefined) return false;
  const hasFailed = ({ Spec, Status }: Task) =>
    cannotRun(imageOf(Spec)) || hasReason(Status, 'interrupted') || hasReason(Status, 'release-unplaced');
  const isCutOff = ({ NodeID, Status }: Task) =>
    Status?.State === 'shutdown' && Status.RunningAt !== '' && view.get('Node', NodeID)?.Spec?.Availability === 'drain';
  return (
    cannotRun(versionOf(job.Spec)) || [...view.tasksOfService(job.ID)].some((task) => hasFailed(task) || isCutOff(task))
  );
}
