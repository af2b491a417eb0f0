import { serviceProblem } from '../../manager/status/judgement.js';
import { isSchedulable } from '../../model/node/availability.js';
import { constraintMatcher } from '../../model/node/constraints.js';
import { nodeNameByID } from '../../model/node/node-names.js';
import { isJob } from '../../model/service/service-mode.js';
import type { Problem } from '../../model/status/report.js';
import type { Service, Task } from '../../model/types.js';
import { failsOver } from '../../model/volume/failover.js';
import type { View } from '../../store/view.js';
import { scalePolicyOf } from '../autoscaling/scale-policy.js';
import { writableMountsOf } from '../volume-data/mounts/writable-mounts.js';

/** Of a service that runs on one node only. */
export function singleReplica(view: View, service: Service, hasSpareNode: boolean): Problem | undefined {
  const { Name, Mode, Labels } = service.Spec!;
  if (isJob(Mode) || failsOver(Labels)) return undefined;
  const running = [...view.tasksOfService(service.ID)].filter(
    ({ DesiredState, Status }) => DesiredState === 'running' && Status?.State === 'running',
  );
  const [task] = running;
  if (task === undefined || running.some(({ NodeID }) => NodeID !== task.NodeID)) return undefined;
  const node = nodeNameByID(view, task.NodeID);
  return serviceProblem('single-replica', service, {
    Severity: 'warning',
    Message: `${Name} runs ${running.length === 1 ? 'one replica,' : `all ${running.length} replicas`} on ${node}`,
    ...(hasSpareNode
      ? advise(view, service, task)
      : { Remedy: 'No other node accepts tasks. Add a node, or make an existing node available.' }),
    Facts: { node, nodeID: task.NodeID },
  });
}

/** A command only where nothing shows that a second replica would do harm. */
function advise(view: View, { Spec }: Service, task: Task): { Remedy: string; Command?: string } {
  if (writableMountsOf(view, task).length > 0)
    return {
      Remedy:
        'The service writes data, so another replica may not be safe. See --volume-failover in "shoal service update --help".',
    };
  if (task.Spec?.LeaseMilliseconds !== undefined)
    return {
      Remedy:
        'The service runs under a lease. If the node fails, the task starts on another node when the lease expires.',
    };
  const { Name, Mode } = Spec!;
  if (task.Spec?.ContainerSpec?.Mounts.some(({ Type }) => Type === 'volume' || Type === 'bind'))
    return { Remedy: 'Before you add a replica, make sure that the sources of its mounts exist on other nodes.' };
  const allows = constraintMatcher(task.Spec?.Placement?.Constraints ?? []);
  const hasOtherNode = [...view.list('Node')].some(
    (node) => node.ID !== task.NodeID && isSchedulable(node) && allows(node),
  );
  if (!hasOtherNode || Mode?.Global || (Mode?.Replicated?.Replicas ?? 1) > 1)
    return { Remedy: 'Check that its placement settings and reservations allow another node.' };
  const policy = scalePolicyOf(Spec);
  return {
    Remedy: 'If the application supports multiple instances, add a replica:',
    Command: policy
      ? `shoal service update --scale-min 2 --scale-max ${Math.max(2, policy.max)} ${Name}`
      : `shoal service scale ${Name}=2`,
  };
}
