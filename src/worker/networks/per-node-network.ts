import { memoized } from '../../model/collections.js';
import { messageOf, ShoalError } from '../../model/errors.js';
import { looksLikeIPv6 } from '../../model/network/ip.js';
import { driverOf, isOnNodesLink, isPerNode, portsNetwork } from '../../model/network/per-node-networks.js';
import { isIngressPort } from '../../model/service/published-ports.js';
import type { Network, Task } from '../../model/types.js';
import type { Engine } from '../engine/engine.js';
import type { EndpointAddresses, EngineNetwork, NetworkConfig, NetworkSettings } from '../engine/engine-networks.js';
import { createEngineNetwork } from './engine-bridges.js';
import { networkLabel } from './network-labels.js';

/** Returns the engine's network for a per-node network, and creates it if need be. Throws with the network's name if this node cannot have it. */
export async function ensurePerNodeNetwork(network: Network, engine: Engine): Promise<EngineNetwork> {
  const [existing] = await engine.networks(`${networkLabel}=${network.ID}`);
  if (existing !== undefined) return existing;
  try {
    const settings = await settingsOf(network, engine);
    const config: NetworkConfig = {
      ...settings,
      Name: network.Spec!.Name,
      Driver: driverOf(network),
      CheckDuplicate: true,
      Internal: network.Spec!.Internal,
      Labels: { ...settings.Labels, ...network.Spec!.Labels, [networkLabel]: network.ID },
    };
    return await createEngineNetwork(config, network.ID, engine);
  } catch (error) {
    if (!(error instanceof ShoalError)) throw error;
    throw new ShoalError(error.code, `network ${network.Spec?.Name}: ${messageOf(error)}`, { cause: error });
  }
}

/** The node's configuration is copied: an engine allows no labels on a network that refers to one, and ours are found by a label. */
async function settingsOf({ Spec }: Network, engine: Engine): Promise<NetworkSettings> {
  const { ConfigFrom: name, IPv6Enabled, IPAMOptions, DriverConfiguration } = Spec!;
  if (name) {
    const settings = await engine.networkConfiguration(name);
    if (settings !== undefined) return settings;
    const advice = 'create it on this node with docker network create --config-only';
    throw new ShoalError('failed-precondition', `configuration network "${name}" does not exist: ${advice}`);
  }
  return {
    EnableIPv6: IPv6Enabled,
    IPAM: {
      Driver: IPAMOptions?.Driver?.Name || 'default',
      Options: IPAMOptions?.Driver?.Options ?? {},
      Config: (IPAMOptions?.Configs ?? []).map(({ Range, ...pool }) => ({ ...pool, IPRange: Range })),
    },
    Options: DriverConfiguration?.Options ?? {},
    Labels: {},
  };
}

/** Whether the task is put on `portsNetwork` too. On a bridge alone, the node reaches it and gets its replies anyway. */
export function needsPortsNetwork(task: Task, networks: readonly Network[]): boolean {
  if (!task.Http && !task.Spec?.EndpointPorts.some(isIngressPort)) return false;
  return networks.some(networks.length === 1 ? isOnNodesLink : isPerNode);
}

/** Returns the engine's `portsNetwork`, and creates it if need be. It stays until the node leaves its cluster. */
export async function ensurePortsNetwork(engine: Engine): Promise<EngineNetwork> {
  const { name, device } = portsNetwork;
  const existing = (await engine.networks()).find((network) => network.name === name);
  if (existing !== undefined) return existing;
  const options = { 'com.docker.network.bridge.name': device, 'com.docker.network.bridge.enable_icc': 'false' };
  const settings = { EnableIPv6: false, IPAM: { Config: [] }, Options: options, Labels: {} };
  const id = await engine.createNetwork({ ...settings, Name: name, Driver: 'bridge', CheckDuplicate: true });
  return { id, name, labels: {}, options };
}

/** The task's endpoint on a per-node network: with the addresses that its service asks for, else those of the engine's choice. */
export function perNodeEndpoint(task: Task, network: Network): EndpointAddresses {
  const requested = task.Spec?.Networks.find(({ Target }) => Target === network.ID)?.Addresses ?? [];
  return {
    address: requested.find((address) => !looksLikeIPv6(address)) ?? '',
    address6: requested.find(looksLikeIPv6) ?? '',
    // As in Docker, whose overlay networks have no gateway.
    ...(isOnNodesLink(network) && { gatewayPriority: 1 }),
  };
}

type Networks = ReadonlyMap<string, Network>;

/** The same map for the same networks: the kernel's configuration is read again when it is another. */
export const withoutPerNode = memoized(
  (networks: Networks): Networks => new Map([...networks].filter(([, network]) => !isPerNode(network))),
);
