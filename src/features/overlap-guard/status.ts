import { type FeatureStatus, newProblem, serviceProblem } from '../../manager/status/judgement.js';
import { hostPathOn } from '../../manager/volumes/host-directories.js';
import { awaitsUnmanagedContainer, secondWritersOn } from '../../manager/volumes/overlap.js';
import { nodeDisplayName } from '../../model/node/node-names.js';
import { factsOf } from '../../model/reasons/reasons.js';
import { stackOf } from '../../model/service/stack-label.js';
import { quoteShellWord } from '../../model/shell-words.js';
import type { Problem } from '../../model/status/report.js';
import type { Node } from '../../model/types.js';
import { hostMountsOf } from '../../model/volume/host-mounts.js';
import { describeSource, volumeOverlapLabel } from '../../model/volume/overlap.js';
import { type View, wholeView } from '../../store/view.js';
import type {} from './problem-codes.js';

const reportCheck_ms = 1_000;
const allowing = `If both may use the data at once, set the label ${volumeOverlapLabel}=allow.`;

export const overlapStatus: FeatureStatus = {
  problems: (view) => [...view.list('Node')].flatMap((node) => secondWriterProblems(view, node)),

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
    const takeover = wholeView(view).get('ComposeTakeover', stackOf(service));
    const isBack = takeover?.Phase === 'done' && project !== ''; // a second takeover would be refused
    const problem = serviceProblem('predecessor-running', service, {
      Severity: 'error',
      Message: `${task.ServiceName} waits for the container ${container}${owner}, which uses the ${describeSource(volume)} on ${nodeDisplayName(node)}`,
      ...(isBack ? adviceToEnd('stop', [container], node) : { Remedy: `${remedy} ${allowing}` }),
      Facts: { task: task.ID, container, volume, project },
    });
    return { ...found, problems: [problem, ...found.problems.filter(({ Code }) => Code !== 'replicas-missing')] };
  },

  /** A Docker Swarm may be about to stop its task, as after `docker stack rm`. Nothing stops a container of Compose. */
  rollout(found, _, { problems }) {
    const problem = problems.find(({ Code, Facts }) => Code === 'predecessor-running' && Facts.project);
    return problem
      ? { ...found, FinalFailure: { Message: `it cannot start while ${problem.Facts.container} runs` } }
      : found;
  },
};

function secondWriterProblems(view: View, node: Node): Problem[] {
  const byService = Map.groupBy(secondWritersOn(view, node), ({ task }) => task.ServiceID);
  return Array.from(byService, ([serviceID, writers]) => {
    const { task, container, volume } = writers[0]!;
    return newProblem('second-writer', `${serviceID}:${node.ID}`, {
      Severity: 'error',
      Message: `${task.ServiceName} and the container ${container} both use the ${describeSource(volume)} on ${nodeDisplayName(node)}`,
      Details:
        'Two writers can corrupt the data. Once the container has ended, restart the service and check its data.',
      // A database that shuts down cleanly writes its outdated state over the task's.
      ...adviceToEnd(
        'kill',
        writers.map((one) => one.container),
        node,
      ),
      Facts: { service: task.ServiceName, serviceID, node: nodeDisplayName(node), nodeID: node.ID, container, volume },
    });
  });
}

function adviceToEnd(verb: 'stop' | 'kill', containers: readonly string[], node: Node) {
  const names = [...new Set(containers)].map(quoteShellWord).join(' ');
  return {
    Remedy: `${allowing} Otherwise disable whatever started the container, such as a systemd unit, a cron job or a Docker Swarm service, and run on ${nodeDisplayName(node)}:`,
    Command: `docker update --restart=no ${names} && docker ${verb} ${names}`,
  };
}
