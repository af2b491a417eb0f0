import { isPaused, isUpdating } from '../../manager/reconcile/policy.js';
import type { JudgedService } from '../../manager/status/judgement.js';
import { isTaskWanted, runsOnLiveNode, ServiceSlots } from '../../manager/status/service-slots.js';
import { httpPortsOfTask } from '../../model/service/http-backends.js';
import { listenLabels } from '../../model/service/listen-labels.js';
import type { Rollout } from '../../model/status/rollout.js';
import { explainNotListening, hasSocketAt, quickStart_ms, usualStart_ms } from '../../model/task/readiness.js';
import type { Service, Task } from '../../model/types.js';
import { wholeView } from '../../store/view.js';

/** Makes commands wait until a task listens on the routed ports. Updates wait only for the ports of earlier tasks, which a first version lacks. */
export function awaitRoutedPorts(found: Rollout, of: JudgedService): Rollout {
  const [{ service, now_ms }, view] = [of, wholeView(of.view)];
  if (!found.IsReached || !service.Release || isPaused(service.UpdateStatus)) return found;
  if (listenLabels.mode.read(service.Spec!.Labels) === 'off') return found;
  const running = [...view.tasksOfService(service.ID)].filter(
    (task) => isTaskWanted(task) && runsOnLiveNode(view, task),
  );
  const [task] = running;
  // Beside a task that listens, the others may be standbys.
  if (task === undefined || running.some((one) => closedRoutedPorts(one).length === 0)) return found;
  const slots = new ServiceSlots(of);
  if (isUpdating(service.UpdateStatus) || running.some((one) => now_ms < deadlineOf(service, one))) {
    const Message = `waits for ${slots.nameOf(task)} to listen on port ${closedRoutedPorts(task)[0]}`;
    return { ...found, IsReached: false, Waiting: { For: 'other', Message } };
  }
  const Message = `${slots.nameOf(task)} ${explainNotListening(task)!.text}`;
  return { ...found, IsReached: false, FinalFailure: { Message, Task: { ID: task.ID, Slot: slots.keyOf(task) } } };
}

const closedRoutedPorts = (task: Task): number[] =>
  httpPortsOfTask(task).flatMap(({ Port }) => (task.Status?.Listening?.Closed.includes(Port) ? Port : []));

/** In milliseconds since 1970. A program that has bound the port to another address has started, but another port may be a slow starter's metrics. */
function deadlineOf({ Spec, UpdatedAt }: Service, task: Task): number {
  const { timeout } = listenLabels;
  const hasStarted = closedRoutedPorts(task).some((port) => hasSocketAt(task, port));
  const limit_ms = hasStarted && !Spec!.Labels[timeout.name] ? usualStart_ms : timeout.read(Spec!.Labels);
  // A corrected route takes a moment to reach the task.
  return Math.max(Date.parse(task.Status!.RunningAt) + limit_ms, Date.parse(UpdatedAt) + quickStart_ms);
}
