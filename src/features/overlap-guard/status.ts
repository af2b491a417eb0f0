import { type FeatureStatus, serviceProblem } from '../../manager/status/judgement.js';
import { hostPathOn } from '../../manager/volumes/host-directories.js';
import { awaitsUnmanagedContainer } from '../../manager/volumes/overlap.js';
import { nodeDisplayName } from '../../model/node/node-names.js';
import { factsOf } from '../../model/reasons/reasons.js';
import { hostMountsOf } from '../../model/volume/host-mounts.js';
import { describeSource, volumeOverlapLabel } from '../../model/volume/overlap.js';
import type {} from './problem-codes.js';

const reportCheck_ms = 1_000;

export const overlapStatus: FeatureStatus = {
  judge(found, { view, service, now_ms }) {
    const task = [...view.tasksOfService(service.ID)].find((one) => awaitsUnmanagedContainer(view, one));
    const node = view.get('Node', task?.NodeID ?? '');
    if (task === undefined || node === undefined) return found;
    const { container = '', volume = '' } = factsOf(task.Status, 'volume-in-use') ?? {};
    // The node's report may yet show that the path is no data.
    if (hostMountsOf(task.Spec).some(({ path }) => path === volume) && !hostPathOn(view, node.ID, volume))
      return { ...found, validUntil_ms: Math.min(found.validUntil_ms, now_ms + reportCheck_ms) };
    const { project, service: ofSwarm } = factsOf(task.Status, 'unmanaged-predecessor')!;
    const [owner, remedy] = project
      ? [
          ` of the Compose project ${project}`,
          `Deploy the stack with --takeover=${project}, which stops the project and keeps its data.`,
        ]
      : ofSwarm
        ? [
            ` of the Docker Swarm service ${ofSwarm}`,
            'Stop that service, or remove this one and migrate with "shoal swarm takeover".',
          ]
        : ['', 'Stop and remove that container.'];
    const problem = serviceProblem('predecessor-running', service, {
      Severity: 'error',
      Message: `${task.ServiceName} waits for the container ${container}${owner}, which uses the ${describeSource(volume)} on ${nodeDisplayName(node)}`,
      Remedy: `${remedy} If both may use the data at once, set the label ${volumeOverlapLabel}=allow.`,
      Facts: { task: task.ID, container, volume, project },
    });
    return { ...found, problems: [problem, ...found.problems.filter(({ Code }) => Code !== 'replicas-missing')] };
  },

  /** A Docker Swarm may be about to stop its task, as after `docker stack rm`. Nothing stops a container of Compose. */
  rollout(found) {
    const problem = found.Problems?.find(({ Code, Facts }) => Code === 'predecessor-running' && Facts.project);
    return problem
      ? { ...found, FinalFailure: { Message: `it cannot start while ${problem.Facts.container} runs` } }
      : found;
  },
};
