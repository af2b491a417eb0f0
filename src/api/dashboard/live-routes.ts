import type { ManagerBackend } from '../backend.js';
import { type Api, type RequestContext, requireManager } from '../http/request-context.js';
import { waitForDrain } from '../http/response.js';
import type { Route } from '../http/router.js';
import type { EventLog } from '../system/event-log.js';
import { ClusterFeed } from './cluster-feed.js';
import { UsageMonitor } from './usage-monitor.js';

export const liveRoutes: readonly Route[] = [
  { method: 'GET', pattern: '/shoal/live', access: 'viewers', handle: live },
  { method: 'GET', pattern: '/shoal/live/load', access: 'viewers', handle: load },
];

/** Bytes that may wait for a page that does not read; beyond it the page is cut off, and begins anew when it reads again. */
const backlogMax_bytes = 8 * 1024 * 1024;

interface LiveSources {
  feed: ClusterFeed;
  usage: UsageMonitor;
}

/** Of each server, by what its users may see: shared by all of their pages. */
const sourcesByServer = new WeakMap<EventLog, Map<string, LiveSources>>();

function sourcesOf(api: Api, { caller }: RequestContext, manager: ManagerBackend): LiveSources {
  const sources = sourcesByServer.get(api.events) ?? new Map<string, LiveSources>();
  sourcesByServer.set(api.events, sources);
  for (const [key, { feed, usage }] of sources) if (!feed.isUsed && !usage.isUsed) sources.delete(key);
  const key = `${caller.role} ${caller.stack}`;
  const found = sources.get(key) ?? {
    feed: new ClusterFeed(api, manager, caller),
    usage: new UsageMonitor(manager, api.clock),
  };
  sources.set(key, found);
  return found;
}

function startStream({ response }: RequestContext): void {
  response.writeHead(200, { 'Content-Type': 'application/x-ndjson', 'Cache-Control': 'no-store' });
  response.flushHeaders();
}

/** The cluster as the dashboard shows it, and every change from then on (LiveUpdate). */
async function live(api: Api, context: RequestContext): Promise<void> {
  const { response, closed } = context;
  const manager = requireManager(api);
  const { feed } = sourcesOf(api, context, manager);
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
  const { usage } = sourcesOf(api, context, manager);
  const [node, service] = [query.get('node'), query.get('service')];
  startStream(context);
  const stop = usage.subscribe(
    ({ NodeID, ServiceID }) => NodeID === node || (ServiceID !== '' && ServiceID === service),
    (update) => {
      if (api.backend.manager() !== manager) response.end();
      else if (response.writableNeedDrain)
        return; // the next one makes up for it
      else response.write(`${JSON.stringify(update)}\n`);
    },
  );
  closed.addEventListener('abort', stop);
}
