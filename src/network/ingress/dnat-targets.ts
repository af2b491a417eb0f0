import { isIPv4 } from 'node:net';
import { sendsEncrypted } from '../../model/network/node-encryption.js';
import type { Network, NetworkPeer, Route, RouteEndpoint, TaskAddress } from '../../model/types.js';
import { peerPairAddresses, tunnelAddresses } from '../kernel/identifiers.js';
import { inRotation } from '../reachability/peer-filter.js';
import { withShare } from '../routes/canary-share.js';
import type { NetworkTopology } from '../routes/network-table.js';
import type { DirectPeers } from './direct-routing/layer2-peers.js';

/** Where the kernel sends a connection to a published port. */
export interface DnatTarget {
  taskID: string;
  address: string;
  port: number;
  /** Reached outside the tunnel: the task must see this node's address, so that replies come back here. */
  needsSnat: boolean;
  /** Other addresses of the task's node that established connections may use. */
  previousAddresses: readonly string[];
}

/** The nodes, which of them is this one, and which it reaches outside the tunnel. */
export interface PeerView {
  nodeID: string;
  peers: ReadonlyMap<string, NetworkPeer>;
  direct?: DirectPeers | undefined;
}

/**
 * The targets of a route as this node reaches them: a task here at its container's address; one on another node through the tunnel or, on the same
 * link, directly, at the port that its engine has bound for it (both keep the client's address); one on a node without a tunnel at
 * that node's own address. Invalid endpoints are left out.
 */
export function dnatTargets(route: Route, view: PeerView): DnatTarget[] {
  if (!canBalance(route)) return [];
  const { nodeID, peers } = view;
  return withShare(route.Endpoints, route.Canaries, ({ TaskID }) => TaskID).flatMap((endpoint): DnatTarget[] => {
    const { TaskID: taskID, NodeID, Host, Port, ContainerAddress, LocalOnly } = endpoint;
    if (!isReachable(endpoint)) return [];
    const peer = peers.get(NodeID);
    if (ContainerAddress === '' || peer === undefined || !peers.has(nodeID)) {
      if (LocalOnly || (NodeID !== nodeID && sendsEncrypted(peers.get(nodeID)))) return [];
      return [{ taskID, address: Host, port: Port, needsSnat: true, previousAddresses: [] }];
    }
    if (NodeID === nodeID)
      return [{ taskID, address: ContainerAddress, port: route.TargetPort, needsSnat: false, previousAddresses: [] }];
    const { address, previousAddresses } = pathsTo(peer, view)[LocalOnly ? 'tunnelled' : 'best'];
    return [{ taskID, address, port: Port, needsSnat: false, previousAddresses }];
  });
}

type PeerPaths = Record<'best' | 'tunnelled', Pick<DnatTarget, 'address' | 'previousAddresses'>>;
/** Cached by object identity of the view: a range of ports asks for each peer thousands of times. */
const knownPaths = new WeakMap<PeerView, Map<string, PeerPaths>>();

function pathsTo(peer: NetworkPeer, view: PeerView): PeerPaths {
  const known = knownPaths.getOrInsertComputed(view, () => new Map());
  return known.getOrInsertComputed(peer.ID, () => {
    const { nodeID, peers, direct } = view;
    const pairs = direct?.link.peers.has(peer.ID) ? peerPairAddresses(peers.get(nodeID)!, peer) : [];
    const tunnelled = tunnelAddresses(peer);
    const path = ([address = '', ...previousAddresses]: string[]) => ({ address, previousAddresses });
    const best = direct?.reachable.has(peer.ID) ? [...pairs, ...tunnelled] : [...tunnelled, ...pairs];
    return { best: path(best), tunnelled: path(tunnelled) };
  });
}

/** Whether the kernel of a task's node can forward to it what other nodes send to this port. */
export function canForwardTo(address: TaskAddress): boolean {
  return hasValidTarget(address) && address.ContainerAddress !== '' && isReachable(address);
}

/** Tasks by DNAT destination: `<protocol> <address> <port>`, or `<address>` alone for every port of it. */
export type Destinations = ReadonlyMap<string, Destination>;
export interface Destination {
  taskID: string;
  /** Whether HTTP on its connections must not be changed. */
  keepsHttpUntouched: boolean;
  /** The task's service, if its traffic is counted. */
  countedFor?: string;
}

/** All DNAT destinations of a node with these networks and routes. */
export function dnatDestinations(
  topology: NetworkTopology,
  localNetworks: readonly Network[],
  routes: readonly Route[],
  nodeID: string,
  direct: DirectPeers | undefined,
): Destinations {
  const destinations = new Map<string, Destination>();
  const view = { nodeID, peers: topology.peers, direct };
  for (const route of routes) {
    for (const { taskID, address, previousAddresses, port } of dnatTargets(route, view)) {
      for (const led of [address, ...previousAddresses]) {
        destinations.set(`${route.Protocol} ${led} ${port}`, {
          taskID,
          keepsHttpUntouched: route.KeepsHttpUntouched,
          ...(route.CountsTraffic && { countedFor: route.ServiceID }),
        });
      }
    }
  }
  const localNetworkIDs = new Set(localNetworks.map(({ ID }) => ID));
  for (const service of topology.services.values()) {
    const { NetworkID, ServiceID, CountsTraffic, VirtualIP, VirtualIP6, Canaries } = service;
    if (!localNetworkIDs.has(NetworkID)) continue;
    const keepsHttpUntouched = service.KeepsHttpUntouched;
    for (const { TaskID, Address, Address6 } of withShare(inRotation(service), Canaries, (one) => one.TaskID)) {
      const destination = { taskID: TaskID, keepsHttpUntouched, ...(CountsTraffic && { countedFor: ServiceID }) };
      if (VirtualIP !== '') destinations.set(Address, destination);
      if (VirtualIP6 !== '' && Address6 !== '') destinations.set(Address6, destination);
    }
  }
  return destinations;
}

const isPort = (port: unknown) => Number.isInteger(port) && (port as number) > 0 && (port as number) < 65_536;

/** Whether the kernel can balance the route's port. */
export function canBalance(route: Route): boolean {
  return hasValidTarget(route) && isPort(route.PublishedPort);
}

function hasValidTarget({ Protocol, TargetPort }: Route | TaskAddress): boolean {
  return (Protocol === 'tcp' || Protocol === 'udp') && isPort(TargetPort);
}

function isReachable({ Host, Port, ContainerAddress }: RouteEndpoint | TaskAddress): boolean {
  return isIPv4(Host) && isPort(Port) && (ContainerAddress === '' || isIPv4(ContainerAddress));
}
