import { type AccessRole, hasRole } from '../../model/access/roles.js';
import { ShoalError } from '../../model/errors.js';
import type { Caller } from './caller.js';

// Every request is checked here before its handler runs. What a handler then sees and may change of the cluster is in restricted-backend.ts.

/** Who may use a route. */
export interface RouteAccess {
  /** Undefined: everyone. */
  role: AccessRole | undefined;
  /** Also callers who are limited to some stacks. */
  isForStacks: boolean;
}

const everyone: RouteAccess = { role: undefined, isForStacks: true };
const viewers: RouteAccess = { role: 'view', isForStacks: true };
const viewersOfAll: RouteAccess = { role: 'view', isForStacks: false };
const operators: RouteAccess = { role: 'operate', isForStacks: true };
const operatorsOfAll: RouteAccess = { role: 'operate', isForStacks: false };
const admins: RouteAccess = { role: 'admin', isForStacks: false };

/** By method and pattern. Each route of routes.ts is here; one that is not is for admins. */
export const routeAccess: Readonly<Record<string, RouteAccess>> = {
  'GET /_ping': everyone,
  'HEAD /_ping': everyone,
  'GET /shoal/ui': everyone,
  'HEAD /shoal/ui': everyone,
  'GET /shoal/ui/': everyone,
  'HEAD /shoal/ui/': everyone,
  'GET /shoal/ui/{file}': everyone,
  'HEAD /shoal/ui/{file}': everyone,
  'GET /shoal/session': everyone,
  'POST /shoal/session': everyone,
  'DELETE /shoal/session': everyone,

  'GET /info': viewers,
  'GET /version': viewers,
  'GET /events': viewers,
  'GET /nodes': viewers,
  'GET /nodes/{id}': viewers,
  'GET /services': viewers,
  'GET /services/{id}': viewers,
  'GET /services/{id}/logs': viewers,
  'GET /shoal/services/{id}/replicas': viewers,
  'GET /shoal/stacks/{name}/compose': viewers,
  'GET /tasks': viewers,
  'GET /tasks/{id}': viewers,
  'GET /tasks/{id}/logs': viewers,
  'GET /secrets': viewers,
  'GET /secrets/{id}': viewers,
  'GET /configs': viewers,
  'GET /configs/{id}': viewers,
  'GET /networks': viewers,
  'GET /networks/{id}': viewers,
  'GET /shoal/volumes': viewers,
  'GET /shoal/volumes/{id}': viewers,
  'GET /shoal/dry-run': viewers,
  'GET /shoal/live': viewers,
  'GET /shoal/live/load': viewers,

  'GET /shoal/daemon': viewersOfAll,
  'GET /shoal/networks/verify': viewersOfAll,
  'GET /shoal/metrics': viewersOfAll,
  'HEAD /shoal/metrics': viewersOfAll,
  'GET /shoal/healthz': viewersOfAll,
  'HEAD /shoal/healthz': viewersOfAll,
  'GET /shoal/readyz': viewersOfAll,
  'HEAD /shoal/readyz': viewersOfAll,

  'POST /shoal/dry-run': operators,
  'POST /services/create': operators,
  'POST /services/{id}/update': operators,
  'DELETE /services/{id}': operators,
  'POST /shoal/services/{id}/pause': operators,
  'POST /shoal/services/{id}/resume': operators,
  'POST /shoal/services/{id}/promote': operators,
  'GET /shoal/tasks/{id}/shell': operators,
  'POST /secrets/create': operators,
  'POST /secrets/{id}/update': operators,
  'DELETE /secrets/{id}': operators,
  'POST /configs/create': operators,
  'POST /configs/{id}/update': operators,
  'DELETE /configs/{id}': operators,
  'POST /networks/create': operators,
  'DELETE /networks/{id}': operators,

  'POST /nodes/{id}/update': operatorsOfAll, // its availability only

  'DELETE /nodes/{id}': admins,
  'GET /swarm': admins, // has the join tokens
  'POST /swarm/init': admins,
  'POST /swarm/join': admins,
  'POST /swarm/leave': admins,
  'POST /swarm/update': admins,
  'GET /swarm/unlockkey': admins,
  'POST /swarm/unlock': admins,
  'POST /shoal/backup': admins,
  'POST /shoal/backup/check': admins,
  'POST /shoal/restore': admins,
  'POST /shoal/import': admins,
  'POST /shoal/tasks/{id}/stop': admins,
  'POST /shoal/command': admins, // runs with full rights
  'GET /shoal/tokens': admins,
  'POST /shoal/tokens/create': admins,
  'GET /shoal/tokens/{id}': admins,
  'DELETE /shoal/tokens/{id}': admins,
  'POST /networks/prune': admins, // the engine's, too
  'POST /networks/{id}/connect': admins,
  'POST /networks/{id}/disconnect': admins,
  'POST /containers/create': admins,
  'POST /containers/{id}/start': admins,
  'POST /containers/{id}/restart': admins,
};

/** What passes through to an engine needs `admin`, but for what clients need to work with services. */
const engineAccess: readonly (readonly [method: string, path: RegExp, access: RouteAccess])[] = [
  ['GET', /^\/networks(\/[^/]+)?$/, viewersOfAll], // those of this node's engine
  ['GET', /^\/distribution\/.+\/json$/, operators], // the digest of an image, before a service is created with it
];

export function isForEveryone(method: string, pattern: string | undefined): boolean {
  const access = routeAccess[`${method} ${pattern}`];
  return access !== undefined && access.role === undefined;
}

/** Throws `unauthorized` without any role, `forbidden` with what is missing. `route`: method and pattern; undefined for a request to an engine. */
export function authorizeRequest(caller: Caller, method: string, path: string, pattern: string | undefined): void {
  if (pattern === undefined) authorizeEngineRequest(caller, method, path);
  else requireAccess(caller, routeAccess[`${method} ${pattern}`] ?? admins, `${method} ${path}`);
}

/** The same for a request that a handler passes on to an engine. */
export function authorizeEngineRequest(caller: Caller, method: string, path: string): void {
  const access = engineAccess.find(([one, form]) => one === method && form.test(path))?.[2] ?? admins;
  requireAccess(caller, access, `${method} ${path}`);
}

function requireAccess(caller: Caller, { role, isForStacks }: RouteAccess, what: string): void {
  if (role === undefined) return;
  requireRole(caller, role, what);
  if (caller.stack === '' || isForStacks) return;
  throw new ShoalError(
    'forbidden',
    `${what} concerns the whole swarm; ${caller.name} is limited to the stacks ${caller.stack}`,
  );
}

/** Throws as `authorizeRequest`. `what`: what the role is needed for. */
export function requireRole(caller: Caller, role: AccessRole, what: string): void {
  if (caller.role === undefined) {
    throw new ShoalError(
      'unauthorized',
      'an access token is needed: send it as "Authorization: Bearer TOKEN", or log in to the dashboard. "shoal token create" makes one',
    );
  }
  if (hasRole(caller.role, role)) return;
  throw new ShoalError(
    'forbidden',
    `${what} needs the role ${role}; the access token ${caller.name} has the role ${caller.role}`,
  );
}
