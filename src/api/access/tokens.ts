import { buildGrantWarning } from '../../model/access/build-grant.js';
import { fromJSON, toJSON } from '../../model/encoding/message-json.js';
import { ShoalError } from '../../model/errors.js';
import { newID } from '../../model/ids.js';
import { validateAccessTokenSpec } from '../../model/validate/access-token.js';
import { readRequiredJSON } from '../http/request-body.js';
import { type Api, type RequestContext, requireManager } from '../http/request-context.js';
import { sendEmpty, sendJSON } from '../http/response.js';
import type { Route } from '../http/router.js';
import { propose } from '../objects/propose.js';
import { resolveReference } from '../objects/resolve-reference.js';
import { createSecret } from './token-secrets.js';

export const accessTokenRoutes: readonly Route[] = [
  { method: 'GET', pattern: '/shoal/tokens', access: 'admins', handle: list },
  { method: 'POST', pattern: '/shoal/tokens/create', access: 'admins', handle: create },
  { method: 'GET', pattern: '/shoal/tokens/{id}', access: 'admins', handle: inspect },
  { method: 'DELETE', pattern: '/shoal/tokens/{id}', access: 'admins', handle: remove },
];

async function list(api: Api, context: RequestContext): Promise<void> {
  const view = await requireManager(api).read();
  const tokens = [...view.list('AccessToken')];
  sendJSON(
    context,
    200,
    tokens.map((token) => toJSON('AccessToken', token)),
  );
}

async function inspect(api: Api, context: RequestContext): Promise<void> {
  const view = await requireManager(api).read();
  sendJSON(context, 200, toJSON('AccessToken', resolveReference(view, 'AccessToken', context.params.id!)));
}

/** The only answer that has the token's text. */
async function create(api: Api, context: RequestContext): Promise<void> {
  const manager = requireManager(api);
  const Spec = fromJSON('AccessTokenSpec', await readRequiredJSON(api, context), 'Spec');
  validateAccessTokenSpec(Spec, api.clock.now());
  const view = await manager.read();
  if (view.byName('AccessToken', Spec.Name) !== undefined) {
    throw new ShoalError('name-conflict', `access token ${Spec.Name} already exists`);
  }
  const ID = newID(api.random);
  const { text, hash } = createSecret(ID, api.random);
  await propose(api, manager, [{ Action: 'create', ID, AccessToken: { ID, Spec, SecretHash: hash } }]);
  sendJSON(context, 201, { ID, Token: text, ...(Spec.AllowsBuilds && { Warnings: [buildGrantWarning] }) });
}

async function remove(api: Api, context: RequestContext): Promise<void> {
  const manager = requireManager(api);
  const { ID } = resolveReference(await manager.read(), 'AccessToken', context.params.id!);
  await propose(api, manager, [{ Action: 'remove', Kind: 'AccessToken', ID }]);
  sendEmpty(context, 204);
}
