import type { Runtime } from '../model/runtime.js';
import type { HttpRoute, HttpSettings, InternalHost, NodeHttp, Route, ServedCertificate } from '../model/types.js';
import type { BlockedPort } from './firewall/cluster-ports.js';
import type { TrafficSource } from './traffic/node-traffic.js';
import type { LoopbackAccess } from './user-space/validated-route.js';

/** The sum of the managers' `HttpUpdate`s, by id. What has not changed is the same object as before. */
export interface DesiredHttp {
  settings: HttpSettings;
  routes: ReadonlyMap<string, HttpRoute>;
  certificates: ReadonlyMap<string, ServedCertificate>;
  /** Left out: none. */
  internalHosts?: readonly InternalHost[];
}

/** Serves HTTP routes on one node, beside the `DataPlane` and under the same rules. */
export interface HttpEntrance extends TrafficSource {
  /**
   * Once it resolves, no request goes to an endpoint that `backends` does not name. What keeps the node from serving is told in `state`, and does
   * not reject. `desired` undefined, or with the role `off`: nothing runs.
   */
  apply(desired: DesiredHttp | undefined, backends: readonly Route[]): Promise<void>;
  /** Tasks that left rotation and still have requests here. */
  drainingTasks(): readonly string[];
  /** Calls back when `drainingTasks` has become shorter; the returned function unsubscribes. */
  onDrained(call: () => void): () => void;
  /** For the node's description. */
  readonly state: NodeHttp | null;
  onStateChange: () => void;
  /** A request with the right signature has arrived at one of `HttpSettings.Webhooks`. */
  onWebhook?: (id: string) => void;
  /** With `isRestart` it serves on for the next daemon, for `restartWindow_ms` at most. */
  close(options?: { isRestart: boolean }): Promise<void>;
}

/** One on a real machine, whose firewall may block its ports. */
export interface HostEntrance extends HttpEntrance {
  setClosedPorts(closed: readonly BlockedPort[]): void;
}

export interface HostEntranceOptions extends Omit<Runtime, 'random'> {
  /** For the sockets of the processes: on a tmpfs, undefined without one. It is created with the first need. */
  directory: string | undefined;
  /** '' is all of the node's addresses. */
  publishAddress: string;
  loopbackAccess: LoopbackAccess;
  /** Keeps lines for `shoal route logs`. */
  accessLog?: { add(lines: readonly string[]): void } | undefined;
}
