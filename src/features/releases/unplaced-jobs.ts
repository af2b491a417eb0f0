import { updateIfUnchanged } from '../../manager/replicated-store/optimistic-updates.js';
import { awaitedJobsOf } from '../../manager/status/release-verdicts.js';
import { ServiceSlots } from '../../manager/status/service-slots.js';
import { reason } from '../../model/reasons/reasons.js';
import { isNeverRestarted } from '../../model/service/release-jobs.js';
import { isDesiredUp } from '../../model/task/task-states.js';
import type { OperationInit, Service, Task } from '../../model/types.js';
import type { View } from '../../store/view.js';
import { whyUnplaced } from './unplaced-tasks.js';

/**
 * Fails the jobs that no node can run, together with the failed releases that wait for them. Otherwise they would migrate the previous version's data as soon
 * as a node can take them. Unlike a skipped job, a failed one still blocks its other dependents, and runs with the next deployment.
 */
export function failUnplacedJobs(view: View, failed: readonly Service[], now_ms: number): OperationInit[] {
  const jobs = failed
    .filter(({ Release }) => Release?.DeploymentID)
    .flatMap((service) =>
      awaitedJobsOf({ view, service, now_ms }).filter(
        (job) => job.Release?.DeploymentID === service.Release!.DeploymentID && isNeverRestarted(job),
      ),
    );
  return [...new Set(jobs)].flatMap((service) => {
    const cause = whyUnplaced(new ServiceSlots({ view, service, now_ms }));
    if (cause === undefined) return [];
    const waiting = [...view.tasksOfService(service.ID)].filter((task) => task.NodeID === '' && isDesiredUp(task));
    return waiting.flatMap((task) => rejectTask(task, cause, now_ms));
  });
}

function rejectTask(task: Task, cause: string, now_ms: number): OperationInit[] {
  const Status = {
    State: 'rejected' as const,
    Timestamp: new Date(now_ms).toISOString(),
    Message: task.Status?.Message,
    Err: `its release failed before a node could run it: ${cause}`,
    Reasons: [reason('release-unplaced', {})],
  };
  return [
    updateIfUnchanged('Task', { ...task, DesiredState: 'shutdown' }),
    { Action: 'observe', ID: task.ID, Task: { ID: task.ID, Status } },
  ];
}
