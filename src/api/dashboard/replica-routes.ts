import { requireManager } from '../http/request-context.js';
import { sendJSON } from '../http/response.js';
import type { Route } from '../http/router.js';
import { resolveReference } from '../objects/resolve-reference.js';

export const replicaRoutes: readonly Route[] = [
  {
    method: 'GET',
    pattern: '/shoal/services/{id}/replicas',
    access: 'viewers',
    async handle(api, context) {
      const { ID } = resolveReference(await requireManager(api).read(), 'Service', context.params.id!);
      sendJSON(context, 200, api.replicas.read(ID));
    },
  },
];
