import { judgeRollout } from '../../manager/status/judge-service.js';
import { judgeRelease } from '../../manager/status/release-progress.js';
import { pause } from '../../model/async/pause.js';
import { codeOf, ShoalError } from '../../model/errors.js';
import { stackLabel } from '../../model/service/stack-label.js';
import type { ManagerBackend } from '../backend.js';
import { type Api, booleanParameter, type RequestContext, requireManager } from '../http/request-context.js';
import { sendJSON, sendJSONList } from '../http/response.js';
import type { Route } from '../http/router.js';
import { resolveReference } from '../objects/resolve-reference.js';
import { filledBoard, findSinglePointsOfFailure, managerFacts } from './status.js';

export const statusRoutes: readonly Route[] = [
  { method: 'GET', pattern: '/shoal/status', access: 'viewers', handle: status },
  { method: 'GET', pattern: '/shoal/rollouts', access: 'viewers', handle: rollouts },
  { method: 'GET', pattern: '/shoal/status/node', access: 'viewersOfAll', handle: nodeStatus },
];

const confirmation_ms_max = 3_000;

/** Without a leader it answers by what this manager has, and says so. */
async function status(api: Api, context: RequestContext): Promise<void> {
  const manager = requireManager(api);
  await awaitConfirmations(api, manager, context.closed);
  const current = await manager.read().catch((thrown: unknown) => {
    if (!['no-leader', 'unavailable', 'overloaded'].includes(codeOf(thrown))) throw thrown;
    return undefined;
  });
  const now_ms = api.clock.now();
  const board = await filledBoard(current ?? manager.view, now_ms);
  const facts = managerFacts(api.backend, manager, now_ms);
  const leaderless = new Map([...facts.managers].map(([id, state]) => [id, { ...state, leader: false }]));
  const report = board.report(current ? facts : { ...facts, managers: leaderless }, now_ms);
  if (booleanParameter(context, 'singlePointsOfFailure'))
    report.SinglePointsOfFailure = await findSinglePointsOfFailure(current ?? manager.view);
  sendJSON(context, 200, report);
}

/** After a restart, the stored state of tasks may be months old. Nodes usually report within a second. */
async function awaitConfirmations({ clock }: Api, manager: ManagerBackend, signal: AbortSignal): Promise<void> {
  const deadline_ms = clock.monotonic() + confirmation_ms_max;
  while (manager.unconfirmedNodeIDs?.().length && clock.monotonic() < deadline_ms && !signal.aborted)
    await pause(clock, 100, signal);
}

async function rollouts(api: Api, context: RequestContext): Promise<void> {
  const manager = requireManager(api);
  const [reference, stack] = [context.query.get('service'), context.query.get('stack')];
  if (!reference === !stack) throw new ShoalError('invalid-argument', 'expected either the parameter service or stack');
  const view = await manager.read();
  const services = reference
    ? [resolveReference(view, 'Service', reference)]
    : [...view.list('Service')].filter(({ Spec }) => Spec?.Labels[stackLabel] === stack);
  const entry = view.byName('Deployment', `${stack}/${context.query.get('deployment')}`);
  await sendJSONList(context, services, (service) => {
    const of = { view, service, now_ms: api.clock.now() };
    const id = entry?.ID ?? service.OpenRelease?.ID ?? service.Release?.DeploymentID ?? '';
    return { ...judgeRollout(of), Release: stack || service.Release ? judgeRelease(of, id) : undefined };
  });
}

async function nodeStatus(api: Api, context: RequestContext): Promise<void> {
  const local = api.backend.localStatus?.();
  if (local === undefined) throw new ShoalError('not-a-manager', 'This node is not an active member of a swarm');
  sendJSON(context, 200, local);
}
