import { isDeepStrictEqual } from 'node:util';
import { complete } from '../../model/encoding/codec.js';
import { normaliseServiceSpec } from '../../model/service/comparable-spec.js';
import { normaliseImageName } from '../../model/service/image-name.js';
import { isReleaseTask, isReleaseUndecided, mayHaveMigrated } from '../../model/service/release.js';
import { isJob } from '../../model/service/service-mode.js';
import { isTaskReady } from '../../model/task/readiness.js';
import type { Release, Service, ServiceSpec } from '../../model/types.js';
import { type View, wholeView } from '../../store/view.js';
import { replacesTasks } from '../reconcile/updates/replaces-tasks.js';
import { judgeSpec } from '../status/spec-outcome.js';
import { leavesWatchRunning, withoutRelease } from './change-during-watch.js';
import { stopFirstCause, writableDataOf } from './release-strategy.js';
import type { ServiceUpdate, ServiceWrite } from './service-rules.js';

// Decides on Service.Release when a service is written. See docs/decisions/0099-releases.md.

function settledRelease(view: View, service: Service, data = writableDataOf(view, service.Spec!)): Release {
  return complete('Release', { State: 'settled', StopFirstCause: stopFirstCause(view, service, data) });
}

export const releaseOfNewService = (service: Service, { view, deploymentID }: ServiceWrite): Release | undefined =>
  deploymentID ? settledRelease(wholeView(view), service) : undefined;

/** Docker stores its defaults for these keys. The next command would send them back, as if the owner had chosen them. */
export function withUnsetUpdateKeys(service: Service, given: ServiceSpec): Service {
  if (!service.Release) return service;
  const Spec = { ...service.Spec! };
  for (const key of ['UpdateConfig', 'RollbackConfig'] as const) {
    const [stored, sent] = [Spec[key], given[key]];
    if (stored && sent) Spec[key] = { ...stored, Order: sent.Order, FailureAction: sent.FailureAction };
  }
  return { ...service, Spec };
}

/** Whether a rollback is to lead to the spec before the service's last release, which has not proved itself. */
export function skipsLastRelease({ before, view }: ServiceUpdate, next: ServiceSpec): boolean {
  if (before.Release?.State === 'failed') return before.UpdateStatus?.State === 'paused';
  if (!isReleaseUndecided(before)) return false;
  if (before.Stop && before.UpdateStatus === null) return true; // it has never run
  const serves = [...view.tasksOfService(before.ID)].some((task) => isReleaseTask(before, task) && isTaskReady(task));
  return (before.UpdateStatus?.State === 'updating' && !serves) || onlyScalesOrRestarts(before, next);
}

function onlyScalesOrRestarts(before: Service, next: ServiceSpec): boolean {
  const [was, is] = [before.Spec!, next].map((spec) => {
    const { TaskTemplate, ...rest } = normaliseServiceSpec(spec);
    return { ...rest, Mode: null, TaskTemplate: { ...TaskTemplate, ForceUpdate: 0 } };
  });
  return isDeepStrictEqual(was, is);
}

/** `skipsLast`: a rollback leads to a spec from before the last update. */
export function releaseAfter(after: Service, update: ServiceUpdate, skipsLast: boolean): Release | undefined {
  const { before, given, deploymentID, isRestored, isAutomatic, isShoalClient, now } = update;
  const [view, spec, last] = [wholeView(update.view), after.Spec!, before.Release ?? undefined];
  if (!(deploymentID || last)) return undefined;
  const [isSame, isRollback] = [onlyScalesOrRestarts(before, spec), given === undefined || isRestored];
  const isOwn = Boolean(deploymentID || isAutomatic || isShoalClient);
  if (!(isOwn || isSame || isRollback)) return undefined;
  const continued = isRollback ? undefined : continuedRelease(after, update, isSame, skipsLast);
  if (continued) return continued;

  const Data = writableDataOf(view, spec);
  const settled = settledRelease(view, after, Data || writableDataOf(view, before.Spec!));
  if (!isOwn) return settled;
  const DeploymentID = (!isRollback && replacesTasks(before, spec) && deploymentID) || '';
  if (isJob(spec.Mode)) return { ...settled, DeploymentID, ...buildFields(spec) };
  const { Order, FailureAction } = (given ?? spec).UpdateConfig ?? {};
  const order = { ...settled, StartsFirst: settled.StopFirstCause === '' && Order !== 'stop-first' };
  if (isRollback || (isSame && !skipsLast) || FailureAction === 'continue') return order;
  const earlier = skipsLast ? last : undefined;
  return {
    ...order,
    State: 'open',
    DeploymentID: DeploymentID || (earlier?.DeploymentID ?? ''),
    ...buildFields(spec),
    FormerSpecVersion: before.SpecVersion - Number(skipsLast && !replacesTasks(before, spec)),
    RollsBack: !FailureAction && !isAutomatic && (earlier?.RollsBack || hasWorked(view, before, now)),
    Data,
    MayHaveMigrated: skipsLast && mayHaveMigrated(before, view.tasksOfService(before.ID)),
  };
}

/** The service's last release, if the update is no new one. */
function continuedRelease(
  after: Service,
  update: ServiceUpdate,
  isSame: boolean,
  skipsLast: boolean,
): Release | undefined {
  const { before, deploymentID, isShoalClient } = update;
  const last = before.Release;
  // Scaling resumes a paused update, whichever client asks for it.
  if (last?.State === 'failed' && isSame && skipsLast && !(deploymentID || isShoalClient))
    return { ...last, State: 'open', Watch: undefined };
  if (!last || !isReleaseUndecided(before)) return undefined;
  if (isSame && !last.FormerSpec) return last;
  return isSame || (!skipsLast && leavesWatchRunning(after, update))
    ? { ...last, FormerSpec: withoutRelease(before, after.Spec!) }
    : undefined;
}

/** A first version that never worked is nothing to return to: its fix may only need another attempt. */
function hasWorked(view: View, service: Service, now_ms: number): boolean {
  const tasks = [...view.tasksOfService(service.ID)];
  if (
    tasks.length > 0 &&
    !tasks.some(({ Status, IsSuspended }) => Status?.State === 'running' || (IsSuspended && Status?.RunningAt))
  )
    return false;
  return judgeSpec({ view, service, now_ms }).state !== 'failed';
}

export const buildFields = (spec: ServiceSpec): Pick<Release, 'Build' | 'Image'> => ({
  Build: buildOf(spec),
  Image: normaliseImageName(spec.TaskTemplate!.ContainerSpec?.Image ?? ''),
});

/** Each service of a project has its own name for the image that it builds. */
export function buildOf({ TaskTemplate }: ServiceSpec): string {
  const { ImagePin: pin, ContainerSpec } = TaskTemplate!;
  return pin?.Digest || pin?.Images[0]?.Key || (ContainerSpec?.Image ?? '').replace(/^.*@/, '');
}
