import { type Api, type RequestContext, requireManager } from '../../api/http/request-context.js';
import { sendJSON } from '../../api/http/response.js';
import type { Route } from '../../api/http/router.js';
import { requireCluster } from '../../api/objects/swarm.js';
import { type ClusterSettings, describeSetting, settingRows } from './settings.js';

export const settingsRoutes: readonly Route[] = [
  { method: 'GET', pattern: '/shoal/settings', access: 'admins', handle: listSettings },
];

async function listSettings(api: Api, context: RequestContext): Promise<void> {
  const { Labels } = requireCluster(await requireManager(api).read()).Spec!;
  const settings: ClusterSettings = { Settings: settingRows().map((row) => describeSetting(row, Labels)) };
  sendJSON(context, 200, settings);
}
