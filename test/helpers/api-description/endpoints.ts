import assert from 'node:assert/strict';
import { neededRights } from '../../../src/api/access/permissions.js';
import type { Route } from '../../../src/api/http/router.js';
import { routes } from '../../../src/api/routes.js';
import { type Operation, response } from './operation.js';
import { clusterOperations } from './operations/cluster.js';
import { gitOperations } from './operations/git.js';
import { monitoringOperations } from './operations/monitoring.js';
import { serviceOperations } from './operations/services.js';
import { trashOperations } from './operations/trash.js';
import { volumeOperations } from './operations/volumes.js';
import { type Fields, flag, text } from './schema.js';

/** A route with its description. */
export interface Endpoint extends Operation {
  route: Route;
  group: string;
  query: Fields;
  role: string;
}

export const keyOf = ({ method, pattern }: Route) => `${method} ${pattern}`;

/** All routes below /shoal/. Throws unless routes and descriptions correspond. */
export function describeEndpoints(): Endpoint[] {
  const undescribed = new Set(routes.filter(({ pattern }) => pattern.startsWith('/shoal/')));
  const groups = {
    ...monitoringOperations,
    ...serviceOperations,
    ...gitOperations,
    ...volumeOperations,
    ...trashOperations,
    ...clusterOperations,
  };
  const endpoints = Object.entries(groups).flatMap(([group, operations]) =>
    Object.entries(operations).flatMap(([key, operation]) => {
      const matching = [...undescribed].filter((route) => keyOf(route).replace(/^HEAD/, 'GET') === key);
      assert.ok(matching.length > 0, `${key} is described, but is no route`);
      for (const route of matching) undescribed.delete(route);
      return matching.map((route) => toEndpoint(route, group, route.method === 'HEAD' ? asHead(operation) : operation));
    }),
  );
  assert.ok(
    undescribed.size === 0,
    `describe ${[...undescribed].map(keyOf).join(', ')} in test/helpers/api-description/operations/`,
  );
  return endpoints;
}

function toEndpoint(route: Route, group: string, operation: Operation): Endpoint {
  const { role = 'none', isForStacks } = neededRights[route.access];
  const filters = operation.filters?.map((name) => `\`${name}\``).join(', ');
  const query = {
    ...operation.query,
    ...(filters && { filters: text(`JSON as in Docker's API, such as \`{"service":["web"]}\`. Filters: ${filters}`) }),
    ...(route.supportsDryRun && { dryRun: flag('Report what would happen, and change nothing') }),
  };
  return { ...operation, route, group, query, role: isForStacks || role === 'admin' ? role : `${role}, whole cluster` };
}

function asHead(operation: Operation): Operation {
  const responses = Object.entries(operation.responses).map(([status, { description }]) => [
    status,
    response(description),
  ]);
  return {
    ...operation,
    id: `${operation.id}Headers`,
    summary: `${operation.summary} (headers only)`,
    responses: Object.fromEntries(responses),
  };
}
