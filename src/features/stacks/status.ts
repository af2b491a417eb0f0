import { atRest, type FeatureStatus, type JudgedService } from '../../manager/status/judgement.js';
import { isTaskWanted } from '../../manager/status/service-slots.js';
import { constraintMatcher } from '../../model/node/constraints.js';
import { factsOf } from '../../model/reasons/reasons.js';
import { isSkippedJob } from '../../model/service/release-jobs.js';
import type { Task } from '../../model/types.js';
import { wholeView } from '../../store/view.js';

/** Time for a node to report a volume that was created just before the deployment. */
const volumeReport_ms = 15_000;

const skipped = 'not run by the rollback';

export const stacksStatus: FeatureStatus = {
  judge: (found, { service }) => (isSkippedJob(service) ? atRest(found, 'complete', skipped) : found),
  rollout(found, of) {
    const { view, service } = of;
    if (isSkippedJob(service)) return { ...found, IsReached: true, Note: { Subject: 'job', Message: skipped } };
    if (found.Waiting === undefined || found.FinalFailure !== undefined) return found;
    const task = [...view.tasksOfService(service.ID)].find((one) => lacksExternalVolume(of, one));
    return task ? { ...found, FinalFailure: { Message: task.Status!.Err } } : found;
  },
};

/** Whether no node that the task may run on has the volume. One that has it and is down or full may yet take the task. */
function lacksExternalVolume({ view: visible, service, now_ms }: JudgedService, task: Task): boolean {
  const name = factsOf(task.Status, 'volume-external')?.volume;
  if (name === undefined || !isTaskWanted(task) || task.Status?.State !== 'pending') return false;
  if (now_ms - Date.parse(task.CreatedAt) < volumeReport_ms) return false;
  const view = wholeView(visible);
  const isAllowed = constraintMatcher(service.Spec?.TaskTemplate?.Placement?.Constraints ?? []);
  return ![...view.volumesNamed(name)].flatMap(({ NodeID }) => view.get('Node', NodeID) ?? []).some(isAllowed);
}
