import { similarServicesHint } from '../../api/services/similar-services.js';
import { isOneOf } from '../../model/collections.js';
import { ShoalError } from '../../model/errors.js';
import { abbreviatedList, nodeNameByID } from '../../model/node/node-names.js';
import { isNetworkAttachment } from '../../model/task/network-attachment.js';
import { isTaskReady } from '../../model/task/readiness.js';
import { containerName, slotKey } from '../../model/task/task-names.js';
import { isStopRequested } from '../../model/task/task-states.js';
import { compareCodeUnits } from '../../model/text.js';
import type { Service, Task } from '../../model/types.js';
import type { View } from '../../store/view.js';

/** A shorter word is more likely a mistyped name, such as `db` for `shop_db`, and must not lead into whichever task's ID begins so. */
const idPrefix_min = 6;

/**
 * Chooses the task for SERVICE, SERVICE.SLOT, SERVICE.NODE, a task's ID or its container's name. Of several it takes the fittest, then the lowest slot,
 * so that consecutive commands reach the same one. Throws unless that has a container, on a node that is not down.
 */
export function selectTask(view: View, reference: string): { task: Task; isOneOfSeveral: boolean } {
  const { service, tasks } = findTasks(view, reference);
  const started = tasks.filter(hasStartedContainer).sort(byFitness);
  const [task, other] = started.filter((one) => isOnLiveNode(view, one));
  if (task !== undefined) return { task, isOneOfSeveral: other !== undefined };
  // A lost task stays `running` for a day, but is not the reason once its successor has a node.
  const lost = started.find(
    (one) =>
      !tasks.some(
        (next) => slotKey(next) === slotKey(one) && next.CreatedIndex > one.CreatedIndex && isOnLiveNode(view, next),
      ),
  );
  if (lost !== undefined) {
    const where = `node ${nodeNameByID(view, lost.NodeID)}`;
    throw new ShoalError('unavailable', `${slotReference(view, lost)} is on ${where}, which is down`);
  }
  throw new ShoalError(
    'failed-precondition',
    service
      ? explainNoTask(view, service, reference)
      : `task ${reference} is not running: its state is ${tasks[0]!.Status?.State || 'new'}`,
  );
}

/** Unlike `resolveReference`, it takes no short word for the beginning of an ID, and suggests similar names. */
export const selectService = (view: View, name: string) => findServiceOrTask(view, name, false) as Service;

/** `web.1`, or `agent.node2` in a global service. */
export function slotReference(view: View, task: Task): string {
  return `${task.ServiceName}.${nodeNameByID(view, slotKey(task))}`;
}

/** A task is `starting` until it is healthy, and a shell is how to find out why it is not. */
export const hasStartedContainer = ({ Status }: Task) =>
  isOneOf(Status?.State, ['starting', 'running']) && Boolean(Status?.ContainerStatus?.ContainerID);

export const isOnLiveNode = (view: View, { NodeID }: Task) =>
  (view.get('Node', NodeID)?.Status?.State ?? 'down') !== 'down';

function byFitness(a: Task, b: Task): number {
  const rank = (task: Task) => (isStopRequested(task.DesiredState) ? 2 : isTaskReady(task) ? 0 : 1);
  return (
    rank(a) - rank(b) || a.Slot - b.Slot || compareCodeUnits(slotKey(a), slotKey(b)) || b.CreatedIndex - a.CreatedIndex
  );
}

/** Without `service`, the reference names one task. */
function findTasks(view: View, reference: string): { service?: Service; tasks: Task[] } {
  const [name = '', ...rest] = reference.split('.'); // names of services have no dots, those of nodes may
  const exact = view.get('Task', rest.at(-1) ?? name);
  if (exact && !isNetworkAttachment(exact) && [exact.ID, containerName(exact)].includes(reference))
    return { tasks: [exact] };
  const found = findServiceOrTask(view, name, rest.length === 0);
  if ('DesiredState' in found) return { tasks: [found] };
  const tasks = [...view.tasksOfService(found.ID)];
  if (rest.length === 0) return { service: found, tasks };
  const place = rest.join('.');
  const inSlot = tasks.filter((task) => slotKey(task) === place);
  const isOnNode = ({ NodeID }: Task) => [NodeID, nodeNameByID(view, NodeID)].includes(place);
  return { service: found, tasks: inSlot.length > 0 ? inSlot : tasks.filter(isOnNode) };
}

function findServiceOrTask(view: View, name: string, mayBeTask: boolean): Service | Task {
  return view.get('Service', name) ?? view.byName('Service', name) ?? findByPrefix(view, name, mayBeTask);
}

function findByPrefix(view: View, prefix: string, mayBeTask: boolean): Service | Task {
  const services = [...view.list('Service')];
  const tasks = mayBeTask ? [...view.list('Task')].filter((task) => !isNetworkAttachment(task)) : [];
  const matches = prefix.length < idPrefix_min ? [] : [...services, ...tasks].filter(({ ID }) => ID.startsWith(prefix));
  if (matches.length === 1) return matches[0]!;
  if (matches.length > 1)
    throw new ShoalError('invalid-argument', `${prefix} is ambiguous (${matches.length} matches found)`);
  const message = mayBeTask ? `no such service or task: ${prefix}` : `service ${prefix} not found`;
  throw new ShoalError('not-found', message + similarServicesHint(view, prefix));
}

function explainNoTask(view: View, service: Service, reference: string): string {
  const others = [...view.tasksOfService(service.ID)].filter(
    (task) => hasStartedContainer(task) && isOnLiveNode(view, task),
  );
  const names = new Set(others.sort(byFitness).map((task) => slotReference(view, task)));
  if (names.size > 0) return `${reference} has no running task. Running: ${abbreviatedList([...names], 5)}`;
  const name = service.Spec?.Name;
  const detail =
    service.Spec?.Mode?.Replicated?.Replicas === 0
      ? 'It is scaled to 0 replicas'
      : `"shoal service ps ${name}" lists its tasks`;
  return `${reference} has no running task. ${detail}; "shoal run ${name} sh" opens a shell in a temporary one`;
}
