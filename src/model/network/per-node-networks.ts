import type { Network } from '../types.js';

// A network of the swarm with another driver than overlay exists on each node by itself. The cluster stores its specification; the engine of a node
// creates it for the first task, assigns its addresses and answers its names. It has no subnets in the cluster's state, and no virtual IPs.

export const perNodeDrivers = ['bridge', 'ipvlan', 'macvlan'];

export function driverOf({ Spec }: Pick<Network, 'Spec'>): string {
  return Spec?.DriverConfiguration?.Name || 'overlay';
}

export function isPerNode(network: Pick<Network, 'Spec'>): boolean {
  return driverOf(network) !== 'overlay';
}

/** Whether its containers are on a network of the node's own, like further machines. The node itself cannot reach them there. */
export function isOnNodesLink(network: Pick<Network, 'Spec'>): boolean {
  return isPerNode(network) && driverOf(network) !== 'bridge';
}

/**
 * The engine's network, and its device, by which published ports reach tasks on per-node networks. Those tasks see the node in place of the client, so that
 * their replies come back: to a client on their own link they would send them directly.
 */
export const portsNetwork = { name: 'shoal-ports', device: 'shoal_ports' };
