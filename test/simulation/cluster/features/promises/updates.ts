import { isDeepStrictEqual } from 'node:util';
import { isWanted } from '../../../../helpers/wanted-task.js';
import { serviceLacks } from '../../invariants/convergence.js';
import { isSkippedByRollback } from '../../invariants/release-jobs.js';
import {
  cannotRun,
  failureActionOf,
  imageOf,
  isJob,
  isPaused,
  isScheduled,
  labelOf,
  qualityOf,
  replicasOf,
  stateOf,
  versionOf,
} from '../versions.js';
import { isRollbackAfterFailure } from './own-writes.js';
import { type GuidePromise, hasFailed, isServing, isUnplaced, type Moment } from './promise.js';
import { hasTrueFault } from './releases.js';

/** The image of the user's latest update, while that is to be tried by canaries first. */
function imageOnTrial({ service, past: { update } }: Moment): string | undefined {
  const isPromoted =
    service.CanaryStatus?.State === 'promoted' && service.CanaryStatus.SpecVersion >= (update?.index ?? 0);
  const hasCanaries =
    labelOf(service, 'shoal.canary.replicas') !== undefined && update?.hadRunningTask && !update.isRollback;
  return hasCanaries && !isPromoted && versionOf(service.Spec) === update.image ? update.image : undefined;
}

export const updatePromises: readonly GuidePromise[] = [
  {
    says: 'services: an update pauses or rolls back only when its tasks fail, or its release has a fault',
    onOwnWrite(moment, before) {
      const { service } = moment;
      const hasStopped = isRollbackAfterFailure(service, before) || (isPaused(service) && !isPaused(before));
      return (
        hasStopped &&
        !hasTrueFault(moment, before) &&
        qualityOf(versionOf(before.Spec)) === 'good' &&
        `${versionOf(before.Spec)}: ${service.UpdateStatus?.Message}`
      );
    },
  },
  {
    says: 'services: a failed update pauses, rolls back or goes on, as its failure action says; the rest is for its release to decide',
    onOwnWrite(moment, before) {
      const { service, past } = moment;
      const stated = before.Spec?.UpdateConfig?.FailureAction;
      const culpritID = moment.view.get('Release', before.OpenRelease?.ID ?? '')?.Fault?.ServiceID ?? service.ID;
      if (before.OpenRelease && (!stated || past.isImageByLeader || culpritID !== service.ID)) return false;
      const action = failureActionOf(before) === 'pause' && past.isImageByLeader ? 'rollback' : failureActionOf(before);
      if (isRollbackAfterFailure(service, before)) return action !== 'rollback' && `it is rolled back with ${action}`;
      const haveCanariesFailed = service.CanaryStatus?.State === 'failed';
      const mayPause =
        action === 'pause' || (action === 'continue' ? haveCanariesFailed : before.PreviousSpec === null);
      return stateOf(service) === 'paused' && !isPaused(before) && !mayPause && `it is paused with ${action}`;
    },
    atRest(moment) {
      const { service, tasks, past } = moment;
      const { image = '', isRollback, replacesNothing } = past.update ?? {};
      if (isJob(service) || isScheduled(service) || isRollback || versionOf(service.Spec) !== image) return false;
      if (replacesNothing && stateOf(service) === '') return false; // no task had got a node, so no update began
      const failed = tasks.find((task) => imageOf(task.Spec) === image && hasFailed(task));
      const goesOn = isPaused(service) || failureActionOf(service) === 'continue';
      return (
        failed && !goesOn && `${failed.Name} of ${image} has failed, and the update is ${stateOf(service) || 'none'}`
      );
    },
  },
  {
    says: 'services: an update is completed only of a version that has run',
    onOwnWrite: ({ service, tasks }, before) =>
      stateOf(service) === 'completed' &&
      stateOf(before) !== 'completed' &&
      failureActionOf(service) !== 'continue' &&
      !isScheduled(service) &&
      cannotRun(versionOf(service.Spec)) &&
      // A release needs only evidence, and its watch finds the crash.
      tasks.some((task) => isWanted(task) && !(service.OpenRelease && task.Status?.Listening?.Ports.length)) &&
      `${versionOf(service.Spec)} is completed`,
  },
  {
    says: 'services: all replicas come to run the present version, or wait for a reason that is true',
    atRest({ view, service, tasks }) {
      const image = versionOf(service.Spec);
      const awaitsUser = isPaused(service) || service.CanaryStatus?.State === 'passed';
      if (isScheduled(service) || cannotRun(image) || awaitsUser) return false;
      if (replicasOf(service) === 0 && service.CanaryStatus?.State === 'starting')
        return tasks.some(isWanted) && 'it has tasks while its canaries wait for replicas';
      const mayBeStale = tasks.some(isUnplaced) || isSkippedByRollback(service);
      const stale = mayBeStale ? undefined : tasks.find((task) => isWanted(task) && imageOf(task.Spec) !== image);
      return serviceLacks(view, service) ?? (stale && `${stale.Name} has ${imageOf(stale.Spec)}, not ${image}`);
    },
  },
  {
    says: 'services: a task that runs the present version on an active node is stopped only to move, to make room, to get a port, or as one too many',
    onTask({ view, service, tasks, wasJustDown }, task, before) {
      if (before === undefined || !isServing(before) || isWanted(task) || isScheduled(service)) return false;
      const node = view.get('Node', task.NodeID);
      const mustLeave =
        node?.Spec?.Availability === 'drain' || node?.Status?.State !== 'ready' || wasJustDown(task.NodeID);
      const isDisplaced = task.Rebalancing === 'moving' || task.PreemptedBy !== '';
      const slots = new Set(tasks.filter(isWanted).map(({ Name }) => Name));
      const isSurplus = !slots.has(task.Name) && slots.size >= (replicasOf(service) ?? Number.POSITIVE_INFINITY);
      const hasSuccessor = tasks.some(
        ({ ReplacesTaskID, CreatedIndex }) => ReplacesTaskID === task.ID && CreatedIndex < view.index,
      );
      // Its move is cancelled, as when a drain ends: the task that it was to replace serves on.
      const isUnneeded = tasks.some(
        (one) => one.ID === task.ReplacesTaskID && isServing(one) && isDeepStrictEqual(one.Spec, task.Spec),
      );
      const isPresent = task.SpecVersion === service.SpecVersion && !before.Status?.Lacking;
      const mayStop = mustLeave || isDisplaced || isSurplus || hasSuccessor || isUnneeded;
      return isPresent && !mayStop && `${task.Name} is stopped`;
    },
  },
  {
    says: 'canaries: until they are promoted, restarts and new replicas get the former version',
    onTask(moment) {
      const image = imageOnTrial(moment);
      const slots = new Set(
        moment.tasks.filter((task) => isWanted(task) && imageOf(task.Spec) === image).map(({ Slot }) => Slot),
      );
      return (
        slots.size > Number(labelOf(moment.service, 'shoal.canary.replicas')) && `the slots ${[...slots]} have ${image}`
      );
    },
  },
  {
    says: 'canaries: they fail when their rate of failed requests is higher than that of the others',
    onOwnWrite({ service, past }, before) {
      const { State, StableSpec, ObservedSince = '' } = before.CanaryStatus ?? {};
      const hasPassed = State === 'observing' && ['passed', 'promoted'].includes(service.CanaryStatus?.State ?? '');
      const hadTraffic = past.load.requestsPerSecond > 0 && past.load.since < Date.parse(ObservedSince);
      const isWorse = qualityOf(versionOf(service.Spec)) === 'erring' && qualityOf(imageOf(StableSpec)) === 'good';
      const isJudged = labelOf(service, 'shoal.canary.replicas') !== undefined;
      return (
        isJudged &&
        hasPassed &&
        hadTraffic &&
        isWorse &&
        `${versionOf(service.Spec)} has passed: ${service.CanaryStatus?.Message}`
      );
    },
  },
];
