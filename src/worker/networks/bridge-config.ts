import { formatBlock, formatIP } from '../../model/network/ip.js';
import { hasIPv6, type Segment, type Subnet, segmentsOf } from '../../model/network/subnets.js';
import type { Network } from '../../model/types.js';
import { bridgeName } from '../../network/kernel/identifiers.js';
import type { EngineNetwork, NetworkConfig } from '../engine/engine-networks.js';
import { networkLabel, segmentLabel } from './network-labels.js';

/** The first version that drops traffic routed directly to containers, unless the network's options allow it. */
const isolatingVersion_major = 28;

const gatewayMode = {
  4: 'com.docker.network.bridge.gateway_mode_ipv4',
  6: 'com.docker.network.bridge.gateway_mode_ipv6',
};

const isolatesContainers = (engineVersion: string) => Number.parseInt(engineVersion, 10) >= isolatingVersion_major;

/**
 * Whether the engine drops what other nodes send to this bridge: an earlier version of the engine created it, without the options that the current one
 * needs.
 */
export const isIsolated = ({ options }: EngineNetwork, engineVersion: string): boolean =>
  isolatesContainers(engineVersion) && options[gatewayMode[4]] === undefined;

const hostBinding = 'com.docker.network.bridge.host_binding_ipv4';

/**
 * The engine's networks for an overlay network: per segment a bridge with the same subnet and gateway on every node. The engine's own
 * address range contains only the gateway, so that all other addresses come from the managers. Masquerading is off, because our own rules
 * distinguish traffic within the cluster. Empty for a network without subnets.
 */
export function bridgeConfigs(network: Network, engineVersion: string, mtu: number): NetworkConfig[] {
  return segmentsOf(network).map((segment, at) => bridgeConfig(network, segment, at, engineVersion, mtu));
}

function bridgeConfig(
  network: Network,
  { ipv4, ipv6 }: Segment,
  at: number,
  engineVersion: string,
  mtu: number,
): NetworkConfig {
  const options = network.Spec?.DriverConfiguration?.Options ?? {};
  const name = network.Spec?.Name ?? network.ID;
  const isolates = isolatesContainers(engineVersion);
  return {
    Name: at === 0 ? name : `${name}.${at}`,
    Driver: 'bridge',
    CheckDuplicate: true,
    EnableIPv6: hasIPv6(network),
    IPAM: { Driver: 'default', Config: [ipv4, ...(ipv6 === undefined ? [] : [ipv6])].map(poolOf) },
    Options: {
      'com.docker.network.bridge.name': bridgeName(network.Number, at),
      'com.docker.network.bridge.enable_ip_masquerade': 'false',
      'com.docker.network.driver.mtu': options['com.docker.network.driver.mtu'] ?? String(mtu),
      // Default address of host-mode ports.
      ...(options[hostBinding] !== undefined && { [hostBinding]: options[hostBinding] }),
      ...(isolates && { [gatewayMode[4]]: 'nat-unprotected' }),
      ...(isolates && ipv6 && { [gatewayMode[6]]: 'nat-unprotected' }),
    },
    Labels: { ...network.Spec?.Labels, [networkLabel]: network.ID, [segmentLabel]: String(at) },
  };
}

function poolOf({ block: subnet, gateway }: Subnet): NetworkConfig['IPAM']['Config'][number] {
  const Gateway = formatIP(gateway);
  return { Subnet: formatBlock(subnet), Gateway, IPRange: `${Gateway}/${Gateway.includes(':') ? 128 : 32}` };
}
