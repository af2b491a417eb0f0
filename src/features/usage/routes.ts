import { type Api, requireManager } from '../../api/http/request-context.js';
import { sendJSON } from '../../api/http/response.js';
import type { Route } from '../../api/http/router.js';
import { resolveReference } from '../../api/objects/resolve-reference.js';
import { ShoalError } from '../../model/errors.js';
import { UsageRecorder } from './history/usage-recorder.js';
import { topPath } from './top/response.js';
import { readDespiteQuorum, serveTop } from './top/serve-top.js';

/** One for each server. Every caller has a copy of `Api`, so the key is a part that they share. */
const recorders = new WeakMap<Api['monitoring'], UsageRecorder>();

export const usageRoutes: readonly Route[] = [
  {
    method: 'GET',
    pattern: topPath,
    access: 'viewers',
    handle: async (api, context) => serveTop(api, context, recorderOf(api)),
    attachTo(manager, { monitoring, clock }) {
      const recorder = recorders.get(monitoring);
      if (recorder?.manager === manager) return;
      recorder?.stop();
      if (manager === undefined) recorders.delete(monitoring);
      else recorders.set(monitoring, new UsageRecorder(manager, clock));
    },
  },
  {
    method: 'GET',
    pattern: '/shoal/services/{id}/usage',
    access: 'viewers',
    async handle(api, context) {
      const { view } = await readDespiteQuorum(requireManager(api));
      sendJSON(context, 200, recorderOf(api).ofService(resolveReference(view, 'Service', context.params.id!)));
    },
  },
  {
    method: 'GET',
    pattern: '/shoal/nodes/{id}/usage',
    access: 'viewers',
    async handle(api, context) {
      const { view } = await readDespiteQuorum(requireManager(api));
      sendJSON(context, 200, recorderOf(api).ofNode(resolveReference(view, 'Node', context.params.id!)));
    },
  },
];

function recorderOf(api: Api): UsageRecorder {
  requireManager(api);
  const recorder = recorders.get(api.monitoring);
  if (recorder === undefined)
    throw new ShoalError('unavailable', 'This manager is starting or stopping. Try again later.');
  return recorder;
}
