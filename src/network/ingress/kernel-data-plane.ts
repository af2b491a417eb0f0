import { ShoalError } from '../../model/errors.js';
import type { Route } from '../../model/types.js';
import type { DataPlane, RouteFailure, ShadowedPorts } from '../data-plane.js';
import type { KernelNetworks } from '../kernel/kernel-networks.js';

/** A data plane that listens on published ports itself, and reports which ones it could bind. */
export interface ListeningPlane extends DataPlane {
  /** The addresses at which the route's port is bound, empty for all of them; undefined if it is not bound. */
  listensAt(routeID: string): readonly string[] | undefined;
  /** Calls back when a port was bound that another program had before. */
  onListening(call: () => void): void;
}

export interface KernelDataPlaneOptions {
  /** Binds the ports, so that other programs cannot, and serves the clients that no kernel rule covers. */
  userSpace: ListeningPlane;
  kernel: KernelNetworks;
  /** Routes whose ports the node itself needs, such as `tcp/2377`: no service can replace what listens there. */
  ownRoutes: () => readonly string[];
  /** User space balances all ports, and the kernel only leads other nodes to tasks here. */
  isReceiveOnly?: boolean;
}

/**
 * Balances published ports in the kernel (ingress-rules.ts). The user-space data plane listens behind it, and serves what no rule takes (IPv6,
 * 127.0.0.1, containers on the engine's own bridges), and everything while there are no rules.
 */
export class KernelDataPlane implements DataPlane {
  /** Undefined before the first and after `close`, when the kernel may have those of another worker. */
  private routes: readonly Route[] | undefined;
  private shadowed: ShadowedPorts = new Map();
  private httpBackends: readonly Route[] = [];

  constructor(private readonly options: KernelDataPlaneOptions) {
    options.userSpace.onListening(() => this.routes && void this.publish());
  }

  async apply(
    routes: readonly Route[],
    shadowed: ShadowedPorts = new Map(),
    httpBackends: readonly Route[] = [],
  ): Promise<{ failed: readonly RouteFailure[] }> {
    const isFirst = this.routes === undefined;
    this.routes = routes;
    this.shadowed = shadowed;
    this.httpBackends = httpBackends;
    const { userSpace, kernel, isReceiveOnly } = this.options;
    if (isFirst && !isReceiveOnly && !kernel.isTunnelUp) await this.installRulesFirst(routes);
    const result = await userSpace.apply(routes, shadowed);
    await this.publish();
    // Callers rely on removed endpoints getting no new connections, which stale rules cannot guarantee.
    if (!kernel.isCurrent && !isReceiveOnly)
      throw new ShoalError('unavailable', `the nftables rules could not be updated: ${kernel.error}`);
    return result;
  }

  /** After a boot the listeners would serve clients before there are rules, and so bypass the owner's filters in DOCKER-USER. */
  private async installRulesFirst(routes: readonly Route[]): Promise<void> {
    const { userSpace } = this.options;
    if (routes.every(({ ID }) => userSpace.listensAt(ID) !== undefined)) return;
    const refusing = (route: Route) => ({ ...route, Endpoints: [], StartsOnDemand: false });
    await userSpace.apply(
      routes.map((route) => (userSpace.listensAt(route.ID) ? route : refusing(route))),
      this.shadowed,
    );
    await this.publish();
  }

  drainingTasks(): readonly string[] {
    const { userSpace, kernel } = this.options;
    return [...new Set([...userSpace.drainingTasks(), ...kernel.drainingTasks()])];
  }

  onDrained(call: () => void): () => void {
    const { userSpace, kernel } = this.options;
    const stops = [userSpace.onDrained(call), kernel.onDrained(call)];
    return () => {
      for (const stop of stops) stop();
    };
  }

  /**
   * Connections that the kernel carries to tasks here go on; those through the tunnel and those in user space are cut. In a restart the kernel serves
   * on, and only those in user space are cut.
   */
  async close({ isRestart } = { isRestart: false }): Promise<void> {
    this.routes = undefined;
    const { userSpace, kernel } = this.options;
    await (isRestart ? kernel.suspend() : kernel.close());
    await userSpace.close();
  }

  /**
   * Ports that another program has bound are left to it, though Shoal's rules would come first, unless the service is to replace that program. Tasks
   * here still serve them for other nodes.
   */
  private publish(): Promise<void> {
    const { userSpace, kernel } = this.options;
    const own = this.options.ownRoutes();
    const [ours, others]: [Route[], Route[]] = [[], [...this.httpBackends]];
    for (const route of this.routes ?? []) {
      const addresses = userSpace.listensAt(route.ID);
      const replacesOther = route.TakesBusyPort && route.Endpoints.length > 0 && !own.includes(route.ID);
      if (this.options.isReceiveOnly) others.push(route);
      else if (this.shadowed.has(route.ID)) ours.push(route);
      else if (addresses === undefined) (replacesOther ? ours : others).push(route);
      else ours.push(addresses.length === 0 ? route : { ...route, HostIPs: [...addresses] });
    }
    return kernel.publish(ours, others, this.shadowed);
  }
}
