import { adviceByCode } from '../../manager/status/advice.js';
import { type FeatureStatus, type JudgedService, serviceProblem } from '../../manager/status/judgement.js';
import { isTaskWanted, runsOnLiveNode, ServiceSlots } from '../../manager/status/service-slots.js';
import { httpPortsOfTask } from '../../model/service/http-backends.js';
import { listenLabels } from '../../model/service/listen-labels.js';
import type { Problem } from '../../model/status/report.js';
import { pendingProbeOf } from '../../model/task/probe.js';
import {
  awaitsPorts,
  declaredPorts,
  expectedPortsOf,
  explainNotListening,
  hasSocketAt,
  hasWaited,
  lacksNeededPort,
  lateListening_ms,
  usualStart_ms,
} from '../../model/task/readiness.js';
import type { Task } from '../../model/types.js';
import { awaitRoutedPorts } from './closed-routes.js';
import type {} from './problem-codes.js';

/** A start may take this much longer than the slowest one before it. */
const startTolerance = 1.25;

export const readinessStatus: FeatureStatus = {
  rollout: awaitRoutedPorts,
  judge(found, of) {
    const { view, service, now_ms } = of;
    const tasks = [...view.tasksOfService(service.ID)];
    const running = tasks.filter((task) => isTaskWanted(task) && runsOnLiveNode(view, task));
    const closed = running.filter((task) => explainNotListening(task)).sort((a, b) => a.Slot - b.Slot);
    const labels = service.Spec?.Labels;
    if (closed.length === 0 || listenLabels.mode.read(labels) === 'off') return found;

    const starts_ms = tasks.map(timeToListen_ms).filter((time_ms) => time_ms < listenLabels.timeout.read(labels));
    const start_ms = startTolerance * starts_ms.reduce((longest, time_ms) => Math.max(longest, time_ms), 0);
    const dueAt_ms = ({ Status }: Task) => Date.parse(Status!.RunningAt) + start_ms;
    const late = closed.filter((task) => hasWaited(task, lateListening_ms));
    const faulty = late.filter((task) => isOnWrongAddress(task) || !(dueAt_ms(task) > now_ms || mayBeUnused(task)));
    const isDown = running.every(
      (task) => listensOnlyElsewhere(task) || (lacksNeededPort(task) && !servesDeclaredPorts(task)),
    );
    const isFailing = isDown && faulty.length === running.length;
    const shown = faulty.length > 0 ? faulty : late;
    const problems = shown.length > 0 ? [notListeningProblem(of, shown, running.length, isFailing)] : [];
    const state = isFailing
      ? { State: 'failing', IsUp: false, Message: problems[0]!.Message }
      : isDown && found.health.IsUp && { State: 'starting', IsUp: false };
    return {
      ...found,
      health: { ...found.health, ...state },
      ...(faulty.length > 0
        ? { problems: [...found.problems, ...problems] }
        : { notices: [...found.notices, ...problems] }),
      validUntil_ms: late
        .map(dueAt_ms)
        .reduce((first, at) => (at > now_ms && at < first ? at : first), found.validUntil_ms),
    };
  },
};

/** How long the task took to open its ports; 0 if that is unknown. */
export function timeToListen_ms(task: Task): number {
  const { Status } = task;
  const hasListened = expectedPortsOf(task).every((port) => Status?.Listening?.Ports.includes(port));
  return hasListened && Status?.ReadyAt ? Date.parse(Status.ReadyAt) - Date.parse(Status.RunningAt) : 0;
}

const isOnWrongAddress = (task: Task) => task.Status?.Listening?.Closed.some((port) => hasSocketAt(task, port));
const listensOnlyElsewhere = (task: Task) => isOnWrongAddress(task) && task.Status!.Listening!.Ports.length === 0;

const isDeclaredPortClosed = (task: Task) =>
  [...declaredPorts(task).values()].some((port) => task.Status?.Listening?.Closed.includes(port));
const servesDeclaredPorts = (task: Task) => declaredPorts(task).size > 0 && !isDeclaredPortClosed(task);

/** Whether the service may work without the closed ports. */
function mayBeUnused(task: Task): boolean {
  const { Ports } = task.Status!.Listening!;
  if (!lacksNeededPort(task)) return false;
  // The release may have dropped an internal port, for which its node is about to stop waiting.
  return !isDeclaredPortClosed(task) && Ports.length > 0 && !hasWaited(task, usualStart_ms);
}

function notListeningProblem(of: JudgedService, affected: Task[], running: number, isFailing: boolean): Problem {
  const [{ service }, task] = [of, affected[0]!];
  const why = explainNotListening(task)!;
  const canUndo =
    service.UpdateStatus?.State === 'updating' &&
    !service.UpdateStatus.Restart &&
    service.PreviousSpec &&
    awaitsPorts(task);
  const label = httpPortsOfTask(task).find(
    ({ Label, Port }) => Label in (service.Spec?.Labels ?? {}) && task.Status?.Listening?.Closed[0] === Port,
  )?.Label;
  const setting = label ? `the label ${label}` : "the service's port";
  const advice = listensOnlyElsewhere(task)
    ? 'Make the program listen on 0.0.0.0: at its current address, clients outside its container cannot reach it.'
    : `Unless it is still starting, make the program listen on 0.0.0.0 at that port, or correct ${setting}. If the port opens only once the old task has stopped, use the update order stop-first. If it is meant to be closed, give the service the label shoal.listen=off.`;
  return serviceProblem('not-listening', service, {
    Severity: isFailing ? 'error' : 'warning',
    Message: `${new ServiceSlots(of).nameOf(task)} ${why.text}`,
    Details: running > 1 ? `Affects ${affected.length} of ${running} running tasks.` : '',
    Remedy: `${pendingProbeOf(task) ? adviceByCode['probe-failed'] : advice}${canUndo ? ' To end the wait and roll back:' : ''}`,
    Command: canUndo ? `shoal service rollback ${service.Spec?.Name}` : '',
    Facts: { task: task.ID, ...why.reasons[0]!.Facts },
  });
}
