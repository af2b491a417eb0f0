import { JSONBody, readRequiredJSON } from '../../../api/http/request-body.js';
import { type Api, type RequestContext, requireManager } from '../../../api/http/request-context.js';
import { sendJSON } from '../../../api/http/response.js';
import type { Route } from '../../../api/http/router.js';
import { ShoalError } from '../../../model/errors.js';
import { checkOfferedPackage } from './offer.js';
import { UpgradePeer } from './upgrade-peer.js';

export const upgradeTransferRoutes: readonly Route[] = [
  { method: 'GET', pattern: '/shoal/upgrade/nodes/{id}', access: 'admins', handle: describe },
  { method: 'POST', pattern: '/shoal/upgrade/nodes/{id}/package', access: 'admins', handle: send },
  { method: 'POST', pattern: '/shoal/upgrade/nodes/{id}/install', access: 'admins', handle: install },
];

const timeout_s_max = 2 ** 32 - 1;

async function describe(api: Api, context: RequestContext): Promise<void> {
  sendJSON(context, 200, await peerOf(api, context).describe());
}

async function send(api: Api, context: RequestContext): Promise<void> {
  const text = (name: string) => context.query.get(name) ?? '';
  const offered = {
    Kind: text('kind'),
    Architecture: text('architecture'),
    Version: text('version'),
    Build: text('build'),
    SHA256: text('sha256'),
    Size: Number(text('size')),
  };
  const peer = peerOf(api, context);
  checkOfferedPackage(offered);
  sendJSON(context, 200, await peer.send(offered, context.request));
}

async function install(api: Api, context: RequestContext): Promise<void> {
  const peer = peerOf(api, context);
  const body = new JSONBody(await readRequiredJSON(api, context));
  const request = {
    SHA256: body.string('SHA256'),
    Force: body.boolean('Force'),
    TimeoutSeconds: body.integer('TimeoutSeconds', 0, timeout_s_max),
  };
  sendJSON(context, 200, await peer.install(request));
}

/** From this manager's own view: there is no leader for a moment while the leader is upgraded, or one of two managers. */
function peerOf(api: Api, { params }: RequestContext): UpgradePeer {
  const manager = requireManager(api);
  const node = manager.view.get('Node', params.id!);
  if (node === undefined) throw new ShoalError('not-found', `node ${params.id} not found`);
  return new UpgradePeer(manager.nodes.endpointOf(node));
}
