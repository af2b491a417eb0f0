import { silencePeriod_ms } from '../../../model/node/mass-silence.js';
import { openCanariesOf } from '../../../model/service/canary-status.js';
import { hasAddress } from '../../../model/task/draining.js';
import { isTaskReady } from '../../../model/task/readiness.js';
import type { Task } from '../../../model/types.js';
import { directoryVolumeName } from '../../../model/volume/aliases.js';
import { isLeftBehind, replicaOf } from '../../volumes/changes.js';
import { hostDirectoriesOf } from '../../volumes/host-directories.js';
import { dataOfTask, hasRun, volumeLocationID } from '../../volumes/replica-data.js';
import { isPaused } from '../policy.js';
import type { ServiceReconciler } from '../service-reconciler.js';
import type { Slot } from '../slots/slot.js';
import { isOlder, isTaskEnded, isTaskRunning } from '../slots/task-state.js';
import { isInTheFuture, parseTime } from '../time.js';
import { mustRelocate } from './replace-tasks.js';
import { awaitsItsNode, successorsOf } from './spare-tasks.js';

/**
 * A node that is back has this long to say which of its tasks have ended, as those must get no traffic. `unchecked`: while it says that it is still looking,
 * as after a reboot, or the task cannot take over from its stand-in yet. One container that the engine does not tell about must not keep the others out for ever.
 */
const report_ms = { usual: 2_000, unchecked: 60_000 };

/**
 * Decides about the spared tasks of nodes that are back. One is adopted, and its successors are removed, unless one of those has run or the task would
 * have to go anyway. Otherwise its node is now told to stop it. After a mass silence it is adopted even if a successor runs.
 */
export function adoptTasks(reconciler: ServiceReconciler): void {
  const { plan } = reconciler;
  for (const slot of reconciler.slots.values()) {
    if (slot.stopping.length + slot.ended.length === 0) continue;
    const back = [...slot.stopping, ...slot.ended].filter(
      (task) => task.SparedAs !== undefined && (isTaskEnded(task) || slot.stopping.includes(task)),
    );
    if (back.length === 0) continue;
    if (!plan.hasRoom()) return;
    const kept = back.find((task) => mayAdopt(reconciler, slot, task));
    for (const task of back) if (task !== kept) giveUp(reconciler, slot, task);
    if (kept === undefined) continue;
    const reportedAt = isTaskEnded(kept) ? 0 : endOfReports(reconciler, slot, kept);
    slot.awaitsAdoption = reportedAt > reconciler.now;
    if (slot.awaitsAdoption) reconciler.wakeAt(reportedAt);
    else adopt(reconciler, slot, kept);
  }
}

function mayAdopt(reconciler: ServiceReconciler, slot: Slot, task: Task): boolean {
  const { context } = reconciler;
  const isReplaced = !awaitsItsNode(slot, task) || slot.live.some(isTaskRunning);
  if (isReplaced && !outranksStandIns(reconciler, slot, task)) return false;
  if (isTaskEnded(task)) return task.SparedAs === 'complete' && task.Status?.State === 'complete'; // the job's work is done
  if (!keepsItsSpec(reconciler, task) || mustRelocate(reconciler, task) || hasOutdatedData(reconciler, slot, task))
    return false;
  return ![...context.view.tasksOfNode(task.NodeID)].some(({ AwaitedTaskIDs }) => AwaitedTaskIDs.includes(task.ID));
}

/** Whether the task was lost in a mass silence, and no other has done better since: completed the job, run with a newer spec, written data for long, or served while it cannot. */
function outranksStandIns(reconciler: ServiceReconciler, slot: Slot, task: Task): boolean {
  const { context, specMatch, now } = reconciler;
  if (context.silenced.silenceOfStateless(task) === undefined || slot.hasCompleted) return false;
  if (slot.live.some((other) => isOlder(other, task) || hasLastingData(reconciler, other))) return false;
  const isUpdated = (other: Task) => hasRun(other) && !isTaskEnded(other) && other.SpecVersion > task.SpecVersion;
  if (!specMatch.isUpToDate(task) && successorsOf(slot, task).some(isUpdated)) return false;
  return !servesLess(reconciler, slot, task) || endOfReports(reconciler, slot, task) > now;
}

/** Whether a stand-in has had a writable mount for a whole period. Going back to the original's data would then be a second loss. */
function hasLastingData({ context, now }: ServiceReconciler, task: Task): boolean {
  const writes = task.Spec?.ContainerSpec?.Mounts.some(({ Type, ReadOnly }) => Type !== 'tmpfs' && !ReadOnly) ?? false;
  return writes && now - (parseTime(task.Status?.RunningAt) ?? now) >= silencePeriod_ms(context.view.cluster());
}

/** Whether a stand-in takes traffic that the task would not. Otherwise one change of the routes exchanges them, and the stand-in stops after that. */
function servesLess({ nodes }: ServiceReconciler, slot: Slot, task: Task): boolean {
  const isSeenReady = isTaskReady(task) && !nodes.get(task.NodeID)?.Status?.HasUncheckedTasks;
  return slot.live.some((other) => isTaskReady(other) && (!isSeenReady || (hasAddress(other) && !hasAddress(task))));
}

/** After a mass silence, outdated tasks are left to the rolling update: most of the service would stop at once. */
function keepsItsSpec({ context, service, specMatch, jobIteration }: ServiceReconciler, task: Task): boolean {
  if (specMatch.isUpToDate(task) || (isPaused(service.UpdateStatus) && service.CanaryStatus === null)) return true;
  return jobIteration === undefined && !openCanariesOf(service) && context.silenced.silenceOf(task) !== undefined;
}

/** Whether its local volumes were given up or have gone elsewhere, or a successor may have begun with others. */
function hasOutdatedData({ context: { view }, service }: ServiceReconciler, slot: Slot, task: Task): boolean {
  if (isLeftBehind(view, task)) return true;
  const local = [
    ...dataOfTask(view, task).flatMap(({ isLocal, source }) => (isLocal ? source : [])),
    ...hostDirectoriesOf(view, service.Spec).map(({ path }) => directoryVolumeName(path)),
  ];
  if (local.length === 0) return false;
  const isGivenUp = local.some((source) => {
    const recorded = view.get('VolumeLocation', volumeLocationID(source, replicaOf(task)));
    return recorded !== undefined && recorded.TaskIndex >= task.CreatedIndex && recorded.NodeID !== task.NodeID;
  });
  return isGivenUp || successorsOf(slot, task).some(({ NodeID }) => NodeID !== '' && NodeID !== task.NodeID);
}

function endOfReports(reconciler: ServiceReconciler, slot: Slot, task: Task): number {
  const { nodes, now } = reconciler;
  const node = nodes.get(task.NodeID);
  const returnedAt = parseTime(node?.Returns?.At) ?? 0;
  if (isInTheFuture(returnedAt, now)) return 0;
  return (
    returnedAt +
    (node?.Status?.HasUncheckedTasks || servesLess(reconciler, slot, task) ? report_ms.unchecked : report_ms.usual)
  );
}

/** The time that it has to stop begins now. */
function giveUp({ plan, now }: ServiceReconciler, slot: Slot, task: Task): void {
  plan.changeTask(task, { SparedAs: undefined });
  const list = isTaskEnded(task) ? slot.ended : slot.stopping;
  list[list.indexOf(task)] = { ...task, SparedAs: undefined, UpdatedAt: new Date(now).toISOString() };
}

function adopt(reconciler: ServiceReconciler, slot: Slot, task: Task): void {
  const { plan } = reconciler;
  // Also those that have ended: the newest task of a slot decides whether it is filled again.
  for (const other of successorsOf(slot, task)) {
    if (slot.live.includes(other)) reconciler.stopTask(slot, other, 'remove');
    else if (slot.stopping.includes(other)) plan.stopTask(other, 'remove');
    if (!slot.ended.includes(other)) continue;
    slot.ended.splice(slot.ended.indexOf(other), 1);
    plan.removeTask(other);
  }
  const fields = { DesiredState: task.SparedAs!, SparedAs: undefined };
  plan.changeTask(task, fields);
  if (isTaskEnded(task)) slot.ended[slot.ended.indexOf(task)] = { ...task, ...fields };
  else {
    slot.stopping.splice(slot.stopping.indexOf(task), 1);
    slot.live.push({ ...task, ...fields });
  }
}
