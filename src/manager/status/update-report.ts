import { factsOf, hasReason, reasonCodeOf } from '../../model/reasons/reasons.js';
import type { Problem, UpdateReport } from '../../model/status/report.js';
import { hasTaskFailed } from '../../model/status/rollout.js';
import { asShownInProgress } from '../../model/task/readiness.js';
import type { Service, Task, UpdateStatus } from '../../model/types.js';
import { explainFailure, stepWords } from './advice.js';
import { serviceProblem } from './judgement.js';
import { isTaskWanted, runsOnLiveNode, type ServiceSlots, stateTimeOf } from './service-slots.js';

export function reportUpdate(slots: ServiceSlots): UpdateReport | undefined {
  const update = slots.service.UpdateStatus;
  if (!update?.State) return undefined;
  const { State, StartedAt, Message } = update;
  const isStopped = State !== 'updating' && State !== 'completed';
  const task = isStopped ? findCulprit(slots, update) : undefined;
  const image = task?.Spec?.ContainerSpec?.Image.replace(/(?<=.)@sha256:.*/, '');
  const saysMore =
    hasReason(update, 'stop-first') ||
    (reasonCodeOf(update) ?? 'task-failed') !== 'task-failed' ||
    (isStopped && State !== 'rollback_completed' && !task);
  return {
    State,
    StartedAt,
    IsByUser: hasReason(update, 'by-user'),
    Message: saysMore && Message !== '' ? `${Message.charAt(0).toUpperCase()}${Message.slice(1)}.` : '',
    Culprit: task && {
      TaskID: task.ID,
      State: task.Status?.State ?? '',
      Message: `${slots.nameOf(task)}${image ? ` of ${image}` : ''} ${explainFailure(task).Message}`,
    },
    Progress: State.endsWith('completed') ? undefined : measureUpdate(slots),
  };
}

function findCulprit({ view, service, tasks }: ServiceSlots, update: UpdateStatus): Task | undefined {
  const named = factsOf(update, 'task-failed')?.task;
  if (named === undefined && reasonCodeOf(update) !== undefined) return undefined;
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

export function pausedUpdateProblem(service: Service, update: UpdateReport | undefined): Problem | undefined {
  if (update?.State !== 'paused' && update?.State !== 'rollback_paused') return undefined;
  const name = service.Spec?.Name;
  const isRollback = update.State === 'rollback_paused';
  return serviceProblem('update-paused', service, {
    Severity: update.IsByUser ? 'warning' : 'error',
    Message: `The ${isRollback ? 'rollback' : 'update'} of ${name} stopped half-way`,
    Details: update.Culprit?.Message ?? update.Message,
    Remedy: `${update.IsByUser ? 'Continue it in the dashboard' : 'Update it to a version that works'}${isRollback ? '.' : ', or roll it back:'}`,
    Command: isRollback ? '' : `shoal service rollback ${name}`,
    Facts: { state: update.State },
  });
}
