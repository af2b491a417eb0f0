import { authorizeImage } from '../../api/access/image-rules.js';
import { type Api, type RequestContext, requireManager } from '../../api/http/request-context.js';
import type { Route } from '../../api/http/router.js';
import { propose } from '../../api/objects/propose.js';
import { pinServiceImage } from '../../api/services/image-pins.js';
import { receivedRegistryAuth } from '../../api/services/registry-auth.js';
import { recordActivity } from '../../api/system/record-activity.js';
import { retryOnConflict } from '../../manager/replicated-store/optimistic-updates.js';
import { timestamp } from '../../model/async/clock.js';
import { ShoalError } from '../../model/errors.js';
import { newID } from '../../model/ids.js';
import { readProcessRequest, readTexts, serveProcess } from '../task-access/process/framed-client.js';
import { attachToTask } from './attach.js';
import { planOneOffTask, type RunRequest } from './plan-task.js';
import { superviseRun } from './session.js';
import { volumeModes } from './terms.js';

export const oneOffRoutes: readonly Route[] = [
  { method: 'GET', pattern: '/shoal/services/{id}/run', access: 'operators', handle: run },
];

async function run(api: Api, context: RequestContext): Promise<void> {
  const request = readRunRequest(context);
  const view = await requireManager(api).read();
  const id = newID(api.random);
  const { service } = planOneOffTask(view, request, id); // before the upgrade, so that a refusal is an HTTP error
  await serveProcess(api, context, async (client) => {
    for (const notice of await retryOnConflict(() => createTask(api, context, request, id))) client.notice(notice);
    return superviseRun(api, id, client, async (task) => {
      const attachment = await attachToTask(api, task, request, client);
      const { Command, Args, Image: image } = task.Spec!.ContainerSpec!;
      const command = request.entrypoint[0] || Args.length === 0 ? Command : Args;
      const details = { 'task.name': task.Name, image, ...(request.volumes && { volumes: request.volumes }) };
      recordActivity(api, context.caller, { action: 'run', task, service, command, details });
      return attachment;
    });
  });
}

function readRunRequest(context: RequestContext): RunRequest {
  const { body, ...process } = readProcessRequest(context);
  const volumes = volumeModes.find((mode) => mode === body.string('Volumes'));
  if (volumes === undefined && body.string('Volumes') !== '')
    throw new ShoalError('invalid-argument', `Volumes: must be one of ${volumeModes.join(', ')}`);
  return {
    ...process,
    reference: context.params.id!,
    entrypoint: readTexts(body, 'Entrypoint'),
    image: body.string('Image'),
    registryAuth: receivedRegistryAuth(context),
    node: body.string('Node'),
    volumes,
  };
}

/** Resolves with notices for the user. Throws `out-of-sequence` if the service has changed meanwhile, as by scaling up. */
export async function createTask(
  api: Api,
  context: RequestContext,
  request: RunRequest,
  ID: string,
): Promise<string[]> {
  const manager = requireManager(api);
  const view = await manager.read();
  const { service, task, notices } = planOneOffTask(view, request, ID);
  task.Status!.Timestamp = timestamp(api.clock);
  if (request.image !== '') {
    const Spec = { ...service.Spec!, TaskTemplate: task.Spec };
    const fields = { Spec, RegistryAuth: task.OneOff!.RegistryAuth };
    notices.push(...(await pinServiceImage(api, context, view, fields)));
    await authorizeImage(api, context, view, fields);
  }
  await propose(api, manager, [
    { Action: 'check', Kind: 'Service', ID: service.ID, ExpectedVersion: service.Version?.Index ?? 0 },
    { Action: 'create', ID, Task: task },
  ]);
  return notices;
}
