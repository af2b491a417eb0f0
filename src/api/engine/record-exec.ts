import { isNetworkAttachment } from '../../model/task/network-attachment.js';
import { containerName } from '../../model/task/task-names.js';
import { tryParseJSON } from '../../model/text.js';
import type { Api, RequestContext } from '../http/request-context.js';
import { decodeSegments } from '../http/request-path.js';
import { recordActivity } from '../system/record-activity.js';
import { getJSON } from './engine-request.js';
import type { EngineConnections } from './engine-router.js';

/** Records an exec that a client of Docker's API has created, if its container is a task's. `body`: of the request. */
export async function recordDockerExec(
  api: Api,
  { path, caller }: RequestContext,
  engine: EngineConnections,
  body: Buffer,
): Promise<void> {
  const onNode = api.backend.manager()?.view.tasksOfNode(engine.nodeID || api.backend.local().nodeID) ?? [];
  const tasks = [...onNode].filter((task) => !isNetworkAttachment(task));
  tasks.sort((a, b) => b.CreatedIndex - a.CreatedIndex); // a reused container is the newest task's
  if (tasks.length === 0) return;
  const find = (name = '') =>
    tasks.find(
      (task) =>
        containerName(task) === name ||
        (name.length >= 12 && task.Status?.ContainerStatus?.ContainerID.startsWith(name)),
    );
  // Only the engine knows what a shorter ID, or another name, stands for.
  const askEngine = () =>
    getJSON(engine.keepAlive, path.replace(/exec$/, 'json')).then(
      (found) => String(Object(found.body).Id),
      () => '',
    );
  const task = find(decodeSegments(path)[1]) ?? find(await askEngine());
  const { Cmd } = Object(tryParseJSON(String(body)));
  if (task) recordActivity(api, caller, { action: 'exec', task, command: [Cmd ?? []].flat().map(String) });
}
