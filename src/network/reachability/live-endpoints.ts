// Corrects the managers' last routes by what nodes report of their own tasks. A report can withdraw an endpoint or change its port, but never adds one or
// leads to another host.

import type {
  LiveTasks,
  NetworkEndpoint,
  NetworkService,
  Route,
  RouteEndpoint,
  TaskAddress,
} from '../../model/types.js';
import { directAddressProtocol, type NetworkTopology } from '../routes/network-table.js';

/** By protocol and target port. */
type Addresses = ReadonlyMap<string, TaskAddress>;
/** The tasks that differ from their endpoints, by id. */
export type Corrections = ReadonlyMap<string, Addresses | 'ended'>;

const keyOf = (protocol: string, targetPort: number) => `${protocol}/${targetPort}`;

/** The endpoints in rotation by node, so that a report costs only what its node has. */
export class SentEndpoints {
  private readonly byNode = new Map<string, ([RouteEndpoint, Route] | [NetworkEndpoint, undefined])[]>();

  constructor(routes: Iterable<Route>, services: Iterable<NetworkService>) {
    const listOf = (nodeID: string) => this.byNode.getOrInsert(nodeID, []);
    for (const route of routes) for (const one of route.Endpoints) listOf(one.NodeID).push([one, route]);
    for (const { ServiceName, Endpoints } of services) {
      if (ServiceName === '') continue; // an unmanaged container
      for (const one of Endpoints) listOf(one.NodeID).push([one, undefined]);
    }
  }

  compare(nodeID: string, { Tasks }: LiveTasks, isOwn: boolean): Corrections {
    const live = new Map(
      Tasks.map(({ TaskID, Addresses }) => [
        TaskID,
        new Map(Addresses.map((one) => [keyOf(one.Protocol, one.TargetPort), one])),
      ]),
    );
    const corrections = new Map<string, Addresses | 'ended'>();
    for (const [endpoint, route] of this.byNode.get(nodeID) ?? []) {
      const addresses = live.get(endpoint.TaskID) ?? 'ended';
      const corrected = route ? routeEndpoint(route, endpoint, addresses, isOwn) : networkEndpoint(endpoint, addresses);
      if (corrected !== endpoint) corrections.set(endpoint.TaskID, addresses);
    }
    return corrections;
  }
}

/** Applies corrections. What it leaves alone stays the same object. */
export class LiveEndpoints {
  private readonly corrected = new WeakMap<Route | NetworkService, Route | NetworkService>();

  constructor(
    private readonly nodeID: string,
    private readonly corrections: Corrections,
  ) {}

  routes(routes: readonly Route[]): Route[] {
    return routes.map((route) =>
      this.correct(route, (one, addresses) => routeEndpoint(route, one, addresses, one.NodeID === this.nodeID)),
    );
  }

  topology(topology: NetworkTopology): NetworkTopology {
    const services = Array.from(
      topology.services,
      ([id, service]) => [id, this.correct(service, networkEndpoint)] as const,
    );
    return { ...topology, services: new Map(services) };
  }

  private correct<Item extends Route | NetworkService>(
    item: Item,
    change: (
      endpoint: Item['Endpoints'][number],
      addresses: Addresses | 'ended',
    ) => Item['Endpoints'][number] | undefined,
  ): Item {
    return this.corrected.getOrInsertComputed(item, () => {
      if (!item.Endpoints.some(({ TaskID }) => this.corrections.has(TaskID))) return item;
      const Endpoints = item.Endpoints.flatMap((one) => {
        const addresses = this.corrections.get(one.TaskID);
        return addresses ? (change(one, addresses) ?? []) : one;
      });
      return { ...item, Endpoints } as Item;
    }) as Item;
  }
}

function routeEndpoint(
  route: Route,
  endpoint: RouteEndpoint,
  addresses: Addresses | 'ended',
  isOwn: boolean,
): RouteEndpoint | undefined {
  const address =
    addresses !== 'ended' && addresses.get(keyOf(route.Protocol, endpoint.TargetPort ?? route.TargetPort));
  if (!address) return undefined;
  const { ContainerAddress } = isOwn ? address : endpoint; // only its own node connects there
  const isSame = address.Port === endpoint.Port && ContainerAddress === endpoint.ContainerAddress;
  return isSame ? endpoint : { ...endpoint, Port: address.Port, ContainerAddress };
}

function networkEndpoint(endpoint: NetworkEndpoint, addresses: Addresses | 'ended'): NetworkEndpoint {
  if (!endpoint.Serving) return endpoint;
  if (addresses === 'ended') return { ...endpoint, Serving: false };
  return addresses.has(keyOf(directAddressProtocol, 0))
    ? endpoint
    : { ...endpoint, Serving: false, AwaitsHealth: true };
}
