import { type Api, type RequestContext, requireManager } from '../../api/http/request-context.js';
import { sendJSON } from '../../api/http/response.js';
import { propose } from '../../api/objects/propose.js';
import { resolveReference } from '../../api/objects/resolve-reference.js';
import { updateIfUnchanged } from '../../manager/replicated-store/optimistic-updates.js';
import { isFinal } from '../../model/task/task-states.js';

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
