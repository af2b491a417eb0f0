import { type FeatureStatus, serviceProblem } from '../../manager/status/judgement.js';
import { isNodeUp } from '../../manager/status/service-slots.js';
import { isFinal } from '../../model/task/task-states.js';
import type { Task } from '../../model/types.js';
import { leaseByLabels_ms, leaseLabels } from './labels.js';

export const leasesStatus: FeatureStatus = {
  /** Tasks from before the label have no lease. An update that is under way replaces them, unless their node is down. */
  judge(found, { view, service }) {
    const { Name = '', Labels = {} } = service.Spec ?? {};
    if (leaseByLabels_ms(Labels) === undefined) return found;
    const isUpdating = ['updating', 'rollback_started'].includes(service.UpdateStatus?.State ?? '');
    const isUnguarded = ({ Spec, Status, NodeID }: Task) =>
      Spec?.LeaseMilliseconds === undefined &&
      NodeID !== '' &&
      !isFinal(Status?.State ?? '') &&
      !(isUpdating && isNodeUp(view, NodeID));
    const task = [...view.tasksOfService(service.ID)].find(isUnguarded);
    if (task === undefined) return found;
    const problem = serviceProblem('lease-missing', service, {
      Severity: 'warning',
      Message: `${Name} may run twice, although it has the label ${leaseLabels.atMostOne}`,
      Details: `Its task ${task.Name} is from before the label, and is not known to have ended.`,
      Remedy: 'If its node is down, start it or switch it off. Else replace the task:',
      Command: `shoal service update --force ${Name}`,
      Facts: { task: task.ID },
    });
    return { ...found, problems: [...found.problems, problem] };
  },
};
