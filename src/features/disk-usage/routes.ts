import { requireRole } from '../../api/access/permissions.js';
import type { ManagerBackend } from '../../api/backend.js';
import { type Api, booleanParameter, type RequestContext, requireManager } from '../../api/http/request-context.js';
import { sendJSON } from '../../api/http/response.js';
import type { Route } from '../../api/http/router.js';
import { isDryRun } from '../../api/objects/dry-run.js';
import { resolveReference } from '../../api/objects/resolve-reference.js';
import { recordActivity } from '../../api/system/record-activity.js';
import { nodeDiskClient } from '../../manager/images/node-disk-client.js';
import { membersOf } from '../../manager/membership/rejoin.js';
import { Limiter } from '../../model/async/limiter.js';
import { messageOf, ShoalError } from '../../model/errors.js';
import { nodeDisplayName } from '../../model/node/node-names.js';
import type { Node } from '../../model/types.js';
import { formatBytes } from '../../model/units.js';
import type { View } from '../../store/view.js';
import { forwardBuild, forwardImageRemoval } from './engine-routes.js';
import type { NodeResult } from './responses.js';

export const diskRoutes: readonly Route[] = [
  { method: 'GET', pattern: '/shoal/system/df', access: 'viewersOfAll', handle: measure },
  {
    method: 'POST',
    pattern: '/shoal/system/prune',
    access: 'operatorsOfAll',
    handle: prune,
    supportsDryRun: true,
    freesDisk: true,
  },
  { method: 'POST', pattern: '/build', access: 'admins', handle: forwardBuild, isProxied: true },
  { method: 'DELETE', pattern: '/images/{name}', access: 'admins', handle: forwardImageRemoval, isProxied: true },
];

const concurrentNodes_max = 20;

/** Needs no quorum: a full disk may be why there is none. */
async function measure(api: Api, context: RequestContext): Promise<void> {
  const manager = requireManager(api);
  const view = await manager.read().catch(() => manager.view);
  await askNodes(manager, view, context, (node) => nodeDiskClient(manager.nodes.endpointOf(node)).measure());
}

async function prune(api: Api, context: RequestContext): Promise<void> {
  const manager = requireManager(api);
  const request = { DryRun: isDryRun(context), Untagged: booleanParameter(context, 'untagged') };
  if (request.Untagged) requireRole(context.caller, 'admin', "pruning untagged images, which may be a host's own,");
  await askNodes(manager, await manager.read(), context, async (node) => {
    const report = await nodeDiskClient(manager.nodes.endpointOf(node)).prune(request);
    const details = { images: String(report.Images.length), reclaimed: formatBytes(report.Reclaimed) };
    if (!request.DryRun && report.Images.length + report.BuildCacheRecords > 0)
      recordActivity(api, context.caller, { action: 'prune', node, details });
    return report;
  });
}

/** Responds with a `NodeResult` for each node that the request names, or for all. */
async function askNodes(
  manager: ManagerBackend,
  view: View,
  context: RequestContext,
  ask: (node: Node) => Promise<object>,
) {
  const references = context.query.get('nodes')?.split(',') ?? [];
  if (references.includes('')) throw new ShoalError('invalid-argument', 'the name of a node is empty');
  const named = references.map((reference) => resolveReference(view, 'Node', reference));
  const nodes = named.length > 0 ? [...new Map(named.map((node) => [node.ID, node])).values()] : membersOf(view);
  const limiter = new Limiter(concurrentNodes_max);
  const results = nodes.map(async (node): Promise<NodeResult<object>> => {
    const report = limiter.run(async () => {
      context.closed.throwIfAborted();
      if (node.Status?.State === 'down') throw new Error('the node is down');
      return unlessNodeFails(manager, node.ID, ask(node));
    });
    return {
      NodeID: node.ID,
      Node: nodeDisplayName(node),
      ...(await report.catch((error) => ({ Error: messageOf(error) }))),
    };
  });
  sendJSON(context, 200, await Promise.all(results));
}

/** A call may rightly take minutes, so its timeout is no way to notice a lost node. */
function unlessNodeFails<T>(manager: ManagerBackend, nodeID: string, call: Promise<T>): Promise<T> {
  const failed = Promise.withResolvers<never>();
  const unwatch = manager.watch(() => {
    if (manager.view.get('Node', nodeID)?.Status?.State === 'down')
      failed.reject(new Error('the node went down before it responded'));
  });
  return Promise.race([call, failed.promise]).finally(unwatch);
}
