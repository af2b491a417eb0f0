import { type FeatureStatus, type JudgedService, serviceProblem } from '../../manager/status/judgement.js';
import { isTaskWanted, runsOnLiveNode, ServiceSlots } from '../../manager/status/service-slots.js';
import type { Problem } from '../../model/status/report.js';
import {
  awaitsPorts,
  explainNotListening,
  hasWaited,
  lacksNeededPort,
  lateListening_ms,
} from '../../model/task/readiness.js';

export const readinessStatus: FeatureStatus = {
  judge(found, of) {
    const problem = notListeningProblem(of);
    if (problem === undefined) return found;
    const down = problem.Severity === 'error' && { State: 'failing', IsUp: false, Message: problem.Message };
    return { ...found, health: { ...found.health, ...down }, problems: [...found.problems, problem] };
  },
};

function notListeningProblem(of: JudgedService): Problem | undefined {
  const { view, service } = of;
  const running = [...view.tasksOfService(service.ID)].filter(
    (task) => isTaskWanted(task) && runsOnLiveNode(view, task),
  );
  const late = running.filter((task) => hasWaited(task, lateListening_ms)).sort((a, b) => a.Slot - b.Slot);
  const why = late[0] && explainNotListening(late[0]);
  if (why === undefined) return undefined;
  const canUndo =
    service.UpdateStatus?.State === 'updating' &&
    !service.UpdateStatus.Restart &&
    service.PreviousSpec &&
    awaitsPorts(late[0]!);
  return serviceProblem('not-listening', service, {
    Severity: late.length === running.length && late.every(lacksNeededPort) ? 'error' : 'warning',
    Message: `${new ServiceSlots(of).nameOf(late[0]!)} ${why.text}`,
    Details: running.length > 1 ? `Affects ${late.length} of ${running.length} running tasks.` : '',
    Remedy: `Unless it is still starting, make the program listen on 0.0.0.0 at that port, or correct the service's port. If the port is meant to be closed, or opens only once the old task has stopped, give the service the label shoal.listen=off.${canUndo ? ' To end the wait and roll back:' : ''}`,
    Command: canUndo ? `shoal service rollback ${service.Spec?.Name}` : '',
    Facts: { task: late[0]!.ID, ...why.reasons[0]!.Facts },
  });
}
