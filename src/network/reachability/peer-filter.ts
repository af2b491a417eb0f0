import type { NetworkEndpoint, NetworkService, Route } from '../../model/types.js';
import type { NetworkTopology } from '../routes/network-table.js';
import { isUsable, type SendingNode } from './watched-peers.js';

/** On a network a task keeps its address and its own names, so it is marked instead of removed. */
type MarkedEndpoint = NetworkEndpoint & { isUnreachable?: true };

/** Those that this node reaches, or all if it reaches none. */
export function preferReachable(endpoints: MarkedEndpoint[]): NetworkEndpoint[] {
  const reachable = endpoints.filter(({ isUnreachable }) => !isUnreachable);
  return reachable.length > 0 ? reachable : endpoints;
}

/** The tasks that get this node's connections to a service. */
export function inRotation({ Endpoints }: NetworkService): NetworkEndpoint[] {
  return preferReachable(Endpoints.filter(({ Serving }) => Serving));
}

/** Takes the tasks of unreachable peers out of what the managers sent, but never the last ones. What it leaves alone stays the same object. */
export class PeerFilter {
  private readonly filteredRoutes = new WeakMap<Route, Route>();
  private readonly filteredServices = new WeakMap<NetworkService, NetworkService>();

  constructor(
    private readonly unreachable: ReadonlySet<string>,
    private readonly local: SendingNode,
  ) {}

  routes(routes: readonly Route[]): readonly Route[] {
    if (this.unreachable.size === 0) return routes;
    return routes.map((route) => this.filteredRoutes.getOrInsertComputed(route, () => this.route(route)));
  }

  topology(topology: NetworkTopology): NetworkTopology {
    if (this.unreachable.size === 0) return topology;
    const services = new Map<string, NetworkService>();
    for (const [id, service] of topology.services) {
      const filtered = this.filteredServices.getOrInsertComputed(service, () => this.service(service));
      services.set(id, filtered);
    }
    return { ...topology, services };
  }

  private route(route: Route): Route {
    const Endpoints = route.Endpoints.filter(({ NodeID }) => !this.unreachable.has(NodeID));
    const isChanged = Endpoints.length < route.Endpoints.length && Endpoints.some((one) => isUsable(one, this.local));
    return isChanged ? { ...route, Endpoints } : route;
  }

  private service(service: NetworkService): NetworkService {
    const isAffected = ({ NodeID }: NetworkEndpoint) => this.unreachable.has(NodeID);
    if (!service.Endpoints.some(isAffected)) return service;
    const mark = (one: NetworkEndpoint): MarkedEndpoint => (isAffected(one) ? { ...one, isUnreachable: true } : one);
    return { ...service, Endpoints: service.Endpoints.map(mark) };
  }
}
