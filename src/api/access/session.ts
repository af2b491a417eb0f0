import { ShoalError } from '../../model/errors.js';
import { JSONBody, readJSON } from '../http/request-body.js';
import type { Api, RequestContext } from '../http/request-context.js';
import { sendEmpty, sendJSON } from '../http/response.js';
import type { Route } from '../http/router.js';
import { endedSessionCookie } from './access-control.js';
import type { Caller } from './caller.js';
import { requireRole } from './permissions.js';

/** By these the dashboard's page knows who uses it, and logs in and out. */
export const sessionRoutes: readonly Route[] = [
  { method: 'GET', pattern: '/shoal/session', access: 'everyone', handle: current },
  { method: 'POST', pattern: '/shoal/session', access: 'everyone', handle: logIn },
  { method: 'DELETE', pattern: '/shoal/session', access: 'everyone', handle: logOut },
];

async function current(_api: Api, context: RequestContext): Promise<void> {
  requireRole(context.caller, 'view', 'the dashboard');
  sendJSON(context, 200, toSessionJSON(context.caller));
}

const toSessionJSON = ({ kind, role, stack, name, expires }: Caller) => ({ kind, role, stack, name, expires });

async function logIn(api: Api, context: RequestContext): Promise<void> {
  const token = new JSONBody(await readJSON(api, context)).string('token');
  if (context.caller.kind !== 'token' && context.caller.role !== undefined) {
    throw new ShoalError('failed-precondition', 'this address needs no login: every client has full access');
  }
  const { caller, cookie } = await api.access.openSession(token.trim(), context.request);
  context.response.setHeader('Set-Cookie', cookie);
  sendJSON(context, 200, toSessionJSON(caller));
}

async function logOut(api: Api, context: RequestContext): Promise<void> {
  context.response.setHeader('Set-Cookie', endedSessionCookie);
  await api.access.closeSession(context.caller, context.request.socket);
  sendEmpty(context, 204);
}
