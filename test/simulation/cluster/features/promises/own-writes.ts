import { isDeepStrictEqual } from 'node:util';
import type { Service, ServiceSpec } from '../../../../../src/model/types.js';
import { isAutoscaled, isCronjob, isPaused, labelOf, replicasOf, stateOf, versionOf } from '../versions.js';
import type { GuidePromise } from './promise.js';
import { hasSwapped, isStepOfRelease } from './releases.js';

// What a feature does by itself (a run, a wake from zero, a move, a change of the count) is not a user's update.

/** Without the two numbers that features set. */
function declared(spec: ServiceSpec | null) {
  return (
    spec && {
      ...spec,
      Mode: { ...spec.Mode, Replicated: null },
      TaskTemplate: { ...spec.TaskTemplate, ForceUpdate: 0 },
    }
  );
}

/** Its tasks are being replaced because another service was updated, or by a run of swarm-cronjob. */
const isRestarting = ({ UpdateStatus }: Service) => Boolean(UpdateStatus?.Restart);

/** Of a user's update. */
export const isRollbackAfterFailure = (service: Service, before: Service) =>
  stateOf(service) === 'rollback_started' &&
  stateOf(before) !== 'rollback_started' &&
  (hasSwapped(service, before) || !isRestarting(before));

export const ownWritePromises: readonly GuidePromise[] = [
  {
    says: 'services: a rollback leads to the version before the last update, whatever features have done since',
    onOwnWrite: ({ service }, before) =>
      !isRollbackAfterFailure(service, before) &&
      !hasSwapped(service, before) &&
      !isDeepStrictEqual(declared(service.PreviousSpec), declared(before.PreviousSpec)) &&
      `it led to ${versionOf(before.PreviousSpec) || 'nothing'}, and now to ${versionOf(service.PreviousSpec)}`,
  },
  {
    says: 'services: only a user, or a rollback after a failure, changes what a service declares',
    onOwnWrite({ service }, before) {
      const isRollback = isRollbackAfterFailure(service, before) || hasSwapped(service, before);
      const expected = isRollback ? (before.OpenRelease?.OtherSpec ?? before.PreviousSpec) : before.Spec;
      if (!isDeepStrictEqual(declared(service.Spec), declared(expected)))
        return `it has become ${JSON.stringify(service.Spec)}`;
      const setsCount = isRollback || isAutoscaled(service) || isCronjob(service);
      return !setsCount && replicasOf(service) !== replicasOf(before) && 'its replicas have changed';
    },
  },
  {
    says: 'services: the state of an update stays until a user changes the service, or its release fails',
    onOwnWrite({ service }, before) {
      // A release resumes an update that has failed while a database was away.
      if (
        isStepOfRelease(service, before) ||
        (before.OpenRelease && isPaused(before) && stateOf(service) === 'updating')
      )
        return false;
      const [was, is] = [stateOf(before), stateOf(service)];
      const mayRestart = isCronjob(service) || labelOf(service, 'shoal.depends-on')?.endsWith(':restart');
      const isOver = was.endsWith('completed') && !(mayRestart && isRestarting(service));
      const isLost = (is !== was && (isOver || isPaused(before))) || (was !== '' && is === '');
      return isLost && `it was ${was}, and is ${is || 'gone'}`;
    },
  },
  {
    says: 'autoscaling: the ports of a service stay, also while it is idle',
    onOwnWrite: ({ service }, before) =>
      isDeepStrictEqual(service.Spec?.EndpointSpec?.Ports ?? [], before.Endpoint?.Spec?.Ports ?? []) &&
      !isDeepStrictEqual(service.Endpoint?.Ports ?? [], before.Endpoint?.Ports ?? []) &&
      `it has ${JSON.stringify(service.Endpoint?.Ports)}`,
  },
];
