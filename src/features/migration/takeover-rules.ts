import { isDeepStrictEqual } from 'node:util';
import { type Api, type RequestContext, requireManager } from '../../api/http/request-context.js';
import { sendJSON } from '../../api/http/response.js';
import { propose } from '../../api/objects/propose.js';
import { resolveReference } from '../../api/objects/resolve-reference.js';
import type { ServiceRules } from '../../api/services/service-rules.js';
import { updateIfUnchanged } from '../../manager/replicated-store/optimistic-updates.js';
import { ShoalError } from '../../model/errors.js';
import { hasTakeoverLimit, takeoverLabel } from '../../model/service/import-hold.js';
import { isFinal } from '../../model/task/task-states.js';
import type { ServiceSpec } from '../../model/types.js';

// What `shoal swarm takeover` needs of the API, besides the import.

export const takeoverRules: ServiceRules = {
  updated(after, { before }) {
    keepTakeoverLimit(before.Spec!, after.Spec!);
    return after;
  },
};

/** Throws `failed-precondition` on an update, such as that of `stack deploy`, after which both clusters could run a service on the same volume. */
function keepTakeoverLimit(before: ServiceSpec, after: ServiceSpec): void {
  if (!hasTakeoverLimit(before.Labels) || after.Labels[takeoverLabel] !== undefined) return;
  if (isDeepStrictEqual(before.TaskTemplate?.Placement?.Constraints, after.TaskTemplate?.Placement?.Constraints))
    return;
  throw new ShoalError(
    'failed-precondition',
    `service ${before.Name} is half-way between the Docker Swarm and this cluster, and would run in both: finish "shoal swarm takeover" first, or roll it back. If the Docker Swarm is gone: shoal service update --label-rm ${takeoverLabel} ${before.Name}`,
  );
}

/** Drains and stops a task without waiting for its successor. One that has none stays: its slot, and with it its volumes, would be given up. */
export async function stopReplacedTask(api: Api, context: RequestContext): Promise<void> {
  const manager = requireManager(api);
  const view = await manager.read();
  const task = resolveReference(view, 'Task', context.params.id!);
  const hasSuccessor = [...view.tasksOfService(task.ServiceID)].some(
    ({ ReplacesTaskID, DesiredState }) => ReplacesTaskID === task.ID && !isFinal(DesiredState),
  );
  const Stopped = hasSuccessor && task.DesiredState === 'running';
  if (Stopped) await propose(api, manager, [updateIfUnchanged('Task', { ...task, DesiredState: 'shutdown' })]);
  sendJSON(context, 200, { Stopped });
}
