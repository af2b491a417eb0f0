import { JSONBody, readRequiredJSON } from '../../api/http/request-body.js';
import { type Api, type RequestContext, requireManager } from '../../api/http/request-context.js';
import { sendJSON } from '../../api/http/response.js';
import type { Route } from '../../api/http/router.js';
import { requireCluster } from '../../api/objects/swarm.js';
import { settingNames } from '../../model/defaults/table.js';
import { defaultsVersionOf, newestDefaults } from '../../model/defaults/versions.js';
import { fromJSON } from '../../model/encoding/message-json.js';
import { validateSwarmSpec } from '../../model/validate/swarm.js';
import { describeSetting } from './describe-settings.js';
import { planSettings } from './plan-settings.js';
import { readSettingsRequest } from './read-request.js';
import type { ClusterSettings, ServiceRestart } from './responses.js';

export const settingsRoutes: readonly Route[] = [
  { method: 'GET', pattern: '/shoal/settings', access: 'admins', handle: listSettings },
  { method: 'POST', pattern: '/shoal/settings/plan', access: 'admins', handle: sendPlan },
];

const describeRestart = ({ ServiceID, Service, State, Message }: ServiceRestart) => ({
  ServiceID,
  Service,
  State,
  Message,
});

async function listSettings(api: Api, context: RequestContext): Promise<void> {
  const cluster = requireCluster(await requireManager(api).read());
  const settings: ClusterSettings = {
    Defaults: defaultsVersionOf(cluster),
    Latest: newestDefaults,
    Settings: settingNames.map((name) => describeSetting(name, cluster)),
    Kept: cluster.Defaults?.Kept ?? [],
    Restarts: cluster.Restarts?.Services.map(describeRestart) ?? [],
  };
  sendJSON(context, 200, settings);
}

/** What `POST /swarm/update` would do to the settings with the same body. */
async function sendPlan(api: Api, context: RequestContext): Promise<void> {
  const manager = requireManager(api);
  const json = await readRequiredJSON(api, context);
  const [given, body] = [fromJSON('SwarmSpec', json, 'Spec'), new JSONBody(json)];
  validateSwarmSpec(given);
  const view = await manager.read();
  const { Spec } = requireCluster(view);
  const request = readSettingsRequest(view, body.has('Labels') ? given.Labels : Spec!.Labels, body);
  const plan = planSettings(view, request, api.clock.now());
  sendJSON(context, 200, { ...plan, Restarts: plan.Restarts.map(describeRestart) });
}
