import { type Api, type RequestContext, requireManager } from '../../../api/http/request-context.js';
import { dataLossChoice } from '../../../api/objects/review-change.js';
import { withTimeLimit } from '../../../model/async/time-limit.js';
import { settingOf } from '../../../model/defaults/settings.js';
import { messageOf, ShoalError } from '../../../model/errors.js';
import { reason } from '../../../model/reasons/reasons.js';
import { stackOf } from '../../../model/service/stack-label.js';
import { acceptLossFlagName } from '../../../model/volume/data-loss.js';
import type { View } from '../../../store/view.js';
import { describeProject, findProject, isRunning } from './find-project.js';
import { isMountedBy, ownDataOf } from './project-data.js';

/** The search asks every engine, and must not hold up a deployment. */
const limits = { nodes: 64, search_ms: 3_000 };

/**
 * Refuses a stack's first deployment if its services would start empty beside the running Compose project of its name, as with an anonymous volume, or
 * `./data` from another machine. Where they have the same data, their nodes hold them back instead.
 */
export async function checkFirstDeployment(
  api: Api,
  context: RequestContext,
  stack: string,
  before: View,
  after: View,
): Promise<void> {
  if (dataLossChoice(context) !== 'refuse' || settingOf('data-loss', before.cluster()) !== 'refuse') return;
  const specsIn = (view: View) => [...view.list('Service')].flatMap((one) => (stackOf(one) === stack ? one.Spec! : []));
  if (specsIn(before).length > 0 || before.count('Node') > limits.nodes) return;
  const search = findProject(requireManager(api), stack, [stack], specsIn(after));
  const project = await withTimeLimit(api.clock, limits.search_ms, search).catch(messageOf);
  if (typeof project === 'string') return;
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
  throw new ShoalError(
    'failed-precondition',
    `stack ${stack} was not deployed, because the Compose project ${describeProject(project)} is running:\n${lines.slice(0, 10).join('')}To deploy without that data, add --${acceptLossFlagName}`,
    { reason: reason('unmanaged-predecessor', { project: stack, service: '' }) },
  );
}
