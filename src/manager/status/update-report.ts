import { isOneOf } from '../../model/collections.js';
import { factsOf, hasReason, reasonCodeOf } from '../../model/reasons/reasons.js';
import { isUndecided } from '../../model/service/release.js';
import type { Problem, UpdateReport } from '../../model/status/report.js';
import { hasTaskFailed } from '../../model/status/rollout.js';
import { asShownInProgress } from '../../model/task/readiness.js';
import { capital } from '../../model/text.js';
import type { Service, Task, UpdateStatus } from '../../model/types.js';
import type { View } from '../../store/view.js';
import { adviceByReason, causeOf, stepWords } from './advice.js';
import { serviceProblem } from './judgement.js';
import { isTaskWanted, runsOnLiveNode, type ServiceSlots, stateTimeOf } from './service-slots.js';
import { excerptsOf, explainFailure } from './task-failures.js';

/** The service runs, and a better version may never come. */
export const rollbackShown_ms = 24 * 3_600_000;

export function reportUpdate(slots: ServiceSlots): UpdateReport | undefined {
  const update = slots.service.UpdateStatus;
  if (!update?.State) return undefined;
  const { State, StartedAt, Message } = update;
  const isStopped = State !== 'updating' && State !== 'completed';
  const task = isStopped ? findCulprit(slots, update) : undefined;
  const image = task?.Spec?.ContainerSpec?.Image.replace(/(?<=.)@sha256:.*/, '');
  const Excerpts = task && excerptsOf(slots.view, task);
  const saysMore =
    hasReason(update, 'stop-first') ||
    (reasonCodeOf(update) ?? 'task-failed') !== 'task-failed' ||
    (isStopped && State !== 'rollback_completed' && !task);
  return {
    State,
    StartedAt,
    IsByUser: hasReason(update, 'by-user'),
    Message: saysMore && Message !== '' ? `${capital(Message)}.` : '',
    Culprit: task && {
      TaskID: task.ID,
      State: task.Status?.State ?? '',
      Message: `${slots.nameOf(task)}${image ? ` of ${image}` : ''} ${explainFailure(task).Message}`,
      ...(Excerpts && { Excerpts }),
    },
    Progress: State.endsWith('completed') ? undefined : measureUpdate(slots),
  };
}

function findCulprit({ view, service, tasks }: ServiceSlots, update: UpdateStatus): Task | undefined {
  const named = factsOf(update, 'task-failed')?.task;
  const isAskedFor = update.State === 'rollback_started' || update.State === 'rollback_completed';
  if (named === undefined && (isAskedFor || reasonCodeOf(update) !== undefined)) return undefined;
  // Where the named one has left the history, another one of the same spec has failed for the same reason.
  const isSuspect = (task: Task) =>
    update.State.endsWith('paused')
      ? task.SpecVersion === service.SpecVersion && stateTimeOf(task) >= update.StartedAt
      : task.SpecVersion !== service.SpecVersion;
  const suspects = tasks.filter((task) => hasTaskFailed(task) && isSuspect(task));
  return view.get('Task', named ?? '') ?? suspects.sort((a, b) => (stateTimeOf(a) < stateTimeOf(b) ? 1 : -1))[0];
}

function measureUpdate(slots: ServiceSlots): UpdateReport['Progress'] {
  const updated = slots.all.flatMap(([task]) =>
    isTaskWanted(task) && slots.hasPresentSpec(task) ? [asShownInProgress(task, slots.service)] : [],
  );
  const Ready = updated.filter((task) => runsOnLiveNode(slots.view, task)).length;
  const Desired = Math.max(slots.desiredCount(), Ready);
  const next = updated.find((task) => !runsOnLiveNode(slots.view, task));
  if (next === undefined) {
    const pause = Ready === Desired ? 'to see whether the new tasks keep running' : 'before the next task';
    return { Ready, Desired, Message: `Waiting ${pause}.` };
  }
  const { State = 'new', Err = '' } = next.Status ?? {};
  const place = next.NodeID && ` on ${slots.nodeName(next.NodeID)}`;
  return { Ready, Desired, Message: `${slots.nameOf(next)}: ${stepWords[State] ?? State}${place}${Err && `: ${Err}`}` };
}

/** Whether the remembered tasks of the previous spec have all failed, or never ran. */
function hasPreviousSpecFailed({ service, tasks }: ServiceSlots): boolean {
  const previous = tasks.filter(({ SpecVersion }) => SpecVersion === service.PreviousSpecVersion);
  return previous.some(hasTaskFailed) && previous.every((task) => hasTaskFailed(task) || !task.Status?.RunningAt);
}

/** Whether its update has failed, and its release has yet to decide whether it goes back. */
export const awaitsVerdict = (view: View, { OpenRelease, UpdateStatus }: Service): boolean =>
  OpenRelease?.Step !== 'blocked' &&
  !hasReason(UpdateStatus, 'by-user') &&
  isUndecided(view.get('Release', OpenRelease?.ID ?? ''));

export function pausedUpdateProblem(slots: ServiceSlots, update: UpdateReport | undefined): Problem | undefined {
  const { service } = slots;
  if (update?.State !== 'paused' && update?.State !== 'rollback_paused') return undefined;
  if (awaitsVerdict(slots.view, service)) return undefined;
  const name = service.Spec?.Name;
  const isRollback = update.State === 'rollback_paused';
  const canUndo = !isRollback && !hasPreviousSpecFailed(slots);
  const { Details, advice, Facts } = explainStop(slots, update);
  const path = factsOf(service.UpdateStatus, 'data-may-be-migrated')?.path;
  const caution = path
    ? `It was not rolled back: it may have migrated the data in ${path}, which the previous version must be able to read. `
    : '';
  return serviceProblem('update-paused', service, {
    Severity: update.IsByUser ? 'warning' : 'error',
    Message: `The ${isRollback ? 'rollback' : 'update'} of ${name} is paused`,
    Details,
    Remedy: `${advice}${caution}${update.IsByUser ? 'Continue it in the dashboard' : 'Update it to a version that works'}${canUndo ? ', or roll it back:' : '.'}`,
    Command: canUndo ? `shoal service rollback ${name}` : '',
    Facts: { state: update.State, ...Facts },
  });
}

/** Nobody may have waited for the update. A rollback that a user asked for has no cause, and one for another service is that service's problem. */
export function rolledBackProblem(slots: ServiceSlots, update: UpdateReport | undefined): Problem | undefined {
  const { service } = slots;
  if (update?.State !== 'rollback_started' && update?.State !== 'rollback_completed') return undefined;
  if (isOneOf(reasonCodeOf(service.UpdateStatus) ?? 'stop-first', ['stop-first', 'same-release'])) return undefined;
  // Until its release has ended, the service may yet go forward again.
  if (service.OpenRelease || !slots.isWithin(update.StartedAt, rollbackShown_ms)) return undefined;
  const { Details, advice, Facts } = explainStop(slots, update);
  const name = service.Spec?.Name;
  const isOver = update.State === 'rollback_completed';
  return serviceProblem('update-rolled-back', service, {
    Severity: 'warning',
    Message: `The update of ${name} ${isOver ? 'was' : 'is being'} rolled back`,
    Details,
    Remedy: `${advice}Deploy a version that works${isOver ? ', or keep this one and dismiss the warning:' : '.'}`,
    Command: isOver ? `shoal service update ${name}` : '',
    Facts,
  });
}

const stopFirstAdvice =
  'If the program cannot run beside its old task, for example because of a lock, set "order: stop-first" in its update_config.';

/** Whether Shoal has chosen to start the new tasks first, and a task from before the failure still runs. */
function hasOverlappedByDefault({ service, tasks }: ServiceSlots): boolean {
  const { Release, Spec, UpdateStatus } = service;
  if (!Release?.StartsFirst || Spec!.UpdateConfig?.Order) return false;
  return tasks.some(({ Status, CreatedAt }) => Status?.State === 'running' && CreatedAt < UpdateStatus!.StartedAt);
}

/** Why an update was paused or rolled back. Its own reasons outlast the task history. */
function explainStop(slots: ServiceSlots, { State, Culprit, Message }: UpdateReport) {
  const { UpdateStatus, CanaryStatus, Release } = slots.service;
  const Status = {
    Reasons: UpdateStatus?.Reasons.filter(
      ({ Code }) => !['task-failed', 'canaries-failed', 'stop-first', 'data-may-be-migrated'].includes(Code),
    ),
  };
  const reason = causeOf(Status);
  const mayLackLock = isOneOf(reason, ['exited', 'not-listening', 'unhealthy']) && hasOverlappedByDefault(slots);
  const advice = [adviceByReason({ Status }), mayLackLock && stopFirstAdvice].filter(Boolean).join(' ');
  const facts = Object.entries((reason && factsOf(Status, reason)) ?? {}).map(
    ([name, value]) => `; ${name}: ${value || 'none'}`,
  );
  const isVerdict = Release?.Message && !hasReason(UpdateStatus, 'task-failed');
  const stored = isVerdict
    ? `It was rolled back due to ${Release.Message}.`
    : `The new tasks failed${reason ? ` (${reason}${facts.join('')})` : ''}.`;
  return {
    Details:
      Culprit?.Message ??
      (State === 'rollback_completed'
        ? (hasReason(UpdateStatus, 'canaries-failed') && CanaryStatus?.Message) || stored
        : Message),
    advice: advice && `${advice} `,
    Facts: { ...(reason && { reason }), ...(Culprit && { task: Culprit.TaskID }) },
  };
}
