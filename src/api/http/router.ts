import { ShoalError } from '../../model/errors.js';
import type { RouteAccess } from '../access/permissions.js';
import type { ManagerBackend } from '../backend.js';
import type { Api, Handler } from './request-context.js';
import { decodeSegments } from './request-path.js';

/** One endpoint. `pattern` is a path in which `{name}` stands for one segment. */
export interface Route {
  method: string;
  pattern: string;
  access: RouteAccess;
  handle: Handler;
  /** Supports `?dryRun=true`: see dry-run.ts. */
  supportsDryRun?: true;
  /** It can free disk space, or stop what fills a disk. So it works on a manager whose disk is full, from the reserve of the Raft log. */
  freesDisk?: true;
  /** For work between requests. Called when this node becomes a manager, and with undefined when that ends or the server closes. */
  attachTo?(manager: ManagerBackend | undefined, api: Api): void;
  /** An endpoint of the engine, to which the handler passes the request on. */
  isProxied?: true;
}

export interface RouteMatch extends Route {
  params: Readonly<Record<string, string>>;
}

/** Top-level paths that are the cluster's. They never reach the engine, which may still be in a Swarm of its own. */
const clusterPaths: ReadonlySet<string> = new Set(['swarm', 'nodes', 'services', 'tasks', 'secrets', 'configs']);

/** Finds the handler of a path (percent-encoded, without version); undefined if the request is for the engine. */
export class Router {
  private readonly routes: readonly (Route & { segments: readonly string[] })[];

  constructor(routes: readonly Route[]) {
    this.routes = routes.map((route) => ({ ...route, segments: route.pattern.slice(1).split('/') }));
  }

  /** Throws `not-found` for a path of the cluster's that does not exist, `invalid-argument` for one that no path can be. */
  match(method: string, path: string): RouteMatch | undefined {
    const segments = decodeSegments(path);
    for (const route of this.routes) {
      if (route.method !== method || route.segments.length !== segments.length) continue;
      const params = matchSegments(route.segments, segments);
      if (params !== undefined) return { ...route, params };
    }
    if (clusterPaths.has(segments[0] ?? '')) throw new ShoalError('not-found', 'page not found');
    return undefined;
  }
}

function matchSegments(pattern: readonly string[], segments: readonly string[]): Record<string, string> | undefined {
  const params: Record<string, string> = {};
  for (const [at, part] of pattern.entries()) {
    const segment = segments[at] ?? '';
    if (part.startsWith('{')) {
      if (segment === '') return undefined;
      params[part.slice(1, -1)] = segment;
    } else if (part !== segment) {
      return undefined;
    }
  }
  return params;
}
