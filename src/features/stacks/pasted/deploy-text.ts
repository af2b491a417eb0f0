import { JSONBody, readJSON } from '../../../api/http/request-body.js';
import { type Api, type RequestContext, requireManager } from '../../../api/http/request-context.js';
import { sendJSON } from '../../../api/http/response.js';
import { parseJSON } from '../../../model/encoding/exact-json.js';
import { fromJSON, toJSON } from '../../../model/encoding/message-json.js';
import { imageLabel } from '../../../model/service/stack-label.js';
import type { ServiceSpec } from '../../../model/types.js';
import { fail } from '../../../model/validate/check.js';
import type { View } from '../../../store/view.js';
import { deployStack } from '../deploy/deploy-stack.js';
import { readPasted } from './reader.js';

/** Deploys a compose file that comes as text. The daemon pins images whose names are new; the others stay as they are. */
export async function deployText(api: Api, context: RequestContext): Promise<void> {
  const manager = requireManager(api);
  const stack = context.params.name!;
  const body = new JSONBody(await readJSON(api, context));
  const [compose, variables] = [textOf(body, 'Compose'), textOf(body, 'Variables')];
  if (compose.trim() === '') fail('Compose', 'must be the text of a compose file');
  const options = {
    RequestID: body.string('RequestID'),
    User: body.string('User'),
    Fingerprint: body.string('Fingerprint'),
    Prune: body.boolean('Prune'),
    RunJobs: body.boolean('RunJobs'),
  };
  const read = await readPasted({ stack, compose, variables }, api.clock, context.closed);
  const request = { ...fromJSON('DeployRequest', parseJSON(read.request)), ...options };
  const view = await manager.read();
  for (const { Spec } of request.Services) keepImageLabel(view, Spec!);
  const result = await deployStack(api, context, stack, request);
  sendJSON(context, 200, { ...toJSON('DeployResult', result), Warnings: read.warnings });
}

function textOf(body: JSONBody, name: string): string {
  const value = body.raw(name) ?? '';
  return typeof value === 'string' ? value : fail(name, 'must be a string');
}

/** An exported file names the image that runs, which `service update` may have set since the label was written. That is no change. */
function keepImageLabel(view: View, { Name, Labels, TaskTemplate }: ServiceSpec): void {
  const before = view.byName('Service', Name)?.Spec;
  if (!before || before.TaskTemplate?.ContainerSpec?.Image !== TaskTemplate?.ContainerSpec?.Image) return;
  const label = before.Labels[imageLabel];
  if (label === undefined) delete Labels[imageLabel];
  else Labels[imageLabel] = label;
}
