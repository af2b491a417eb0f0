import type { Route } from '../../model/types.js';

/** A service with more published ports than this publishes a range. Its ports share what others have each for themselves: chains, counters, lines of the log. */
const singlePorts_max = 256;

/** The ids of the services that publish a range. */
export function servicesWithRanges(routes: readonly Route[]): ReadonlySet<string> {
  const counts = new Map<string, number>();
  for (const { ServiceID } of routes) counts.set(ServiceID, (counts.get(ServiceID) ?? 0) + 1);
  return new Set([...counts].filter(([, count]) => count > singlePorts_max).map(([id]) => id));
}
