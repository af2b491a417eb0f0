import type { Problem } from '../../model/status/report.js';
import { lastLinesOf } from '../../model/task/task-output.js';
import { serviceProblem } from './judgement.js';
import { recentFailure_ms, type ServiceSlots, stateTimeOf } from './service-slots.js';

/** A recent failure that has not failed its task, such as that of a pre-stop hook. It may quote the hook's output, so it is an excerpt. */
export function taskWarningProblem(slots: ServiceSlots): Problem | undefined {
  const task = slots.tasks.findLast((one) => one.Status?.Warning && slots.isWithin(stateTimeOf(one), recentFailure_ms));
  if (task === undefined) return undefined;
  const problem = serviceProblem('task-warning', slots.service, {
    Severity: 'warning',
    Message: `${slots.nameOf(task)} on ${slots.nodeName(task.NodeID)} continued after a failed step`,
    Remedy: 'This is shown for 15 minutes. To see the warnings of all tasks:',
    Command: `shoal service ps --no-trunc ${task.ServiceName}`,
  });
  return { ...problem, Excerpts: [{ Title: 'Warning', Lines: lastLinesOf(task.Status?.Warning ?? '') }] };
}
