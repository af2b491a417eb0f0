import { isPaused, isUpdating } from '../../manager/reconcile/policy.js';
import { taskTemplateOf } from '../../manager/reconcile/service-reconciler.js';
import { differenceBetween } from '../../manager/reconcile/updates/spec-match.js';
import { isUnderWay } from '../../manager/volumes/changes.js';
import { featureLevelOf, newestLevel } from '../../model/feature-level.js';
import { isSchedulable } from '../../model/node/availability.js';
import { isAutoscaled } from '../../model/service/autoscaling.js';
import { openCanariesOf } from '../../model/service/canary-status.js';
import { isSuspended } from '../../model/service/downtime.js';
import { takeoverLabel } from '../../model/service/import-hold.js';
import { hasGoneBack } from '../../model/service/release.js';
import { hasEndingRuns, isScheduledJob } from '../../model/service/schedule-labels.js';
import { isDesiredUp } from '../../model/task/task-states.js';
import type { Service, Task } from '../../model/types.js';
import type { View } from '../../store/view.js';

/** What has to end before the leader may update the service; undefined if nothing has. `view`: the whole state. */
export function whyBusy(view: View, service: Service): string | undefined {
  const { UpdateStatus: status } = service;
  const spec = service.Spec!;
  const what = status?.State.startsWith('rollback') ? 'rollback' : 'update';
  if (featureLevelOf(view.cluster()) < newestLevel) return 'not all managers are upgraded'; // no release would judge it
  if (isSuspended(service)) return 'its stack is stopped';
  if (isPaused(status)) return `its last ${what} is paused`;
  if (isUpdating(status) || openCanariesOf(service) || hasGoneBack(service)) return `its last ${what} has not finished`;
  if (takeoverLabel in spec.Labels) return 'its takeover is not confirmed';
  for (const change of view.list('VolumeChange')) {
    if (isUnderWay(change) && change.Uses.some(({ ServiceName }) => ServiceName === spec.Name))
      return `a ${change.Kind} of its volumes has not finished`;
  }
  if (isScheduledJob(spec.Labels)) return undefined; // the update applies from the next run on
  const tasks = [...view.tasksOfService(service.ID)];
  const live = tasks.filter(isDesiredUp);
  if (hasEndingRuns(spec)) return live.length > 0 ? 'its run has not finished' : undefined;
  // The tasks that wake an idle service count as its update. Those of `service scale` do not, and nothing would take a broken image back.
  if (spec.Mode?.Replicated?.Replicas === 0 && !isAutoscaled(spec.Labels))
    return 'the service has no replicas to test an image with';
  if (status !== null) return undefined;
  // Where a successor fails again and again, the task before it serves for ever, and a newer image may be the remedy.
  const tried = new Set(tasks.filter(({ SpecVersion }) => SpecVersion === service.SpecVersion).map(({ Name }) => Name));
  const isUnplanned = live.some((task) => !tried.has(task.Name) && awaitsReplacement(view, service, task));
  return isUnplanned ? 'its last update has not finished' : undefined;
}

/** An update has no status between being stored and being planned. */
function awaitsReplacement(view: View, service: Service, { SpecVersion, Spec, NodeID }: Task): boolean {
  if (SpecVersion === service.SpecVersion || Spec === null) return false;
  const node = view.get('Node', NodeID);
  if (node !== undefined && !isSchedulable(node)) return false; // the task of a global service stays as it is there
  return differenceBetween(Spec, taskTemplateOf(service, null), true) === 'other';
}
