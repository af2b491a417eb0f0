import type { ManagerBackend } from '../../../api/backend.js';
import { type Api, booleanParameter, type RequestContext, requireManager } from '../../../api/http/request-context.js';
import { sendJSON } from '../../../api/http/response.js';
import { liveSchedule, type UsageRound, type UsageWatcher } from '../../../manager/usage/usage-monitor.js';
import { pause } from '../../../model/async/pause.js';
import { ShoalError } from '../../../model/errors.js';
import { stackOf } from '../../../model/service/stack-label.js';
import type { Service } from '../../../model/types.js';
import { formatSpan } from '../../../model/units.js';
import type { View } from '../../../store/view.js';
import { selectService } from '../../task-access/select-task.js';
import type { UsageRecorder } from '../history/usage-recorder.js';
import { RoundSummary } from '../round-summary.js';
import { explainMissingUsage } from '../warnings.js';
import type { TopResponse } from './response.js';
import { topNodeRows, topServiceRows, topTaskRows } from './rows.js';

const rowsBy = new Map([
  ['service', topServiceRows],
  ['node', topNodeRows],
  ['task', topTaskRows],
]);

/** Usage is most wanted when the cluster is in trouble, so it is shown without a quorum too. */
export async function readDespiteQuorum(manager: ManagerBackend): Promise<{ view: View; warnings: string[] }> {
  try {
    return { view: await manager.read(), warnings: [] };
  } catch (error) {
    if (!(error instanceof ShoalError)) throw error;
    return { view: manager.view, warnings: ['This manager has no quorum: its tasks and restarts may be outdated.'] };
  }
}

/** `GET /shoal/usage`: one TopResponse, or with `stream` one a line. */
export async function serveTop(api: Api, context: RequestContext, recorder: UsageRecorder): Promise<void> {
  const { query, response, closed } = context;
  const manager = requireManager(api);
  const by = query.get('by') ?? 'service';
  const rowsOf = rowsBy.get(by);
  if (!rowsOf)
    throw new ShoalError('invalid-argument', `by=${JSON.stringify(by)} is not valid: use service, node or task`);
  const isSelected = selectServices((await readDespiteQuorum(manager)).view, query);
  const isLarge = manager.view.count('Node') > liveSchedule.nodes_max;
  const sampling = `In a cluster of more than ${liveSchedule.nodes_max} nodes, usage is sampled every ${formatSpan(recorder.step_ms)}.`;
  if (isLarge && recorder.lastRound === undefined)
    throw new ShoalError('unavailable', `${sampling} This manager needs two samples after its start: try again later.`);
  const wants: UsageWatcher['wants'] = ({ ServiceID }) => {
    const service = by === 'node' ? undefined : manager.view.get('Service', ServiceID);
    return service !== undefined && isSelected(service);
  };

  for await (const round of isLarge ? recordedRounds(api, recorder, closed) : liveRounds(manager, wants, closed)) {
    if (api.backend.manager() !== manager) throw new ShoalError('not-a-manager', 'This node is no longer a manager.');
    if (response.writableNeedDrain) continue; // the next one makes up for it
    const { view, warnings } = await readDespiteQuorum(manager);
    const summary = new RoundSummary(view, round, [...view.list('Service')].filter(isSelected));
    const shown = { nodeIDs: new Set(by === 'node' ? round.nodes.keys() : []), hasRequests: by !== 'task' };
    const Warnings = [...warnings, ...(isLarge ? [sampling] : []), ...explainMissingUsage(summary, shown)];
    const body: TopResponse = { Rows: rowsOf(summary), Warnings };
    if (!booleanParameter(context, 'stream')) return sendJSON(context, 200, body);
    if (!response.headersSent) response.writeHead(200, { 'Content-Type': 'application/x-ndjson' });
    response.write(`${JSON.stringify(body)}\n`);
  }
}

function selectServices(view: View, query: URLSearchParams): (service: Service) => boolean {
  const [reference, stack] = [query.get('service'), query.get('stack')];
  const id = reference === null ? undefined : selectService(view, reference).ID;
  if (stack && ![...view.list('Service')].some((service) => stackOf(service) === stack))
    throw new ShoalError('not-found', `nothing found in stack: ${stack}`);
  return (service) => (id === undefined || service.ID === id) && (!stack || stackOf(service) === stack);
}

/** Skips the rounds that end while the caller is busy. */
async function* liveRounds(manager: ManagerBackend, wants: UsageWatcher['wants'], closed: AbortSignal) {
  let deliver = (_round?: UsageRound) => {};
  const stop = manager.nodes.watchUsage({ wants, send: (round) => deliver(round) });
  closed.addEventListener('abort', () => deliver());
  try {
    while (!closed.aborted) {
      const round = await new Promise<UsageRound | undefined>((resolve) => {
        deliver = resolve;
      });
      if (round !== undefined) yield round;
    }
  } finally {
    stop();
  }
}

async function* recordedRounds({ clock }: Api, recorder: UsageRecorder, closed: AbortSignal) {
  while (!closed.aborted) {
    yield recorder.lastRound!;
    await pause(clock, 15_000, closed);
  }
}
