import { complete } from '../../../model/encoding/codec.js';
import { isEndingCronjob } from '../../../model/service/cronjob.js';
import { mayHaveWritten } from '../../../model/service/release.js';
import { awaitsPorts } from '../../../model/task/readiness.js';
import { hasExited } from '../../../model/task/restart-policy.js';
import type { Service, Task } from '../../../model/types.js';
import { writableDataOf } from '../../services/release-strategy.js';
import type { ReconcileContext } from '../context.js';
import { isPaused, isUpdating, type UpdatePolicy } from '../policy.js';
import type { Slot } from '../slots/slot.js';
import { isOlder } from '../slots/task-state.js';
import type { SpecMatch } from '../updates/spec-match.js';
import { runTime_ms } from './crash-loop.js';

// A replica restarts as the last version that worked in it. Only the rolling update gives it another.

/** What is needed of the ServiceReconciler, which itself imports this file. */
interface Reconciled {
  service: Service;
  context: ReconcileContext;
  specMatch: SpecMatch;
  updatePolicy: UpdatePolicy;
}

/** The newest task of the slot that has worked, if an update has yet to replace its version. The task history keeps it. */
export function lastWorkingTask(reconciler: Reconciled, slot: Slot): Task | undefined {
  const { service, specMatch } = reconciler;
  if (!(isUpdating(service.UpdateStatus) || isPaused(service.UpdateStatus)) || service.Stop) return undefined;
  if (isEndingCronjob(service.Spec)) return undefined; // each run is a new one
  const worked = [...slot.tasks()].filter((task) => hasWorked(reconciler, task) && !isUnpromoted(service, task));
  const last = worked.sort((a, b) => (isOlder(a, b) ? -1 : 1)).at(-1);
  return last && !specMatch.isUpToDate(last) ? last : undefined;
}

const isUnpromoted = ({ CanaryStatus: canaries }: Service, { SpecVersion }: Task) =>
  canaries !== null &&
  canaries.State !== 'promoted' &&
  SpecVersion >= canaries.FirstSpecVersion &&
  SpecVersion <= canaries.SpecVersion;

const hasWorked = ({ updatePolicy }: Reconciled, task: Task) =>
  Boolean(task.Status?.RunningAt) &&
  !awaitsPorts(task) &&
  !(hasExited(task) && runTime_ms(task) <= updatePolicy.monitor_ms);

/** The task whose version the successor of `replaced` gets; undefined: the service's present one. */
export function modelOfRestart(reconciler: Reconciled, slot: Slot, replaced = slot.newest): Task | undefined {
  const { service, specMatch, context } = reconciler;
  const model = lastWorkingTask(reconciler, slot);
  if (!model || !replaced) return undefined;
  const wasTried = [...slot.tasks()].some((task) => specMatch.isUpToDate(task));
  // Once the new version has failed, the two take turns until one works.
  if (specMatch.isUpToDate(replaced) && (!isPaused(service.UpdateStatus) || slot.runningTask)) return undefined;
  if (isStandIn(reconciler, replaced) && hasExited(replaced) && replaced !== model && wasTried) return undefined;
  const hasLaterRun = [...slot.tasks()].some((task) => task.SpecVersion > model.SpecVersion && mayHaveWritten(task));
  return hasLaterRun && writableDataOf(context.view, service.Spec!) ? undefined : model;
}

/** Whether the task was given an earlier version although the service had its present one. */
export const isStandIn = ({ service, specMatch }: Reconciled, task: Task): boolean =>
  task.CreatedIndex > service.SpecVersion && !specMatch.isUpToDate(task);

/** What a restart takes over. The next update learns from it on which ports its tasks have to listen. */
export function versionToRestart({ Spec, SpecVersion, Http, Readiness, Probe, Status }: Task): Partial<Task> {
  const ExpectedPorts = Status?.Listening?.Ports ?? Readiness?.ExpectedPorts;
  return {
    Spec,
    SpecVersion,
    Http,
    Probe,
    Readiness: complete('TaskReadiness', { ...Readiness, ExpectedPorts, IsRequired: false }),
  };
}
