import { toJSON } from '../../model/encoding/message-json.js';
import { messageOf } from '../../model/errors.js';
import { featureLevelOf, managersBelow, newestLevel, versionOfLevel } from '../../model/feature-level.js';
import { nodeDisplayName } from '../../model/node/node-names.js';
import type { View } from '../../store/view.js';
import { getJSON } from '../engine/engine-request.js';
import { patience_ms } from '../engine/engine-watch.js';
import { apiVersion, apiVersionMin, minimumVersion, supportedMinor } from '../http/api-version.js';
import type { Api, RequestContext } from '../http/request-context.js';
import { sendJSON, setEngineHeaders } from '../http/response.js';
import type { Route } from '../http/router.js';

export const systemRoutes: readonly Route[] = [
  { method: 'GET', pattern: '/_ping', access: 'everyone', handle: ping },
  { method: 'HEAD', pattern: '/_ping', access: 'everyone', handle: ping },
  { method: 'GET', pattern: '/info', access: 'viewers', handle: info },
  { method: 'GET', pattern: '/version', access: 'viewers', handle: version },
  // not in Docker's API
  { method: 'GET', pattern: '/shoal/daemon', access: 'viewersOfAll', handle: daemon },
];

/** How long a ping waits for the engine's response. */
const pingTimeout_ms = 1_000;

/**
 * Responds whatever state the engine is in. Its headers are the engine's current ones: by them clients choose the API version, the flags that they
 * offer, and the builder.
 */
async function ping(api: Api, { request, response }: RequestContext): Promise<void> {
  const engine = await api.engines.local.version.pingWithin(pingTimeout_ms);
  const { state } = api.backend.local();
  setEngineHeaders(response, engine);
  if (engine?.builder) response.setHeader('Builder-Version', engine.builder);
  response.writeHead(200, {
    'Content-Type': 'text/plain; charset=utf-8',
    'Content-Length': 2,
    'Cache-Control': 'no-cache, no-store, must-revalidate',
    Pragma: 'no-cache',
    Swarm: state === 'active' ? (api.backend.manager() ? 'active/manager' : 'active/worker') : state,
  });
  response.end(request.method === 'HEAD' ? undefined : 'OK');
}

/** The engine's own answer to a question about the system, or why there is none. */
async function queryEngine(api: Api, path: string): Promise<{ answer: Record<string, unknown>; error: string }> {
  try {
    const { watch, keepAlive } = api.engines.local;
    const { response, body } = await watch.waitFor(getJSON(keepAlive, path), patience_ms.partial);
    const isObject = typeof body === 'object' && body !== null && !Array.isArray(body);
    if (response.statusCode === 200 && isObject) return { answer: body as Record<string, unknown>, error: '' };
    return { answer: {}, error: `the Docker Engine of this node responded with status ${response.statusCode}` };
  } catch (thrown) {
    return { answer: {}, error: messageOf(thrown) };
  }
}

async function info(api: Api, context: RequestContext): Promise<void> {
  const [{ answer, error }, Swarm] = await Promise.all([queryEngine(api, '/info'), swarmInfo(api)]);
  const warnings = Array.isArray(answer.Warnings) ? answer.Warnings : [];
  const ShoalVersion = api.backend.version;
  sendJSON(context, 200, {
    ...answer,
    Swarm,
    ShoalVersion,
    Warnings: error === '' ? answer.Warnings : [...warnings, error],
  });
}

/** The Swarm section of `docker info`. */
async function swarmInfo(api: Api): Promise<Record<string, unknown>> {
  const local = api.backend.local();
  const manager = api.backend.manager();
  const known = local.remoteManagers.map(({ NodeID, Addr }) => ({ NodeID, Addr }));
  const section: Record<string, unknown> = {
    NodeID: local.nodeID,
    NodeAddr: local.nodeAddress,
    LocalNodeState: local.state,
    ControlAvailable: manager !== undefined,
    Error: local.error,
    RemoteManagers: known.length > 0 ? known : null,
  };
  const { lastBackup } = api.backend;
  if (lastBackup !== undefined) section.LastBackup = { Time: lastBackup.time, Error: lastBackup.failure };
  if (manager === undefined) return section;
  try {
    const view = await manager.read();
    section.Nodes = view.count('Node');
    section.Managers = manager.managers().size;
    const cluster = view.cluster();
    if (cluster !== undefined) {
      const { JoinTokens: _secret, ...shown } = toJSON('Cluster', cluster);
      section.Cluster = shown;
      section.FeatureLevel = featureLevelReport(view);
    }
  } catch (thrown) {
    section.Error = local.error || messageOf(thrown); // what keeps this node from the others says more than that they are missing
  }
  return section;
}

/** Which version's features the cluster has, and the managers that keep it from having more: older ones, and those that are down. */
function featureLevelReport(view: View): object {
  const level = featureLevelOf(view.cluster());
  const older = new Set(managersBelow(view.list('Node'), newestLevel));
  for (const node of view.list('Node'))
    if (node.Spec?.Role === 'manager' && node.Status?.State === 'down') older.add(node);
  return {
    Level: level,
    Version: versionOfLevel(level),
    NextVersion: level < newestLevel ? versionOfLevel(newestLevel) : '',
    HeldBackBy: level < newestLevel ? [...older].map(nodeDisplayName) : [],
  };
}

/** For who restarts the daemon. */
async function daemon({ backend }: Api, context: RequestContext): Promise<void> {
  const { pendingReason, tasks } = await backend.readiness();
  sendJSON(context, 200, {
    Version: backend.version,
    Build: backend.build,
    Ready: pendingReason === '',
    PendingReason: pendingReason,
    Tasks: { Assigned: tasks.assigned, Adopted: tasks.adopted },
  });
}

async function version(api: Api, context: RequestContext): Promise<void> {
  const pinged = api.engines.local.version.pingWithin(pingTimeout_ms);
  const { answer } = await queryEngine(api, '/version');
  await pinged;
  const ApiVersion = `1.${supportedMinor(api.engines.local.version.lastPing?.minor)}`;
  const MinAPIVersion = minimumVersion(answer.MinAPIVersion);
  const components = Array.isArray(answer.Components) ? answer.Components : [];
  const own = {
    Name: 'Shoal',
    Version: api.backend.version,
    Details: { ApiVersion: apiVersion, MinAPIVersion: apiVersionMin, Build: api.backend.build },
  };
  sendJSON(context, 200, {
    Platform: { Name: '' },
    Version: api.backend.version,
    Os: 'linux',
    Arch: process.arch === 'x64' ? 'amd64' : process.arch,
    ...answer,
    Components: [...components, own],
    ApiVersion,
    MinAPIVersion,
  });
}
