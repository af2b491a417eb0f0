import { updateInProgress } from '../../manager/reconcile/policy.js';
import { isOutOfSequence, updateIfUnchanged } from '../../manager/replicated-store/optimistic-updates.js';
import { timestamp } from '../../model/async/clock.js';
import { complete } from '../../model/encoding/codec.js';
import { ShoalError } from '../../model/errors.js';
import { reason } from '../../model/reasons/reasons.js';
import { isUpToDate } from '../../model/service/background-writes.js';
import { openCanariesOf, untriedCanaries } from '../../model/service/canary-status.js';
import type { Service, UpdateState } from '../../model/types.js';
import { type Handler, requireManager, versionParameter } from '../http/request-context.js';
import { sendEmpty } from '../http/response.js';
import type { Route } from '../http/router.js';
import { isDryRun, sendDryRun } from '../objects/dry-run.js';
import { outOfSequenceError, propose } from '../objects/propose.js';
import { resolveReference } from '../objects/resolve-reference.js';

// Docker pauses an update when it fails, and continues it with the next update of the service, after which a rollback no longer leads to what was
// there before. These routes change the state of the update alone.

export const updateControlRoutes: readonly Route[] = [
  {
    method: 'POST',
    pattern: '/shoal/services/{id}/pause',
    access: 'operators',
    handle: changeUpdate(pausedUpdate),
    supportsDryRun: true,
  },
  {
    method: 'POST',
    pattern: '/shoal/services/{id}/resume',
    access: 'operators',
    handle: changeUpdate(resumedUpdate),
    supportsDryRun: true,
  },
];

const attempts_max = 5;

/** Handles a request that changes the state of a service's update, and nothing else. */
export function changeUpdate(next: (service: Service, now: string) => Partial<Service>): Handler {
  return async (api, context) => {
    const manager = requireManager(api);
    const version = versionParameter(context, 'service');
    for (let attemptsLeft = attempts_max; ; attemptsLeft--) {
      const current = resolveReference(await manager.read(), 'Service', context.params.id!);
      if (!isUpToDate(current, version)) throw outOfSequenceError();
      const service = complete('Service', {
        ...current,
        ...next(current, timestamp(api.clock)),
        BackgroundWrites: null,
      });
      const operation = updateIfUnchanged('Service', service);
      if (isDryRun(context)) return sendDryRun(api, context, manager, [operation]);
      try {
        await propose(api, manager, [operation]);
        break;
      } catch (thrown) {
        // The leader may have written the service in the same moment. The next attempt finds out.
        if (attemptsLeft <= 1 || !isOutOfSequence(thrown)) throw thrown;
      }
    }
    sendEmpty(context, 200);
  };
}

const pausedStates: Partial<Record<UpdateState | '', UpdateState>> = {
  updating: 'paused',
  rollback_started: 'rollback_paused',
};

function pausedUpdate({ UpdateStatus: status, Spec }: Service): Partial<Service> {
  const State = pausedStates[status?.State ?? ''];
  if (!status || State === undefined) {
    throw new ShoalError(
      'failed-precondition',
      `service ${Spec?.Name} is not being updated: there is nothing to pause`,
    );
  }
  return {
    UpdateStatus: {
      ...status,
      State,
      Message: `${State === 'paused' ? 'update' : 'rollback'} paused by a user`,
      Reasons: [reason('by-user', {})],
    },
  };
}

/** Canaries that had failed are observed anew. */
function resumedUpdate(service: Service, now: string): Partial<Service> {
  if (!Object.values(pausedStates).some((state) => state === service.UpdateStatus?.State)) {
    throw new ShoalError('failed-precondition', `the update of service ${service.Spec?.Name} is not paused`);
  }
  const canaries = openCanariesOf(service);
  return {
    UpdateStatus: { ...updateInProgress(now), Restart: service.UpdateStatus!.Restart },
    ...(canaries?.State === 'failed' && { CanaryStatus: { ...canaries, ...untriedCanaries } }),
  };
}
