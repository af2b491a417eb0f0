import { isUpdating } from '../../manager/reconcile/policy.js';
import { adviceFor } from '../../manager/status/advice.js';
import {
  type FeatureStatus,
  type JudgedService,
  type Judgement,
  serviceProblem,
} from '../../manager/status/judgement.js';
import { isNodeUp } from '../../manager/status/service-slots.js';
import { nodeDisplayName } from '../../model/node/node-names.js';
import { hasReason } from '../../model/reasons/reasons.js';
import { leaseByLabels_ms, leaseLabelOf } from '../../model/service/lease-labels.js';
import { discoveryTimeByLabels_ms } from '../../model/service/proxy-discovery.js';
import { stopGracePeriod_ms } from '../../model/task/stop-grace-period.js';
import { isFinal, isStopRequested } from '../../model/task/task-states.js';
import type { Task } from '../../model/types.js';
import type {} from './problem-codes.js';
import { stopMargin_ms } from './terms.js';

export const leasesStatus: FeatureStatus = {
  judge(found, of) {
    if (leaseByLabels_ms(of.service.Spec?.Labels ?? {}) === undefined) return found;
    return [withUnguardedTask, withWaitingTask, withOverdueTask].reduce((last, amend) => amend(last, of), found);
  },
};

/** Tasks from before the label have no lease. An update that is under way replaces them, unless their node is down. */
function withUnguardedTask(found: Judgement, { view, service }: JudgedService): Judgement {
  const Name = service.Spec?.Name;
  const isUnguarded = ({ Spec, Status, NodeID }: Task) =>
    Spec?.LeaseMilliseconds === undefined &&
    NodeID !== '' &&
    !isFinal(Status?.State ?? '') &&
    !(isUpdating(service.UpdateStatus) && isNodeUp(view, NodeID));
  const task = [...view.tasksOfService(service.ID)].find(isUnguarded);
  if (task === undefined) return found;
  const problem = serviceProblem('lease-missing', service, {
    Severity: 'warning',
    Message: `${Name} may run twice, although it has the label ${leaseLabelOf(service.Spec?.Labels)}`,
    Details: `Its task ${task.Name} started before the label was set, and may still be running.`,
    Remedy: 'If its node is down, bring the node back or power it off. Otherwise replace the task:',
    Command: `shoal service restart ${Name}`,
    Facts: { task: task.ID },
  });
  return { ...found, problems: [...found.problems, problem] };
}

function withWaitingTask(found: Judgement, { view, service }: JudgedService): Judgement {
  const isWaiting = ({ DesiredState, Status }: Task) =>
    !isStopRequested(DesiredState) && hasReason(Status, 'lease-held', 'lease-unanswered');
  const task = [...view.tasksOfService(service.ID)].find(isWaiting);
  if (task === undefined) return found;
  const problem = serviceProblem('lease-awaited', service, {
    Severity: 'warning',
    Message: `${task.Name} ${task.Status?.Err}`,
    Remedy: adviceFor(view, task),
    Facts: { task: task.ID },
  });
  return { ...found, problems: [...found.problems, problem] };
}

/** Its connections may take one grace period, and its program another. Then its node kills it, which gets as long as the engine did. */
const endBy_ms = ({ UpdatedAt, Spec, ServiceLabels }: Task): number =>
  Date.parse(UpdatedAt) + discoveryTimeByLabels_ms(ServiceLabels) + 2 * (stopGracePeriod_ms(Spec) + stopMargin_ms);

/** A node that is up keeps the lease while a process of the task is left, and only its engine can say that the task has ended. */
function withOverdueTask(found: Judgement, { view, service, now_ms }: JudgedService): Judgement {
  const isStopping = ({ Spec, DesiredState, Status, NodeID }: Task) =>
    Spec?.LeaseMilliseconds !== undefined &&
    isStopRequested(DesiredState) &&
    !isFinal(Status?.State ?? '') &&
    isNodeUp(view, NodeID);
  const [task] = [...view.tasksOfService(service.ID)].filter(isStopping).sort((a, b) => endBy_ms(a) - endBy_ms(b));
  if (task === undefined) return found;
  if (endBy_ms(task) > now_ms) return { ...found, validUntil_ms: Math.min(found.validUntil_ms, endBy_ms(task)) };
  const node = nodeDisplayName(view.get('Node', task.NodeID)!);
  const problem = serviceProblem('task-stuck', service, {
    Severity: 'warning',
    Message: `${task.Name} on ${node} does not stop`,
    Details:
      'Its engine hangs, or its processes cannot be killed. No replacement task starts until they have all exited.',
    Remedy: `Look for storage that hangs on ${node}. Restart its engine, or else the machine.`,
    Facts: { task: task.ID, node },
  });
  return { ...found, problems: [...found.problems, problem] };
}
