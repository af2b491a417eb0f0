import { readRequiredJSON } from '../../../api/http/request-body.js';
import { type Api, type RequestContext, requireManager } from '../../../api/http/request-context.js';
import { sendEmpty, sendJSON } from '../../../api/http/response.js';
import type { Route } from '../../../api/http/router.js';
import { propose } from '../../../api/objects/propose.js';
import { isTakingOver } from '../../../manager/reconcile/placement/compose-takeover.js';
import { retryOnConflict, updateIfUnchanged } from '../../../manager/replicated-store/optimistic-updates.js';
import { fromJSON, toJSON } from '../../../model/encoding/message-json.js';
import { planComposeTakeover } from './begin.js';

const pattern = '/shoal/stacks/{name}/takeover';

export const composeTakeoverRoutes: readonly Route[] = [
  { method: 'GET', pattern, access: 'admins', handle: sendTakeover },
  { method: 'DELETE', pattern, access: 'admins', handle: cancelTakeover },
  { method: 'POST', pattern: `${pattern}/mounts`, access: 'admins', handle: sendMounts },
];

async function sendTakeover(api: Api, context: RequestContext): Promise<void> {
  const takeover = (await requireManager(api).read()).get('ComposeTakeover', context.params.name!);
  sendJSON(context, 200, takeover ? toJSON('ComposeTakeover', takeover) : {});
}

async function cancelTakeover(api: Api, context: RequestContext): Promise<void> {
  const manager = requireManager(api);
  await retryOnConflict(async () => {
    const takeover = (await manager.read()).get('ComposeTakeover', context.params.name!);
    if (isTakingOver(takeover) && takeover?.Err === '')
      await propose(api, manager, [updateIfUnchanged('ComposeTakeover', { ...takeover, Err: 'it was interrupted' })]);
  });
  sendEmpty(context, 204);
}

async function sendMounts(api: Api, context: RequestContext): Promise<void> {
  const request = fromJSON('DeployRequest', await readRequiredJSON(api, context));
  const { containers = [] } = (await planComposeTakeover(api, context, context.params.name!, request))?.project ?? {};
  const all = containers.flatMap(({ serviceName, mounts }) =>
    mounts.map(({ source, target }) => ({ Service: serviceName, Target: target, Source: source })),
  );
  sendJSON(
    context,
    200,
    all.filter(({ Source }) => Source.startsWith('/')),
  );
}
