import { isPaused, isUpdating } from '../../manager/reconcile/policy.js';
import { forceUpdateOf, withRestart } from '../../manager/reconcile/updates/own-changes.js';
import { unacceptedLimitations } from '../../manager/status/limited-nodes.js';
import { complete } from '../../model/encoding/codec.js';
import { clusterSetting } from '../../model/labels/cluster-setting.js';
import { taskPortsLabel } from '../../model/network/task-ports-label.js';
import { compareCodeUnits } from '../../model/text.js';
import type { Cluster, DefaultsRestart, Service } from '../../model/types.js';
import type { View } from '../../store/view.js';
import { isFullyUp, restartedWith, restartObstacle } from './restart-obstacles.js';

/** Time for the new settings to take effect, such as for anonymous volumes to be recorded. */
const obstacleWait_ms = 60_000;

/** The IDs of the services with tasks that only a new container brings in line with the cluster's settings. */
function outdatedServices(view: View, cluster: Cluster): Set<string> {
  if (clusterSetting(taskPortsLabel, cluster) === 'open') return new Set();
  const limitations = [...view.list('Node')].flatMap(unacceptedLimitations);
  return new Set(limitations.flatMap(({ Code, Subjects }) => (Code === 'task-ports-exposed' ? Subjects : [])));
}

/** `cluster` has the new settings. A restart that is under way stays first. */
export function planRestarts(view: View, cluster: Cluster, now_ms: number): DefaultsRestart[] {
  const begun = cluster.Restarts?.Services.filter(({ State }) => State === 'restarting') ?? [];
  const others = [...outdatedServices(view, cluster)].flatMap((ServiceID) => {
    const service = view.get('Service', ServiceID);
    if (service === undefined || ServiceID === begun[0]?.ServiceID) return [];
    const Message = restartObstacle({ view, cluster, isPreview: true, now_ms }, service);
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

  const Message = restartObstacle({ view, cluster, isPreview: false, now_ms }, service);
  if (Message) return isOverdue ? { fields: { State: 'skipped', Message } } : undefined;
  if (!outdatedServices(view, cluster).has(service.ID))
    return { fields: { State: 'done', Message: 'no longer needed' } };
  // A client that has missed the restart would undo it.
  const restarted = {
    ...service,
    ...withRestart(view, service, 'for the new defaults', now_ms),
    BackgroundWrites: null,
  };
  return { fields: { State: 'restarting', ForceUpdate: forceUpdateOf(restarted) }, service: restarted };
}

function outcomeOf(
  view: View,
  service: Service,
  { ForceUpdate }: DefaultsRestart,
  now_ms: number,
): RestartStep | undefined {
  const status = service.UpdateStatus;
  if (isPaused(status) || forceUpdateOf(service) < ForceUpdate)
    return { fields: { State: 'failed', Message: status?.Message || 'the restart was rolled back' } };
  if ([...restartedWith(view, service)].some(({ UpdateStatus }) => isUpdating(UpdateStatus))) return undefined;
  if (isFullyUp(view, service, now_ms)) return { fields: { State: 'done' } };
  const isStarting = now_ms - Date.parse(status?.CompletedAt || service.UpdatedAt) < obstacleWait_ms;
  return isStarting ? undefined : { fields: { State: 'failed', Message: 'not all of its new tasks are up' } };
}
