import { isTaskRunning } from '../../../manager/reconcile/slots/task-state.js';
import type { ServiceUpdate } from '../../../manager/services/service-rules.js';
import { ShoalError } from '../../../model/errors.js';
import { containerPortOf, isUrlPortLabel, type LabelledPort } from '../../../model/service/http-backends.js';
import type { Service, Task } from '../../../model/types.js';
import { wholeView } from '../../../store/view.js';
import { labelledHttpPorts } from '../publishing/labelled-ports.js';

/** Whether EXPOSE could lead a route away from its default port, unless the running tasks show that it does not work there. */
export function mayLeaveDefaultPort(entry: LabelledPort, tasks: Iterable<Task>): boolean {
  if (!entry.Exposed || entry.Port === 0) return false;
  const mayLeave = (task: Task): boolean => {
    const { Listening, ImagePorts } = task.Status!;
    const isBroken = Listening?.Closed.includes(entry.Port) && Listening.Ports.length > 0;
    return !isBroken && (!ImagePorts || containerPortOf(task, entry) !== entry.Port);
  };
  const running = [...tasks].filter(isTaskRunning);
  return running.length === 0 || running.some(mayLeave);
}

/** A label that names a route's default port looks redundant, but may be all that keeps the route from another port of the image. */
export function refuseMovingPort(after: Service, { before, given, isRestored, view }: ServiceUpdate): void {
  if (given === undefined || isRestored) return;
  const whole = wholeView(view);
  const named = [...labelledHttpPorts(before, whole.cluster())].filter(
    ([label, { Exposed }]) => !Exposed && !isUrlPortLabel(label),
  );
  for (const entry of labelledHttpPorts(after, whole.cluster()).values()) {
    const labels = named.flatMap(([label, { Port }]) => (Port === entry.Port ? `${label}=${Port}` : []));
    if (labels.length === 0 || !mayLeaveDefaultPort(entry, whole.tasksOfService(before.ID))) continue;
    throw new ShoalError(
      'invalid-argument',
      `without a port label, the HTTP route of ${after.Spec!.Name} could move from port ${entry.Port} to another exposed port. Add ${labels.join(' and ')} to the labels of the route, or name another port`,
    );
  }
}
