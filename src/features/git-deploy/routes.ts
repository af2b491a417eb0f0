import { isLocalBaseImage } from '../../api/access/image-rules.js';
import type { ManagerBackend } from '../../api/backend.js';
import { readJSON } from '../../api/http/request-body.js';
import { type Api, type Handler, type RequestContext, requireManager } from '../../api/http/request-context.js';
import { sendEmpty, sendJSON } from '../../api/http/response.js';
import type { Route } from '../../api/http/router.js';
import { propose } from '../../api/objects/propose.js';
import { retryOnConflict, updateIfUnchanged } from '../../manager/replicated-store/optimistic-updates.js';
import { timestamp } from '../../model/async/clock.js';
import { fromJSON, toJSON } from '../../model/encoding/message-json.js';
import { ShoalError } from '../../model/errors.js';
import type { GitSource } from '../../model/types.js';
import { parseUnsignedInteger } from '../../model/unsigned-integer.js';
import { fail } from '../../model/validate/check.js';
import { describeGitSource, requireSource, summarizeSource } from './api/describe-source.js';
import { requestRun } from './api/request-run.js';
import { authorizeSourceChange, removeOwnToken } from './api/source-rights.js';
import { GitWatcher } from './leader/watcher.js';
import { readRunLog, removeLogsOfFormerRuns } from './run-logs.js';
import { runStatusOf, withCancelledRuns } from './runs.js';

const path = '/shoal/stacks/{name}/git';

/** One for each server. */
const watchers = new WeakMap<Api, GitWatcher>();

export const gitRoutes: readonly Route[] = [
  { method: 'GET', pattern: '/shoal/git', access: 'viewers', handle: listSources, attachTo: attachWatcher },
  { method: 'GET', pattern: path, access: 'viewers', handle: inspectSource },
  { method: 'POST', pattern: path, access: 'operators', handle: deploy },
  { method: 'DELETE', pattern: path, access: 'operators', handle: removeSource, freesDisk: true },
  { method: 'GET', pattern: `${path}/log`, access: 'viewers', handle: sendLog },
  { method: 'POST', pattern: `${path}/pause`, access: 'operators', handle: setPaused(true), freesDisk: true },
  { method: 'POST', pattern: `${path}/resume`, access: 'operators', handle: setPaused(false) },
];

function attachWatcher(manager: ManagerBackend | undefined, api: Api): void {
  const [known, startGit] = [watchers.get(api), manager?.outside?.startGit];
  if (known?.context.manager === manager) return;
  known?.stop();
  watchers.delete(api);
  if (manager === undefined || startGit === undefined) return;
  const isLeader = () => manager.managers().get(api.backend.local().nodeID)?.leader === true;
  const { clock, log, serve } = api;
  const isLocalBase = isLocalBaseImage.bind(undefined, api);
  watchers.set(api, new GitWatcher({ manager, startGit, isLocalBase, clock, log, serve }, isLeader));
}

async function listSources(api: Api, context: RequestContext): Promise<void> {
  const view = await requireManager(api).read();
  const statusOf = (source: GitSource) => toJSON('GitStatus', summarizeSource(view, source, api.clock.now()));
  sendJSON(context, 200, Array.from(view.list('GitSource'), statusOf));
}

async function inspectSource(api: Api, context: RequestContext): Promise<void> {
  const view = await requireManager(api).read();
  const status = describeGitSource(context.caller, view, requireSource(view, context.params.name!), api.clock.now());
  sendJSON(context, 200, toJSON('GitStatus', status));
}

async function deploy(api: Api, context: RequestContext): Promise<void> {
  const request = fromJSON('GitRequest', (await readJSON(api, context)) ?? {});
  sendJSON(context, 202, toJSON('GitResult', await requestRun(api, context, request)));
}

async function removeSource(api: Api, context: RequestContext): Promise<void> {
  const manager = requireManager(api);
  await retryOnConflict(async () => {
    const view = await manager.read();
    // A restore must not resume a run that was asked for days ago.
    const source = withCancelledRuns(requireSource(view, context.params.name!), 'the stack was disconnected');
    const { ID } = source;
    authorizeSourceChange(context.caller, view, ID, 'removing the repository');
    await propose(api, manager, [
      updateIfUnchanged('GitSource', source),
      { Action: 'remove', Kind: 'GitSource', ID, ToTrash: true },
      ...removeLogsOfFormerRuns(view, { ID, Runs: [] }),
      ...removeOwnToken(view, ID),
    ]);
  });
  sendEmpty(context, 204);
}

async function sendLog(api: Api, context: RequestContext): Promise<void> {
  const numberIn = (name: string) =>
    parseUnsignedInteger(context.query.get(name) ?? '0') ?? fail(name, 'must be a whole number');
  const view = await requireManager(api).read();
  const { ID, Runs } = requireSource(view, context.params.name!);
  const wanted = numberIn('run');
  const run = Runs.findLast((one) => (wanted === 0 ? one.State !== 'unchanged' : one.Number === wanted));
  if (run === undefined)
    throw new ShoalError(
      'not-found',
      `stack ${ID} has no run ${wanted}, only ${Runs.map((one) => one.Number).join(', ')}`,
    );
  const Steps = view.get('Deployment', run.DeploymentID)?.Steps.map((step) => ({ ...step, Warnings: [] })) ?? [];
  const page = { Run: runStatusOf(view, run), ...readRunLog(view, ID, run.Number, numberIn('offset')), Steps };
  sendJSON(context, 200, toJSON('GitLogPage', page));
}

function setPaused(IsPaused: boolean): Handler {
  return async (api, context) => {
    const manager = requireManager(api);
    await retryOnConflict(async () => {
      const source = requireSource(await manager.read(), context.params.name!);
      if (!source.Settings!.IsWatched)
        throw new ShoalError('failed-precondition', `stack ${source.ID} is not watched: deploy it with --watch`);
      const PollRequestedAt = IsPaused ? source.PollRequestedAt : timestamp(api.clock);
      await propose(api, manager, [updateIfUnchanged('GitSource', { ...source, IsPaused, PollRequestedAt })]);
    });
    sendEmpty(context, 204);
  };
}
