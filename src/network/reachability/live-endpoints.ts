import { isDeepStrictEqual } from 'node:util';
import { getOrAdd, memoized } from '../../model/collections.js';
import type {
  LiveTasks,
  NetworkEndpoint,
  NetworkService,
  Route,
  RouteEndpoint,
  TaskAddress,
} from '../../model/types.js';
import { directAddressProtocol, type NetworkTopology } from '../routes/network-table.js';

const keyOf = (protocol: string, targetPort: number) => `${protocol}/${targetPort}`;

const addressesByTask = memoized(
  ({ Tasks }: LiveTasks) =>
    new Map(
      Tasks.map(({ TaskID, Addresses }) => [
        TaskID,
        new Map(Addresses.map((one) => [keyOf(one.Protocol, one.TargetPort), one])),
      ]),
    ),
);

/**
 * Corrects the managers' last routes by what nodes report of their own tasks. A report can withdraw an endpoint or change its port, but never adds one or
 * leads to another host. What is left alone stays the same object.
 */
export class LiveEndpoints {
  private readonly correctedRoutes = new WeakMap<Route, Route>();
  private readonly correctedServices = new WeakMap<NetworkService, NetworkService>();

  /** `reports`: by node id. `taskIDs`: the tasks that they may correct. */
  constructor(
    private readonly nodeID: string,
    private readonly reports: ReadonlyMap<string, LiveTasks>,
    private readonly taskIDs: ReadonlySet<string>,
  ) {}

  routes(routes: readonly Route[]): Route[] {
    const correct = (route: Route) =>
      withEndpoints(
        route,
        route.Endpoints.flatMap((one) => this.routeEndpoint(route, one) ?? []),
      );
    return routes.map((route) => getOrAdd(this.correctedRoutes, route, () => correct(route)));
  }

  topology(topology: NetworkTopology): NetworkTopology {
    const services = new Map(topology.services);
    for (const [id, service] of topology.services) {
      if (service.ServiceName === '') continue; // an unmanaged container
      const correct = () =>
        withEndpoints(
          service,
          service.Endpoints.map((one) => this.networkEndpoint(one)),
        );
      services.set(id, getOrAdd(this.correctedServices, service, correct));
    }
    return { ...topology, services };
  }

  private routeEndpoint(route: Route, endpoint: RouteEndpoint): RouteEndpoint | undefined {
    const addresses = this.addressesOf(endpoint);
    if (addresses === 'unknown') return endpoint;
    const address = addresses?.get(keyOf(route.Protocol, endpoint.TargetPort ?? route.TargetPort));
    if (address === undefined) return undefined;
    // Only its own node connects to a container's address.
    const { ContainerAddress } = endpoint.NodeID === this.nodeID ? address : endpoint;
    return { ...endpoint, Port: address.Port, ContainerAddress };
  }

  private networkEndpoint(endpoint: NetworkEndpoint): NetworkEndpoint {
    const addresses = this.addressesOf(endpoint);
    if (!endpoint.Serving || addresses === 'unknown' || addresses?.has(keyOf(directAddressProtocol, 0)))
      return endpoint;
    return { ...endpoint, Serving: false, ...(addresses && { AwaitsHealth: true }) };
  }

  /** Undefined: its container does not run. */
  private addressesOf({
    NodeID,
    TaskID,
  }: RouteEndpoint | NetworkEndpoint): Map<string, TaskAddress> | 'unknown' | undefined {
    const report = this.reports.get(NodeID);
    return report && this.taskIDs.has(TaskID) ? addressesByTask(report).get(TaskID) : 'unknown';
  }
}

function withEndpoints<Item extends Route | NetworkService>(item: Item, Endpoints: Item['Endpoints']): Item {
  return isDeepStrictEqual(item.Endpoints, Endpoints) ? item : { ...item, Endpoints };
}
