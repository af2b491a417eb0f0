import { isPaused, isUpdating, updatePolicyOf } from '../../manager/reconcile/policy.js';
import { forceUpdateOf, withRestart } from '../../manager/reconcile/updates/own-changes.js';
import { complete } from '../../model/encoding/codec.js';
import { listenLabels } from '../../model/service/listen-labels.js';
import { compareCodeUnits } from '../../model/text.js';
import type { Cluster, DefaultsRestart, Service } from '../../model/types.js';
import type { View } from '../../store/view.js';
import { outdatedServices } from './outdated-services.js';
import { isFullyUp, restartedWith, restartObstacle, runningTasksOf } from './restart-obstacles.js';

/** Time for the new settings to take effect, such as for anonymous volumes to be recorded. */
const obstacleWait_ms = 60_000;
/** A dependent service begins its restart in a later plan than the one that completes the update before it. */
const followUp_ms = 3_000;
/** As long as a deployment waits for progress. */
const stall_ms = 10 * 60_000;

/** `cluster` has the new settings. A restart that is under way stays first. */
export function planRestarts(view: View, cluster: Cluster, now_ms: number): DefaultsRestart[] {
  const begun = cluster.Restarts?.Services.filter(({ State }) => State === 'restarting') ?? [];
  const others = [...outdatedServices(view, cluster)].flatMap((ServiceID) => {
    const service = view.get('Service', ServiceID);
    if (service === undefined || ServiceID === begun[0]?.ServiceID) return [];
    const Message = restartObstacle({ view, cluster, now_ms }, service);
    const State = Message ? 'skipped' : 'pending';
    return complete('DefaultsRestart', { ServiceID, Service: service.Spec!.Name, State, Message });
  });
  return [...begun, ...others.sort((a, b) => compareCodeUnits(a.Service, b.Service))];
}

interface RestartStep {
  fields: Partial<DefaultsRestart>;
  service?: Service;
}

/** What happens next to the restart whose turn it is; undefined while it has to wait. */
export function nextRestartStep(view: View, restart: DefaultsRestart, now_ms: number): RestartStep | undefined {
  const [cluster, service] = [view.cluster()!, view.get('Service', restart.ServiceID)];
  const isOverdue = now_ms - Date.parse(cluster.Restarts!.ChangedAt) >= obstacleWait_ms;
  if (service === undefined) return { fields: { State: 'done', Message: 'it was removed' } };
  if (restart.State === 'restarting') return outcomeOf(view, service, restart, now_ms);

  const Message = restartObstacle({ view, cluster, now_ms }, service);
  if (Message) return isOverdue ? { fields: { State: 'skipped', Message } } : undefined;
  if (!outdatedServices(view, cluster).has(service.ID))
    return { fields: { State: 'done', Message: 'no longer needed' } };
  // A client that has missed the restart would undo it.
  const restarted = {
    ...service,
    ...withRestart(view, service, 'for the new defaults', now_ms),
    BackgroundWrites: null,
  };
  const OtherIDs = [...restartedWith(view, service)].slice(1).map(({ ID }) => ID);
  return { fields: { State: 'restarting', ForceUpdate: forceUpdateOf(restarted), OtherIDs }, service: restarted };
}

function outcomeOf(
  view: View,
  service: Service,
  { ForceUpdate, OtherIDs }: DefaultsRestart,
  now_ms: number,
): RestartStep | undefined {
  const fail = (Message: string): RestartStep => ({ fields: { State: 'failed', Message } });
  if (forceUpdateOf(service) < ForceUpdate) return fail('it was rolled back');
  const all = [service, ...OtherIDs.flatMap((id) => view.get('Service', id) ?? [])];
  const failed = all.find(({ UpdateStatus }) => isPaused(UpdateStatus) || UpdateStatus?.State === 'rollback_started');
  if (failed) return fail(`${failed.Spec!.Name}: ${failed.UpdateStatus!.Message}`);
  const awaited = all.find((one) => isUpdating(one.UpdateStatus) || !isFullyUp(view, one, now_ms));
  const hasJustEnded = ({ UpdateStatus }: Service) =>
    now_ms - Date.parse(UpdateStatus?.CompletedAt ?? '') < followUp_ms;
  if (awaited === undefined)
    return all.length > 1 && all.some(hasJustEnded) ? undefined : { fields: { State: 'done' } };
  return now_ms < deadlineOf(view, awaited)
    ? undefined
    : fail(`not all new tasks of ${awaited.Spec!.Name} have come up`);
}

/** Each task that an update gets running is progress. After the update, a new task is another crash. */
function deadlineOf(view: View, service: Service): number {
  const { delay_ms, monitor_ms } = updatePolicyOf(service);
  const container = service.Spec!.TaskTemplate?.ContainerSpec;
  const grace_ms = ((container?.StopGracePeriod ?? 0) + (container?.Healthcheck?.StartPeriod ?? 0)) / 1e6;
  const allowed_ms = delay_ms + monitor_ms + grace_ms + listenLabels.timeout.read(service.Spec!.Labels);
  const { StartedAt = '', CompletedAt = '' } = service.UpdateStatus ?? {};
  const tasks = isUpdating(service.UpdateStatus) ? runningTasksOf(view, service) : [];
  const times = [
    view.cluster()!.Restarts!.ChangedAt,
    StartedAt,
    CompletedAt,
    ...tasks.map(({ Status }) => Status!.ReadyAt ?? Status!.RunningAt),
  ];
  return times.reduce((latest, time) => Math.max(latest, Date.parse(time) || 0), 0) + allowed_ms + stall_ms;
}
