import { type Api, type RequestContext, requireManager } from '../../../api/http/request-context.js';
import { acceptedLossesOf, dataLossChoice } from '../../../api/objects/review-change.js';
import { withTimeLimit } from '../../../model/async/time-limit.js';
import { ShoalError } from '../../../model/errors.js';
import { reason } from '../../../model/reasons/reasons.js';
import { stackOf } from '../../../model/service/stack-label.js';
import { acceptLossFlagName } from '../../../model/volume/data-loss.js';
import { lossID } from '../../../model/volume/loss-id.js';
import type { View } from '../../../store/view.js';
import { readInventories } from '../node-engines.js';
import { type ComposeProject, describeProject, isRunning, projectsOn, withReplicas } from './find-project.js';
import { isMountedBy, ownDataOf } from './project-data.js';

/** The search asks every engine, and must not hold up a deployment. */
const limits = { nodes: 64, search_ms: 3_000 };

/**
 * Refuses a stack's first deployment if its services would start empty beside the running Compose project of its name, as with an anonymous volume, or
 * `./data` from another machine. Where they have the same data, their nodes hold them back instead. Returns a warning if the search was incomplete.
 */
export async function checkFirstDeployment(
  api: Api,
  context: RequestContext,
  stack: string,
  before: View,
  after: View,
): Promise<string[]> {
  if (dataLossChoice(context) !== 'refuse') return [];
  if ([...before.list('Service')].some((one) => stackOf(one) === stack)) return [];
  const { inventories, errors } =
    before.count('Node') > limits.nodes
      ? { inventories: [], errors: [`the cluster has more than ${limits.nodes} nodes`] }
      : await readInventories(requireManager(api), (reading) => withTimeLimit(api.clock, limits.search_ms, reading));
  for (const project of inventories.flatMap(projectsOn))
    if (project.name === stack) checkProject(context, after, withReplicas(stack, project));
  if (errors.length === 0) return [];
  return [
    `not all nodes were checked for a running Compose project ${stack}, whose data the stack may lack (${errors.sort().slice(0, 3).join('; ')})`,
  ];
}

function checkProject(context: RequestContext, after: View, project: ComposeProject): void {
  const lines = project.containers.filter(isRunning).flatMap((container) => {
    const service = after.byName('Service', container.serviceName);
    return ownDataOf(after, project, container)
      .filter((mount) => service && !isMountedBy(service, mount))
      .map(
        ({ target }) =>
          `  ${container.serviceName} would start without the data that ${container.name} has in ${target}\n`,
      );
  });
  if (lines.length === 0) return;
  const message = lines.map((line) => line.trim()).join('; ');
  const id = lossID(message);
  if (acceptedLossesOf(context).includes(id)) return;
  const text = `stack ${project.name} was not deployed, because the Compose project ${describeProject(project)} is running:\n${lines.slice(0, 10).join('')}To deploy without that data, add --${acceptLossFlagName}=${id}`;
  const isAdmin = context.caller.role === 'admin';
  const remedy = `${isAdmin ? '' : 'ask an admin to '}deploy once with --takeover`;
  const loss = reason('data-at-risk', { id, message, remedy });
  if (!isAdmin) throw new ShoalError('failed-precondition', `${text}\nTo keep it, ${remedy}`, { reason: loss });
  throw new ShoalError('failed-precondition', text, {
    reason: [reason('unmanaged-predecessor', { project: project.name, service: '' }), loss],
  });
}
