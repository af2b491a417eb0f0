import { contains, parseIP } from '../../model/network/ip.js';
import { sendsEncrypted } from '../../model/network/node-encryption.js';
import type { Network, Route } from '../../model/types.js';
import { withDnsRules } from '../dns/dns-rules.js';
import type { Diversion } from '../dns/local-clients.js';
import { withForwardedClientRules, withInternalHostRules } from '../http-proxy/host-rules.js';
import { type LocalProxy, proxySourceAddresses, withProxySourceRules } from '../http-proxy/source-rules.js';
import { withoutAddressConflicts } from '../ingress/direct-routing/layer2-peers.js';
import { type IngressConfig, targetBridges } from '../ingress/ingress-rules.js';
import { type DesiredTunnel, desiredTunnel, findLocalNetworks } from '../overlay/desired-tunnels.js';
import { tunnelDeviceMTU, underlayMTU } from '../overlay/mtu.js';
import { withTunnelFilter } from '../overlay/tunnel-filter.js';
import type { NetworkTopology } from '../routes/network-table.js';
import type { Rulesets } from '../tools/nft-tables.js';
import { withPeerPortRules } from '../wireguard/peer-ports.js';
import { withWireGuardRules } from '../wireguard/rules.js';
import { isEngineBridge, plainTunnel, tunnelAddresses } from './identifiers.js';
import { ipv4Ruleset, ipv6Ruleset } from './nft-rules.js';
import type { ObservedState } from './observed-state.js';

/** The desired state of a node's kernel. */
export interface DesiredState {
  tunnel: DesiredTunnel;
  /** Undefined: no tables. */
  rules: Rulesets | undefined;
  /** Whether published ports are balanced in the kernel. */
  balancesPorts: boolean;
}

/** What the desired state is computed from, besides the observed one. */
export interface DesiredStateInputs {
  topology: NetworkTopology;
  nodeID: string;
  routes: readonly Route[];
  /** Undefined: ports are not published by the kernel. */
  ingress: Omit<IngressConfig, 'routes' | 'engineBridges' | 'snatBridges'> | undefined;
  /** Whether ports are published, or were until recently. */
  hasPublishedPorts: boolean;
  /** Whether the tunnel of encrypted networks is in use. */
  usesEncryption: boolean;
  supportsIPv6: boolean;
  diversions?: readonly Diversion[];
  httpProxy?: LocalProxy | undefined;
  /** See `InternalHosts`. */
  externalAddresses?: ReadonlyMap<string, string>;
}

/** For a node without networks and published ports. */
export const emptyState: DesiredState = {
  tunnel: desiredTunnel({ peers: new Map(), networks: new Map(), services: new Map() }, '', [], 0, false, false),
  rules: undefined,
  balancesPorts: false,
};

/** The desired state; `localNetworks` are those whose bridges all exist on this node. Pure. */
export function computeDesiredState(
  known: DesiredStateInputs,
  observed: ObservedState,
): DesiredState & { rules: Rulesets; localNetworks: readonly Network[] } {
  const { topology, nodeID, routes, hasPublishedPorts, usesEncryption, supportsIPv6 } = known;
  const localNetworks = findLocalNetworks(topology, observed.bridges);
  const reachable = withoutAddressConflicts(topology.peers, nodeID, observed);
  const taken = [...topology.peers.values()]
    .filter(({ ID }) => !reachable.has(ID))
    .flatMap((peer) => tunnelAddresses(peer));
  const config: IngressConfig | undefined = known.ingress && {
    ...known.ingress,
    routes,
    reachablePeers: reachable,
    engineBridges: targetBridges([known.ingress.localDnat, known.ingress.tunnelOnlyDnat], observed.foreignBridgeOf),
    snatBridges: observed.foreign
      .filter(({ isBridge, name }) => isBridge && isEngineBridge(name))
      .map(({ name }) => name),
  };
  const mtu = tunnelDeviceMTU(plainTunnel, topology.networks.values(), underlayMTU(topology, nodeID, observed));
  const tunnel = desiredTunnel(topology, nodeID, localNetworks, mtu, hasPublishedPorts, supportsIPv6, config?.direct);
  // The kernel drops packets from an address to which it has no route, even though replies go by their mark.
  // And a reply that has lost its mark must not leave in clear text.
  const needsRoutes = observed.lacksDefaultRoute || sendsEncrypted(topology.peers.get(nodeID));
  const sources = needsRoutes && tunnel.tunnel ? proxySourceAddresses(topology).values() : [];
  const unrouted = [...sources].filter((one) => !observed.subnets.some((block) => contains(block, parseIP(one)!)));
  const { httpProxy, externalAddresses = new Map() } = known;
  let ipv4 = ipv4Ruleset(topology, nodeID, localNetworks, config, usesEncryption);
  ipv4 = withTunnelFilter(ipv4, topology, nodeID, observed);
  if (httpProxy !== undefined && config !== undefined) {
    const { foreignBridgeOf } = observed;
    const hosts = topology.internalHosts ?? [];
    ipv4 = withProxySourceRules(ipv4, httpProxy, {
      topology,
      nodeID,
      routes: config.otherRoutes ?? [],
      foreignBridgeOf,
    });
    ipv4 = withInternalHostRules(ipv4, httpProxy, { hosts, externalAddresses, localNetworks });
    ipv4 = withForwardedClientRules(ipv4, httpProxy, topology.peers.get(nodeID));
  }
  if (config !== undefined) ipv4 = withPeerPortRules(ipv4, { topology, nodeID, ingress: config, httpProxy });
  ipv4 = withDnsRules(ipv4, localNetworks, known.diversions ?? []);
  const ipv6 = supportsIPv6 ? ipv6Ruleset(topology, nodeID, localNetworks, config) : undefined;
  return {
    localNetworks,
    tunnel: {
      ...tunnel,
      ...(unrouted.length > 0 && { virtualIPs: new Set([...tunnel.virtualIPs, ...unrouted]) }),
      ...(taken.length > 0 && { conflictingAddresses: new Set(taken) }),
    },
    rules: withWireGuardRules({ ipv4, ipv6 }, topology, nodeID, mtu),
    balancesPorts: config !== undefined && !config.isReceiveOnly,
  };
}
