import { hasReason } from '../../../../../src/model/reasons/reasons.js';
import type { Service, Task } from '../../../../../src/model/types.js';
import { cannotRun, imageOf, isJob, qualityOf, versionOf } from '../versions.js';
import type { Moment } from './promise.js';

// What a release adds to the rules of an update.

const isBack = ({ OpenRelease }: Service) => OpenRelease?.Step === 'compared' || OpenRelease?.Step === 'undone';

/** The release has swapped the service's two specs. */
export const hasSwapped = (service: Service, before: Service): boolean =>
  Boolean(service.OpenRelease && before.OpenRelease) && isBack(service) !== isBack(before);

/** The release has given the service another step, or the owner's update back. */
export const isStepOfRelease = (service: Service, before: Service): boolean =>
  Boolean(before.OpenRelease) && service.OpenRelease?.Step !== before.OpenRelease?.Step;

/** The fault that its release names is true: a version that is not good, a task without a node, or a job that was cut off. */
export function hasTrueFault({ view }: Moment, before: Service): boolean {
  const fault = view.get('Release', before.OpenRelease?.ID ?? '')?.Fault;
  const culprit = view.get('Service', fault?.ServiceID ?? '');
  if (culprit === undefined) return false;
  const tasks = [...view.tasksOfService(culprit.ID)];
  const specs = [culprit.Spec, culprit.OpenRelease?.OtherSpec ?? null];
  if (hasReason(fault, 'release-unplaced')) return true; // a promise of placement says that tasks wait for true reasons
  if (specs.some((spec) => spec && qualityOf(versionOf(spec)) !== 'good')) return true;
  const isCutOff = ({ NodeID, Status }: Task) =>
    Status?.State === 'shutdown' && Status.RunningAt !== '' && view.get('Node', NodeID)?.Spec?.Availability === 'drain';
  return (
    isJob(culprit) &&
    tasks.some((task) => cannotRun(imageOf(task.Spec)) || hasReason(task.Status, 'interrupted') || isCutOff(task))
  );
}
