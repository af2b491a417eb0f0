import type { NetworkEndpoint, RouteEndpoint } from '../../model/types.js';

/** A route lists only the tasks that serve; a service on a network lists the others too. */
export const isInRotation = (endpoint: RouteEndpoint | NetworkEndpoint): boolean =>
  !('Serving' in endpoint) || endpoint.Serving;
