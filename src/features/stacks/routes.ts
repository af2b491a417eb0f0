import { readRequiredJSON } from '../../api/http/request-body.js';
import { type Api, type RequestContext, requireManager } from '../../api/http/request-context.js';
import { sendJSON } from '../../api/http/response.js';
import type { Route } from '../../api/http/router.js';
import { fromJSON, toJSON } from '../../model/encoding/message-json.js';
import { ShoalError } from '../../model/errors.js';
import { parseUnsignedInteger } from '../../model/unsigned-integer.js';
import { fail } from '../../model/validate/check.js';
import { wholeView } from '../../store/view.js';
import { withChangedFiles } from '../project-files/deploy/deployed-uploads.js';
import { deployStack } from './deploy/deploy-stack.js';
import { checkDeploymentSize } from './deploy/transaction.js';
import { composeFileOf } from './export/compose-file.js';
import { compareDeployments } from './history/compare.js';
import { shownHistory } from './history/deployments.js';
import { deploymentsOf } from './history/entries.js';
import { rollBackStack } from './history/roll-back.js';
import { deployment_bytes_max } from './limits.js';
import { deployText } from './pasted/deploy-text.js';

const path = '/shoal/stacks/{name}';

export const stackRoutes: readonly Route[] = [
  { method: 'GET', pattern: `${path}/compose`, access: 'viewers', handle: sendComposeFile },
  { method: 'POST', pattern: `${path}/compose`, access: 'operators', handle: deployText, supportsDryRun: true },
  { method: 'GET', pattern: `${path}/history`, access: 'viewers', handle: sendHistory },
  { method: 'GET', pattern: `${path}/history/diff`, access: 'viewers', handle: sendComparison },
  { method: 'POST', pattern: `${path}/deploy`, access: 'operators', handle: deploy, supportsDryRun: true },
  {
    method: 'POST',
    pattern: `${path}/rollback`,
    access: 'operators',
    handle: rollBack,
    supportsDryRun: true,
    freesDisk: true,
  },
];

async function sendComposeFile(api: Api, context: RequestContext): Promise<void> {
  const name = context.params.name!;
  const text = composeFileOf(await requireManager(api).read(), name);
  if (text === undefined) throw new ShoalError('not-found', `there is no stack ${name}`);
  context.response.writeHead(200, { 'Content-Type': 'application/yaml', 'Content-Length': Buffer.byteLength(text) });
  context.response.end(text);
}

async function sendHistory(api: Api, context: RequestContext): Promise<void> {
  const view = await requireManager(api).read();
  sendJSON(context, 200, toJSON('StackHistory', shownHistory(view, context.params.name!)));
}

async function sendComparison(api: Api, context: RequestContext): Promise<void> {
  const { query, params } = context;
  const number = (name: string) =>
    parseUnsignedInteger(query.get(name) ?? '') ?? fail(name, 'must be the number of a deployment');
  const view = await requireManager(api).read();
  const result = compareDeployments(view, params.name!, number('from'), query.has('to') ? number('to') : undefined);
  const history = deploymentsOf(wholeView(view), params.name!);
  const contents = [number('from'), result.Number].map((at) => history.find((one) => one.Number === at)?.Content);
  const specsOf = (name: string) => contents.map((one) => one?.Services.find(({ Spec }) => Spec?.Name === name)?.Spec);
  const Steps = await withChangedFiles(requireManager(api), params.name!, result.Steps, specsOf);
  sendJSON(context, 200, toJSON('DeployResult', { ...result, Steps }));
}

async function deploy(api: Api, context: RequestContext): Promise<void> {
  const stack = context.params.name!;
  checkDeploymentSize(stack, Number(context.request.headers['content-length'] ?? 0));
  const limits = { ...api.limits, body_bytes: deployment_bytes_max, body_ms: 4 * api.limits.body_ms };
  const request = fromJSON('DeployRequest', await readRequiredJSON({ ...api, limits }, context));
  sendJSON(context, 200, toJSON('DeployResult', await deployStack(api, context, stack, request)));
}

async function rollBack(api: Api, context: RequestContext): Promise<void> {
  const request = fromJSON('RollbackRequest', await readRequiredJSON(api, context));
  sendJSON(context, 200, toJSON('DeployResult', await rollBackStack(api, context, context.params.name!, request)));
}
