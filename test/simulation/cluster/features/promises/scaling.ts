import { hasReason } from '../../../../../src/model/reasons/reasons.js';
import type { Service } from '../../../../../src/model/types.js';
import { period_ms, requestsOfReplica } from '../features.js';
import { cannotRun, isAutoscaled, isPaused, isUpdating, labelOf, replicasOf, versionOf } from '../versions.js';
import { isRollbackAfterFailure } from './own-writes.js';
import { type GuidePromise, isServing, type Moment } from './promise.js';

const withinRange = (service: Service, replicas: number) =>
  Math.max(
    Number(labelOf(service, 'shoal.scale.min')),
    Math.min(Number(labelOf(service, 'shoal.scale.max')), replicas),
  );

function keepsCount({ service }: Moment, before: Service) {
  if (!isAutoscaled(service) || !isAutoscaled(before)) return false;
  const [was, is] = [replicasOf(before)!, replicasOf(service)];
  return is !== withinRange(service, was) && `it had ${was}, and has ${is}`;
}

export const scalingPromises: readonly GuidePromise[] = [
  {
    says: 'autoscaling: updates and rollbacks keep the number of replicas, within the new range',
    onUserWrite: keepsCount,
    onOwnWrite: (moment, before) => isRollbackAfterFailure(moment.service, before) && keepsCount(moment, before),
  },
  {
    says: 'autoscaling: replicas are not removed during an update',
    onOwnWrite: ({ service }, before) =>
      isAutoscaled(service) &&
      isUpdating(before) &&
      !isRollbackAfterFailure(service, before) &&
      replicasOf(service)! < withinRange(service, replicasOf(before)!) &&
      `it had ${replicasOf(before)}, and has ${replicasOf(service)}`,
  },
  {
    says: 'autoscaling: a service gets the replicas that its load needs; an idle one stops, and its first client starts it',
    atRest({ service, tasks, now, past: { load } }) {
      if (!isAutoscaled(service)) return false;
      const demand = Math.ceil(load.requestsPerSecond / requestsOfReplica);
      const [needed, replicas] = [withinRange(service, demand), replicasOf(service)!];
      // Runs with a higher priority may take its room again and again, and tasks that are missing show less than what clients ask for.
      const makesRoom = tasks.some(
        ({ PreemptedBy, UpdatedAt }) => PreemptedBy !== '' && now - Date.parse(UpdatedAt) < period_ms,
      );
      const isMeasured = tasks.some(isServing) && !makesRoom;
      const hasFormerTasks = tasks.some((task) => isServing(task) && task.SpecVersion !== service.SpecVersion);
      const lacksRoom = tasks.some(
        ({ DesiredState, Status }) => DesiredState === 'running' && hasReason(Status, 'resources'),
      );
      const isOverloaded = (lacksRoom || cannotRun(versionOf(service.Spec))) && tasks.filter(isServing).length < demand;
      const isHeld =
        isUpdating(service) ||
        isOverloaded ||
        !isMeasured ||
        (isPaused(service) && (hasFormerTasks || cannotRun(versionOf(service.Spec))));
      const least = isMeasured ? needed : Math.min(needed, 1);
      const isWrong = replicas < least || (replicas > needed && !isHeld);
      return isWrong && `it has ${replicas} replicas for ${load.requestsPerSecond} requests a second`;
    },
  },
];
