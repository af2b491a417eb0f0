import type { Route } from '../model/types.js';

// How packets reach tasks on a node. Managers derive routes from the replicated state (routes/) and send them to every node, where
// data-plane-sync.ts applies them:
//
//   ingress/      published ports in the kernel; ingress-rules.ts follows a packet through the tables
//   user-space/   published ports in this process, for traffic that the kernel rules do not cover
//   overlay/      overlay networks: tunnels, bridges, routes, and rules of virtual IPs
//   reachability/ which peers this node cannot reach and, without managers, which tasks have ended: both are taken out before routes are applied
//   traffic/      counts of requests: by task for services that ask for them, by published port for /metrics
//   encryption/   IPsec for encrypted overlay networks
//   dns/          the DNS server of overlay networks
//   http-proxy/   rules for the HTTP proxy: its source address, and the way from containers to it
//   firewall/     rules of Docker and of the host's firewall that packets must pass
//   host/         addresses and routes that the host uses itself
//   kernel/       compares the kernel's state with the desired one, and applies the difference
//   tools/        the commands of the system (ip, nft, conntrack, iptables)

/**
 * Published ports that this node's engine had given to a task before, and holds until that task ends: by route id, the address at which it has bound
 * the port. Only the kernel's data plane can serve there all the same.
 */
export type ShadowedPorts = ReadonlyMap<string, string>;

/**
 * Ports that this node's engine has bound for tasks although the kernel can forward to them, as for a task that was started while the node had no
 * tunnel: by `<protocol>/<port>`, the IPv4 address of the binding. Like forwarded ports, they are reachable only for nodes.
 */
export type BoundPorts = ReadonlyMap<string, string>;

/**
 * Publishes ports on one node. The user-space data plane and the kernel's behave alike: test/helpers/network/data-plane-contract.ts.
 */
export interface DataPlane {
  /**
   * Replaces the routes. Once it resolves, no new connection goes to an endpoint that `routes` does not name. Established connections to
   * removed endpoints go on until they end or are idle. A port that cannot be bound (another program has it) is reported; the others work.
   * `httpBackends` are not published: proxies on other nodes must reach their tasks here.
   */
  apply(
    routes: readonly Route[],
    shadowed?: ShadowedPorts,
    httpBackends?: readonly Route[],
  ): Promise<{ failed: readonly RouteFailure[] }>;

  /** Tasks that left rotation and still have connections here: ids for requests, and `streamsOf` for others. */
  drainingTasks(): readonly string[];

  /** Calls back when `drainingTasks` has become shorter; the returned function unsubscribes. */
  onDrained(call: () => void): () => void;

  /**
   * Stops publishing all ports; open connections are reset. With `isRestart` another daemon is expected to follow: what needs no process goes on, for
   * `restartWindow_ms` at most.
   */
  close(options?: { isRestart: boolean }): Promise<void>;
}

export interface RouteFailure {
  routeID: string;
  reason: string;
}
