import type { UsageRound } from '../../manager/usage/usage-monitor.js';
import { waitForDrain } from '../../model/async/wait-for-drain.js';
import type { Task } from '../../model/types.js';
import type { ManagerBackend } from '../backend.js';
import { type Api, type RequestContext, requireManager } from '../http/request-context.js';
import { sendJSON } from '../http/response.js';
import type { Route } from '../http/router.js';
import { resolveReference } from '../objects/resolve-reference.js';
import type { EventLog } from '../system/event-log.js';
import { ClusterFeed } from './cluster-feed.js';
import type { LoadRow, LoadUpdate } from './live-data.js';

export const liveRoutes: readonly Route[] = [
  { method: 'GET', pattern: '/shoal/live', access: 'viewers', handle: live },
  { method: 'GET', pattern: '/shoal/live/load', access: 'viewers', handle: load },
  { method: 'GET', pattern: '/shoal/services/{id}/replicas', access: 'viewers', handle: replicas },
];

/** Bytes that may wait for a page that does not read; beyond it the page is cut off, and begins anew when it reads again. */
const backlogMax_bytes = 8 * 1024 * 1024;

/** Of each server, by what its users may see: shared by all of their pages. */
const feedsByServer = new WeakMap<EventLog, Map<string, ClusterFeed>>();

function feedOf(api: Api, { caller }: RequestContext, manager: ManagerBackend): ClusterFeed {
  const feeds = feedsByServer.getOrInsertComputed(api.events, () => new Map<string, ClusterFeed>());
  for (const [key, feed] of feeds) if (!feed.isUsed) feeds.delete(key);
  return feeds.getOrInsertComputed(`${caller.role} ${caller.stack}`, () => new ClusterFeed(api, manager, caller));
}

function startStream({ response }: RequestContext): void {
  response.writeHead(200, { 'Content-Type': 'application/x-ndjson', 'Cache-Control': 'no-store' });
  response.flushHeaders();
}

/** The cluster as the dashboard shows it, and every change from then on (LiveUpdate). */
async function live(api: Api, context: RequestContext): Promise<void> {
  const { response, closed } = context;
  const manager = requireManager(api);
  const feed = feedOf(api, context, manager);
  startStream(context);
  const stop = feed.subscribe((text) => {
    response.write(text);
    if (response.writableLength > backlogMax_bytes) response.destroy();
    // A former manager's state is not kept up to date. The page asks again, and is told.
    if (api.backend.manager() !== manager) response.end();
  });
  closed.addEventListener('abort', stop);
  for await (const text of feed.snapshot()) {
    if (closed.aborted) return;
    if (!response.write(text)) await waitForDrain(response);
  }
}

/** How busy the nodes are, and the tasks of `node` or `service`, every five seconds (LoadUpdate). */
async function load(api: Api, context: RequestContext): Promise<void> {
  const { response, closed, query } = context;
  const manager = requireManager(api);
  const [node, service] = [query.get('node'), query.get('service')];
  startStream(context);
  const wants = (task: Task | undefined) =>
    task?.Status?.State === 'running' &&
    (task.NodeID === node || (task.ServiceID !== '' && task.ServiceID === service));
  const stop = manager.nodes.watchUsage({
    wants,
    send(round) {
      const update = toLoadUpdate(round, (id) => wants(manager.view.get('Task', id)));
      if (api.backend.manager() !== manager) response.end();
      else if (response.writableNeedDrain)
        return; // the next one makes up for it
      else response.write(`${JSON.stringify(update)}\n`);
    },
  });
  closed.addEventListener('abort', stop);
}

async function replicas(api: Api, context: RequestContext): Promise<void> {
  const { ID } = resolveReference(await requireManager(api).read(), 'Service', context.params.id!);
  sendJSON(context, 200, api.replicas.read(ID));
}

function toLoadUpdate(round: UsageRound, isShown: (taskID: string) => boolean): LoadUpdate {
  const update: Record<keyof LoadUpdate, Record<string, LoadRow>> = { nodes: {}, tasks: {} };
  const add = (kind: keyof LoadUpdate, id: string, cpus?: number, memory_bytes?: number) => {
    if (cpus === undefined || memory_bytes === undefined) return;
    update[kind][id] = { cpus: Math.round(cpus * 100) / 100, memory_bytes };
  };
  for (const [nodeID, { cpus, report, tasks }] of round.nodes) {
    add('nodes', nodeID, cpus, report?.MemoryBytes);
    for (const [id, task] of tasks) if (isShown(id)) add('tasks', id, task.cpus, task.memory_bytes);
  }
  return update;
}
