import { ShoalError } from '../../model/errors.js';
import { type Api, type RequestContext, requireManager } from '../http/request-context.js';
import type { Route } from '../http/router.js';
import { composeFileOf } from './compose-file.js';

export const stackRoutes: readonly Route[] = [
  { method: 'GET', pattern: '/shoal/stacks/{name}/compose', access: 'viewers', handle: sendComposeFile },
];

async function sendComposeFile(api: Api, context: RequestContext): Promise<void> {
  const name = context.params.name!;
  const text = composeFileOf(await requireManager(api).read(), name);
  if (text === undefined) throw new ShoalError('not-found', `there is no stack ${name}`);
  context.response.writeHead(200, { 'Content-Type': 'application/yaml', 'Content-Length': Buffer.byteLength(text) });
  context.response.end(text);
}
