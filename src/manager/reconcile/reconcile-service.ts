import { reason } from '../../model/reasons/reasons.js';
import { isReleaseJob, isSkippedJob } from '../../model/service/release-jobs.js';
import { totalCompletions } from '../../model/service/service-mode.js';
import type { Service } from '../../model/types.js';
import { markOrphaned } from './cleanup/orphaned-tasks.js';
import { trimHistory } from './cleanup/task-history.js';
import { finishRemoval, removeTasks } from './cleanup/task-removal.js';
import type { ReconcileContext } from './context.js';
import { endpointFor } from './networking/endpoint.js';
import { recordStart } from './placement/dependencies.js';
import { followNamespaceService } from './placement/shared-namespaces.js';
import { followVolumeChanges } from './placement/volume-changes.js';
import { isUpdating } from './policy.js';
import { adoptTasks } from './restarts/adopt-tasks.js';
import { lastWorkingTask } from './restarts/last-working.js';
import { releaseReadyTasks } from './restarts/release-tasks.js';
import { replaceTasks, stopRedundantTasks } from './restarts/replace-tasks.js';
import { isNeededForRestartCount } from './restarts/restart-counts.js';
import { isNeededForReuse } from './restarts/reuse-container.js';
import { awaitsItsNode } from './restarts/spare-tasks.js';
import { ServiceReconciler } from './service-reconciler.js';
import { fillEligibleNodes } from './slots/global.js';
import { endSkippedJob, recordJobRun, startJobTasks, stopRedundantSuccessors } from './slots/job.js';
import { scaleDown, scaleUp } from './slots/replicated.js';
import { awaitsFirstRun, runOf, withoutKeptRuns } from './slots/scheduled-runs.js';
import { followStackStop } from './slots/suspension.js';
import { prepareCanaries, recordCanaries } from './updates/canaries.js';
import { restartAfterUpdates } from './updates/restart-after-updates.js';
import { advanceUpdate, checkFailureRatio, isUpdateTask, startTrial } from './updates/rolling-update.js';
import { planProbes } from './updates/task-probes.js';

/**
 * Plans everything that one service needs now, except for the nodes of new tasks: placeTasks chooses those for all services together.
 * Undefined when the service must not get new tasks in this plan.
 */
export function reconcileService(context: ReconcileContext, service: Service): ServiceReconciler | undefined {
  const withEndpoint = updateEndpoint(context, service);
  if (withEndpoint === undefined) return undefined;
  const reconciler = new ServiceReconciler(context, withEndpoint);
  recordStart(reconciler);
  finishRemoval(context, reconciler.beingRemoved);
  removeTasks(context, withoutKeptRuns(reconciler));
  if (followStackStop(reconciler)) {
    planProbes(reconciler);
    return reconciler;
  }
  if (awaitsFirstRun(reconciler.service)) return reconciler;
  if (isReleaseJob(service)) recordJobRun(reconciler);
  // Its release is deciding whether to go back. A task that started now could change data.
  const isHeld = service.OpenRelease?.Step === 'held';
  if (isSkippedJob(service) || (isHeld && isReleaseJob(service))) return endSkippedJob(reconciler);
  if (isHeld) return undefined;
  const planned = reconcileTasks(reconciler);
  if (planned) planProbes(planned);
  return planned;
}

/** Plans the tasks of one run of a job that goes on beside the latest one. */
export function reconcileEarlierRun(context: ReconcileContext, service: Service, iteration: number): ServiceReconciler {
  const reconciler = new ServiceReconciler(context, service, iteration);
  if (service.Stop?.Phase === 'stopped') followStackStop(reconciler);
  else reconcileTasks(reconciler);
  return reconciler;
}

function reconcileTasks(reconciler: ServiceReconciler): ServiceReconciler | undefined {
  const { context, service } = reconciler;
  const mode = service.Spec?.Mode;
  const job = reconciler.jobIteration !== undefined;
  adoptTasks(reconciler);
  if (prepareCanaries(reconciler)) return undefined;
  if (!job && checkFailureRatio(reconciler)) return undefined;
  if (restartAfterUpdates(reconciler)) return undefined;
  followNamespaceService(reconciler);
  const run = runOf(reconciler);
  if (run !== undefined && run.State !== 'running') return reconciler; // what is updated or joins meanwhile is for the next run
  const replicatedJob =
    run && mode?.ReplicatedJob ? { ...mode.ReplicatedJob, TotalCompletions: run.Completions } : mode?.ReplicatedJob;
  const replicas = job ? totalCompletions(replicatedJob ?? null) : (mode?.Replicated?.Replicas ?? 1);
  if (replicas > 0 && !startTrial(reconciler)) return undefined;
  if (!reconciler.isGlobal) scaleDown(reconciler, replicas);
  const held = followVolumeChanges(reconciler);
  for (const slot of reconciler.slots.values()) {
    if (!context.plan.hasRoom()) return reconciler;
    if (held.has(slot)) continue;
    if (job) stopRedundantSuccessors(reconciler, slot);
    replaceTasks(reconciler, slot);
    stopRedundantTasks(reconciler, slot);
  }
  if (reconciler.isGlobal) fillEligibleNodes(reconciler);
  else if (job) startJobTasks(reconciler, replicatedJob!);
  else scaleUp(reconciler, replicas);
  if (!job && held.size === 0) advanceUpdate(reconciler);
  recordCanaries(reconciler);
  const updating = isUpdating(reconciler.service.UpdateStatus);
  for (const slot of reconciler.slots.values()) {
    if (!context.plan.hasRoom()) return reconciler;
    if (!slot.awaitsAdoption && !held.has(slot)) releaseReadyTasks(reconciler, slot);
    else context.plan.holdTasks(slot.live, reason(held.has(slot) ? 'volume-change-awaited' : 'adoption-awaited', {}));
    reconciler.updateHttpPorts(slot);
    reconciler.expectedPorts.followLabels(slot);
    markOrphaned(reconciler, slot);
    trimHistory(
      reconciler,
      slot,
      (task) =>
        (updating && isUpdateTask(reconciler, task)) ||
        isNeededForRestartCount(reconciler, slot, task) ||
        task === lastWorkingTask(reconciler, slot) ||
        isNeededForReuse(reconciler, slot, task) ||
        awaitsItsNode(slot, task) ||
        context.silenced.mayBeSilenced(task),
    );
  }
  return reconciler;
}

/** The service with its ports and virtual IPs allocated. Undefined when they have to change and this plan has no room for that. */
function updateEndpoint(context: ReconcileContext, service: Service): Service | undefined {
  const endpoint = endpointFor(service, context);
  if (endpoint === undefined) return service;
  if (!context.plan.mayWriteService()) return undefined;
  const after = { ...service, Endpoint: endpoint };
  context.plan.writeService(service, after);
  return after;
}
