import { newProblem } from '../../../manager/status/judgement.js';
import { lacksHttpPort, servedHttpPort } from '../../../model/service/http-backends.js';
import type { Problem } from '../../../model/status/report.js';
import type { HttpRoute, Service, Task } from '../../../model/types.js';
import { countOf } from '../../../model/wording.js';
import type { View } from '../../../store/view.js';
import { targetServicesOf } from './backend-targets.js';

/** One for each service whose running tasks have no address for a route, and whose nodes cannot give them one. */
export function missingPortProblems(view: View, routes: readonly HttpRoute[]): Problem[] {
  return [...targetServicesOf(view, routes)].flatMap((id) => {
    const service = view.get('Service', id);
    return (service && problemOf(view, service)) ?? [];
  });
}

function problemOf(view: View, { ID, Spec }: Service): Problem | undefined {
  const running = [...view.tasksOfService(ID)].filter(
    ({ DesiredState, Status }) => DesiredState === 'running' && Status?.State === 'running',
  );
  const tasks = running.filter((task) => !hasAddresses(task) && lacksHttpPort(task));
  if (tasks.length === 0) return undefined;
  const service = Spec?.Name ?? ID;
  return newProblem('http-ports-missing', ID, {
    Severity: tasks.length === running.length ? 'error' : 'warning',
    Message: `HTTP routes cannot reach ${countOf(tasks.length, 'task')} of ${service}`,
    Details: 'Their nodes cannot add a port to a running container, so a rolling update replaces the tasks.',
    Remedy: 'Wait for the update, or fix what blocks it. To see its tasks:',
    Command: `shoal service ps ${service}`,
    Facts: { service, serviceID: ID, tasks: String(tasks.length) },
  });
}

function hasAddresses(task: Task): boolean {
  const ports = task.Status?.Addresses.filter(({ Protocol }) => Protocol === 'tcp').map(({ TargetPort }) => TargetPort);
  return (task.Http?.Ports ?? []).every((entry) => ports?.includes(servedHttpPort(task, entry)));
}
