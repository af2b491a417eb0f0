import { type AccessRole, hasRole } from '../../model/access/roles.js';
import { ShoalError } from '../../model/errors.js';
import type { Caller } from './caller.js';

// Every request is checked here before its handler runs. What a handler then sees and may change of the cluster is in restricted-backend.ts.

interface Rights {
  /** Undefined: none is needed. */
  role: AccessRole | undefined;
  /** Also callers who are limited to some stacks. */
  isForStacks: boolean;
}

export const neededRights = {
  everyone: { role: undefined, isForStacks: true },
  viewers: { role: 'view', isForStacks: true },
  viewersOfAll: { role: 'view', isForStacks: false },
  operators: { role: 'operate', isForStacks: true },
  operatorsOfAll: { role: 'operate', isForStacks: false },
  admins: { role: 'admin', isForStacks: false },
} satisfies Record<string, Rights>;

/** Who may use a route. `…OfAll`: not callers who are limited to some stacks. */
export type RouteAccess = keyof typeof neededRights;

/** What passes through to an engine needs `admin`, but for what clients need to work with services. */
const engineAccess: readonly (readonly [method: string, path: RegExp, access: RouteAccess])[] = [
  ['GET', /^\/networks(\/[^/]+)?$/, 'viewersOfAll'], // those of this node's engine
  ['GET', /^\/distribution\/.+\/json$/, 'operators'], // the digest of an image, before a service is created with it
];

/** The requests to an engine by which clients build an image. src/api/builds/ limits what a token may do with them. */
const buildSteps = [
  ['session', /^POST \/session$/],
  ['build', /^POST \/build$/],
  ['tag', /^POST \/images\/sha256:[\da-f]{64}\/tag$/],
  ['inspect', /^GET \/images\/.+\/json$/],
] as const;

export const buildStepOf = (method: string, path: string) =>
  buildSteps.find(([, form]) => form.test(`${method} ${path}`))?.[0];

/** Throws `unauthorized` without any role, `forbidden` with what is missing. `access`: of the route; undefined for a request to an engine. */
export function authorizeRequest(caller: Caller, method: string, path: string, access: RouteAccess | undefined): void {
  if (access === undefined) authorizeEngineRequest(caller, method, path);
  else requireAccess(caller, access, method, path);
}

/** The same for a request that a handler passes on to an engine. */
export function authorizeEngineRequest(caller: Caller, method: string, path: string): void {
  const access = engineAccess.find(([one, form]) => one === method && form.test(path))?.[2] ?? 'admins';
  requireAccess(caller, access, method, path);
}

function requireAccess(caller: Caller, access: RouteAccess, method: string, path: string): void {
  const { role, isForStacks } = neededRights[access];
  if (role === undefined) return;
  const [what, step] = [`${method} ${path}`, buildStepOf(method, path)];
  if (step && caller.allowsBuilds) return;
  const advice = '. To build images, ask an admin for a token that was created with --allow-builds';
  requireRole(caller, role, what, step === 'session' || step === 'build' ? advice : '');
  if (caller.stack === '' || isForStacks) return;
  throw new ShoalError(
    'forbidden',
    `${what} concerns the whole swarm; ${caller.name} is limited to the stacks ${caller.stack}`,
  );
}

/** Throws as `authorizeRequest`. `what`: what the role is needed for. */
export function requireRole(caller: Caller, role: AccessRole, what: string, advice = ''): void {
  if (caller.role === undefined) {
    throw new ShoalError(
      'unauthorized',
      'an access token is needed: send it as "Authorization: Bearer TOKEN", or log in to the dashboard. Create a token with "shoal token create"',
    );
  }
  if (hasRole(caller.role, role)) return;
  throw new ShoalError(
    'forbidden',
    `${what} needs the role ${role}; the access token ${caller.name} has the role ${caller.role}${advice}`,
  );
}
