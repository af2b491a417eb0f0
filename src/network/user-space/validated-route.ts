import { isIP, isIPv4 } from 'node:net';
import type { Route, RouteEndpoint } from '../../model/types.js';

/** An endpoint that can be connected to. */
export interface EndpointAddress {
  /** Task, host and port, which identify the endpoint across messages. */
  key: string;
  taskID: string;
  /** Called for each connection, since the tunnel address of a node may become known later. Undefined: not reachable now. */
  host: () => string | undefined;
  port: number;
}

/** How this node reaches tasks. */
export interface LoopbackAccess {
  nodeID: string;
  /** The node's advertised address, which it may not reach itself, and its own behind that. Left out without NAT. */
  behindNat?: { advertised: string; local: string };
  /** Another node's tunnel address; undefined if it has none, or not yet. Left out if there is no tunnel. */
  tunnelAddressOf?: ((nodeID: string) => string | undefined) | undefined;
  /** Whether the tunnel to a node is set up. Otherwise tasks of public ports are reached at that node's own address. */
  hasTunnelTo?: ((nodeID: string) => boolean) | undefined;
  /** Whether other nodes must not be reached at their own addresses, in clear text. */
  requiresTunnel?: (() => boolean) | undefined;
}

/** A route that can be served: everything in it has been checked. */
export interface ValidatedRoute {
  protocol: 'tcp' | 'udp';
  port: number;
  /** Addresses to listen on; empty for all. */
  addresses: readonly string[];
  endpoints: EndpointAddress[];
  /** Number of invalid endpoints, which were left out. */
  droppedCount: number;
}

const isPort = (port: unknown): port is number =>
  Number.isInteger(port) && (port as number) > 0 && (port as number) < 65536;

/**
 * Validates a route received from a manager. Returns the reason if it cannot be served at all; invalid endpoints are left out. Duplicate endpoints
 * count once, and those that this node cannot reach safely not at all.
 */
export function validateRoute(
  route: Route,
  reach: LoopbackAccess = { nodeID: '' },
): ValidatedRoute | { reason: string } {
  if (route === null || typeof route !== 'object') return { reason: 'must be a route' };
  const { Protocol: protocol, PublishedPort: port } = route;
  if (protocol !== 'tcp' && protocol !== 'udp') {
    return { reason: `Protocol: ${quoted(protocol)} is not supported; only tcp and udp are balanced` };
  }
  if (!isPort(port)) return { reason: `PublishedPort: ${quoted(port)} is not a port (1 to 65535)` };
  if (!Array.isArray(route.Endpoints)) return { reason: 'Endpoints: must be a list' };
  const addresses = route.HostIPs ?? [];
  if (!Array.isArray(addresses) || addresses.some((address) => isIP(address) === 0)) {
    return { reason: 'HostIPs: must be IP addresses' };
  }
  return { protocol, port, addresses, ...validateEndpoints(route, reach) };
}

/** The part of `validateRoute` that also holds for a route without a published port. */
export function validateEndpoints(
  route: Route,
  reach: LoopbackAccess,
): Pick<ValidatedRoute, 'endpoints' | 'droppedCount'> {
  const endpoints = new Map<string, EndpointAddress>();
  let dropped = 0;
  for (const endpoint of route.Endpoints) {
    const good =
      endpoint !== null &&
      typeof endpoint === 'object' &&
      typeof endpoint.TaskID === 'string' &&
      typeof endpoint.Host === 'string' &&
      isIP(endpoint.Host) !== 0 &&
      isPort(endpoint.Port);
    if (!good) {
      dropped += 1;
      continue;
    }
    const target = withoutEngineProxy(endpoint, route, reach);
    const key = `${target.TaskID} ${target.Host} ${target.Port}`;
    const host = hostOf(target, reach);
    if (host !== undefined) endpoints.set(key, { key, taskID: endpoint.TaskID, host, port: target.Port });
  }
  return { endpoints: [...endpoints.values()], droppedCount: dropped };
}

/**
 * A task on this node is reached at its container: the engine may not have bound its port, and at a loopback port the engine's
 * proxy accepts a connection before the task listens, and closes it.
 */
function withoutEngineProxy(endpoint: RouteEndpoint, route: Route, { nodeID }: LoopbackAccess): RouteEndpoint {
  const { NodeID, ContainerAddress, TargetPort = route.TargetPort } = endpoint;
  if (NodeID !== nodeID || isIP(ContainerAddress) === 0 || !isPort(TargetPort)) return endpoint;
  return { ...endpoint, LocalOnly: false, Host: ContainerAddress, Port: TargetPort };
}

/** The address to connect to; undefined for a task that only its own node can reach. */
function hostOf(
  { NodeID, Host, ContainerAddress, LocalOnly }: RouteEndpoint,
  { nodeID, behindNat, tunnelAddressOf, hasTunnelTo, requiresTunnel }: LoopbackAccess,
): EndpointAddress['host'] | undefined {
  if (NodeID === nodeID)
    return () => (LocalOnly ? '127.0.0.1' : Host === behindNat?.advertised ? behindNat.local : Host);
  const isForwarded = ContainerAddress !== '' && isIPv4(Host);
  if (!LocalOnly)
    return () =>
      (isForwarded && hasTunnelTo?.(NodeID) && tunnelAddressOf?.(NodeID)) || (requiresTunnel?.() ? undefined : Host);
  return tunnelAddressOf === undefined || ContainerAddress === '' ? undefined : () => tunnelAddressOf(NodeID);
}

function quoted(value: unknown): string {
  return typeof value === 'string'
    ? JSON.stringify(value.slice(0, 32))
    : typeof value === 'number'
      ? `${value}`
      : typeof value;
}
