import type { TaskTraffic } from '../../model/types.js';

/** Where the leader's controllers get the load of services. It is measured, not replicated: a new leader begins without any. */
export interface LoadSource {
  /** The latest figures. A service is measured from the first call until half a minute after the last; `extras` of one caller add to those of others. */
  of(serviceID: string, extras?: readonly LoadExtra[]): ServiceLoad;
}

/** What is measured only on request: CPU time and memory; requests, which any node may forward; open connections; and waiting clients, more often than the rest. */
export type LoadExtra = 'usage' | 'traffic' | 'connections' | 'waiting';

/** Rates are averages over this time. */
export const rateWindow_ms = 10_000;

/** Traffic is known of HTTP routes, and of services whose labels ask for it: `trafficOptions`. */
export interface ServiceLoad {
  /** By task, since the measurement began. They never go back, and stay while the task is in the store. */
  tasks: ReadonlyMap<string, RequestCounts>;
  /** The same for traffic of which nodes could count only connections and refusals. It is not in `tasks`. An open connection is enough for an entry. */
  connectionsOnly: ReadonlyMap<string, RequestCounts>;
  /** Each HTTP proxy's latest requests to each task, also from before the measurement began. */
  latest: readonly TaskTraffic[];
  /** Ids of nodes with such traffic at present: `requestsPerSecond` may be too low. */
  connectionsOnlyNodes: readonly string[];
  /** By task, of those with current figures. */
  usage: ReadonlyMap<string, ResourceUse>;
  requestsPerSecond: number;
  /** Undefined until the nodes have been asked for them. */
  openConnections: number | undefined;
  /** Whether clients wait for a task to start. */
  isAwaited: boolean;
  /** Ids of nodes that are not down and have no current figures: there may be more traffic than is known. */
  silentNodes: readonly string[];
}

export interface RequestCounts {
  /** Connections, and each further plain HTTP/1 request on one. */
  requests: number;
  /** Those of them that were refused, or ended with status 5xx or without one. */
  failed: number;
}

export interface ResourceUse {
  cpus: number;
  memory_bytes: number;
}

export const noLoad: ServiceLoad = {
  tasks: new Map(),
  connectionsOnly: new Map(),
  latest: [],
  connectionsOnlyNodes: [],
  usage: new Map(),
  requestsPerSecond: 0,
  openConnections: undefined,
  isAwaited: false,
  silentNodes: [],
};
