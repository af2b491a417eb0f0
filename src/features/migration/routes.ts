import { readRequiredJSON } from '../../api/http/request-body.js';
import { type Api, type RequestContext, requireManager } from '../../api/http/request-context.js';
import { sendJSON, streamBody } from '../../api/http/response.js';
import type { Route } from '../../api/http/router.js';
import { isDryRun } from '../../api/objects/dry-run.js';
import { removeUnusedVersions } from '../../api/objects/file-versions.js';
import { propose } from '../../api/objects/propose.js';
import { resolveReference } from '../../api/objects/resolve-reference.js';
import { createBackup } from '../../manager/backup/create-backup.js';
import { updateIfUnchanged } from '../../manager/replicated-store/optimistic-updates.js';
import { complete } from '../../model/encoding/codec.js';
import { fromJSON, toJSON } from '../../model/encoding/message-json.js';
import { codeOf, ShoalError } from '../../model/errors.js';
import { isFinal } from '../../model/task/task-states.js';
import type { ImportRequest } from '../../model/types.js';
import { checkOneOf } from '../../model/validate/check.js';
import type { View } from '../../store/view.js';
import { importFile } from './staging/import-files.js';
import { importNetwork } from './staging/import-networks.js';
import { directoriesOf, importNodeLabels, importVolumes } from './staging/import-nodes.js';
import { importService } from './staging/import-services.js';
import { type OnDifference, StagedCluster } from './staging/staged-cluster.js';
import { UsedAddresses } from './staging/used-addresses.js';
import { sendSurvey } from './survey.js';

export const migrationRoutes: readonly Route[] = [
  { method: 'POST', pattern: '/shoal/import', access: 'admins', handle: importSwarm, supportsDryRun: true },
  { method: 'GET', pattern: '/shoal/import/survey', access: 'admins', handle: sendSurvey },
  { method: 'POST', pattern: '/shoal/tasks/{id}/stop', access: 'admins', handle: stopReplacedTask },
];

/** All secrets and configs of a large swarm; one message between managers has at most twice that. */
const body_bytes_max = 32 * 1024 * 1024;
const body_ms_max = 300_000;
/** Attempts when something else changes the same objects meanwhile. */
const attemptsMax = 5;

/** Creates what another swarm declares, all or nothing. See proto/import.proto. */
async function importSwarm(api: Api, context: RequestContext): Promise<void> {
  const manager = requireManager(api);
  const limits = { ...api.limits, body_bytes: body_bytes_max, body_ms: body_ms_max };
  const request = fromJSON('ImportRequest', await readRequiredJSON({ ...api, limits }, context), '');
  const onDifference = request.Existing as OnDifference;
  checkOneOf('Existing', onDifference, ['', 'skip', 'overwrite']);
  for (let attemptsLeft = attemptsMax; ; attemptsLeft--) {
    const staged = stageImport(api, await manager.read(), request, onDifference, !isDryRun(context));
    const result = toJSON('ImportResult', complete('ImportResult', { Objects: staged.results }));
    if (isDryRun(context)) return sendJSON(context, 200, result);
    const refused = staged.results.filter(({ Action }) => Action === 'refuse');
    if (refused.length > 0) {
      const lines = refused.map(({ Kind, Name, Reason }) => `${Kind} ${Name}: ${Reason}`);
      throw new ShoalError('name-conflict', `nothing was imported:\n${lines.join('\n')}`);
    }
    if (request.Passphrase !== '') {
      const file = createBackup(staged.store, request.Passphrase, api.clock);
      context.response.writeHead(200, { 'Content-Type': 'application/octet-stream' });
      return streamBody(context.response, file);
    }
    try {
      if (staged.operations.length > 0) await propose(api, manager, staged.operations);
    } catch (thrown) {
      const isOvertaken = ['out-of-sequence', 'name-conflict', 'not-found'].includes(codeOf(thrown));
      if (attemptsLeft <= 1 || !isOvertaken) throw thrown;
      continue;
    }
    for (const { Kind, Name, Action } of staged.results) {
      if (Action !== 'update' || (Kind !== 'secret' && Kind !== 'config')) continue;
      await removeUnusedVersions(api, manager, Kind === 'secret' ? 'Secret' : 'Config', Name);
    }
    return sendJSON(context, 200, result);
  }
}

/** In the order in which they refer to each other. */
function stageImport(
  api: Api,
  view: View,
  request: ImportRequest,
  onDifference: OnDifference,
  hasSecretValues: boolean,
): StagedCluster {
  const staged = new StagedCluster(view, api.clock, onDifference);
  for (const network of request.Networks) importNetwork(api, staged, network);
  for (const spec of request.Secrets) importFile(api, staged, 'Secret', spec, hasSecretValues);
  for (const spec of request.Configs) importFile(api, staged, 'Config', spec);
  const used = new UsedAddresses(staged.store);
  for (const service of request.Services) importService(api, staged, service, request.Hold, used);
  for (const node of request.Nodes) importNodeLabels(staged, node);
  importVolumes(staged, [...request.Volumes, ...directoriesOf(staged, request.BindMounts)]);
  return staged;
}

/** Drains and stops a task without waiting for its successor. One that has none stays: its slot, and with it its volumes, would be given up. */
async function stopReplacedTask(api: Api, context: RequestContext): Promise<void> {
  const manager = requireManager(api);
  const view = await manager.read();
  const task = resolveReference(view, 'Task', context.params.id!);
  const hasSuccessor = [...view.tasksOfService(task.ServiceID)].some(
    ({ ReplacesTaskID, DesiredState }) => ReplacesTaskID === task.ID && !isFinal(DesiredState),
  );
  const Stopped = hasSuccessor && task.DesiredState === 'running';
  if (Stopped) await propose(api, manager, [updateIfUnchanged('Task', { ...task, DesiredState: 'shutdown' })]);
  sendJSON(context, 200, { Stopped });
}
