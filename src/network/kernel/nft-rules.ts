import { portsNetwork } from '../../model/network/per-node-networks.js';
import { hasIPv6 } from '../../model/network/subnets.js';
import type { Network, NetworkPeer } from '../../model/types.js';
import { encryptedPort } from '../encryption/encrypting-peers.js';
import { directRoutingRules, noDirectRoutingRules } from '../ingress/direct-routing/direct-routing-rules.js';
import {
  directAccessRule,
  type IngressConfig,
  ingressChains,
  ingressElements,
  repliesToTasks,
  userSpaceSourceRules,
} from '../ingress/ingress-rules.js';
import { keepAliveCloseElements } from '../ingress/transitions/http-keepalive-close.js';
import { startupGraceElements } from '../ingress/transitions/startup-grace.js';
import { overlayElements, sharedChains } from '../overlay/network-rules.js';
import type { NetworkTopology } from '../routes/network-table.js';
import type { RuleChain, RuleSet, Ruleset } from '../tools/nft-ruleset.js';
import {
  encryptedTunnel,
  plainTunnel,
  snatFlag,
  tunnelAddress,
  tunnelAddresses,
  virtualIPFlag,
} from './identifiers.js';
import {
  anyTunnel,
  nftFamily,
  ourConnections,
  postroutingHook,
  preroutingHook,
  virtualIPRule,
} from './nft-expressions.js';

// The tables `ip shoal` and `ip6 shoal`, put together from the rules of overlay networks (overlay/network-rules.ts), published ports
// (ingress/ingress-rules.ts) and encryption. Names of chains and sets are those that released versions use: they stay.

/**
 * The rules of a node with these networks and published ports. The number of rules that a packet passes does not grow with the number of
 * networks or services: they are elements of maps, and chains that one lookup leads to. Without `ingress` there are no rules for
 * published ports, which not every kernel and nft supports. `usesEncryption`: the tunnel of encrypted networks is in use.
 */
export function ipv4Ruleset(
  topology: NetworkTopology,
  nodeID: string,
  localNetworks: readonly Network[],
  ingress: IngressConfig | undefined,
  usesEncryption = false,
): Ruleset {
  const self = topology.peers.get(nodeID);
  const parts = overlayElements(topology, nodeID, localNetworks, 4, masqueradeOf(self));
  const chains = new Map<string, RuleChain>([
    ...Object.entries(baseChains(self, ingress)),
    ...(usesEncryption && self !== undefined ? requireEncryption(encryptedPort(self)) : []),
    ...parts.chains,
  ]);
  const nodes = new Map(topology.nonPeerAddresses?.map((address) => [address, '']));
  for (const peer of topology.peers.values()) {
    const own = [plainTunnel, encryptedTunnel].flatMap((tunnel) => tunnelAddresses(peer, tunnel));
    for (const address of [peer.Address, ...peer.OtherAddresses, ...own]) nodes.set(address, '');
  }
  const sets = new Map<string, RuleSet>(Object.entries(parts.sets));
  sets.set('nodes', { kind: 'set', type: 'type ipv4_addr', elements: nodes });
  if (ingress !== undefined) {
    const published = ingressElements(ingress, { nodeID, peers: topology.peers, direct: ingress.direct });
    for (const [name, chain] of published.chains) chains.set(name, chain);
    for (const [name, set] of Object.entries(published.sets)) sets.set(name, set);
    return { family: 'ip', counters: published.counters, sets, chains };
  }
  return { family: 'ip', sets, chains };
}

/** The same for IPv6, over which the kernel publishes no ports; undefined on a node without a network that has IPv6. */
export function ipv6Ruleset(
  topology: NetworkTopology,
  nodeID: string,
  localNetworks: readonly Network[],
  ingress: IngressConfig | undefined,
): Ruleset | undefined {
  if (!localNetworks.some(hasIPv6)) return undefined;
  const { ip, address: type } = nftFamily[6];
  const parts = overlayElements(topology, nodeID, localNetworks, 6);
  const sets = new Map<string, RuleSet>(Object.entries(parts.sets));
  const chains = new Map<string, RuleChain>([
    ...Object.entries(sharedChains(6)),
    ['prerouting', { hook: preroutingHook, rules: [virtualIPRule(6)] }],
    [
      'postrouting',
      {
        hook: postroutingHook,
        rules: [
          `${ip} saddr . ${ip} daddr @itself masquerade`,
          `${ip} saddr @subnets oifname != @ours masquerade`,
          'iifname vmap @leaving',
        ],
      },
    ],
    ...parts.chains,
  ]);
  if (ingress !== undefined) {
    const [starting, ending] = [
      startupGraceElements(ingress.starting, 6),
      keepAliveCloseElements(ingress.ending, 6, ingress.hasLongOffsets),
    ];
    for (const [name, chain] of [...starting.chains, ...ending.chains]) chains.set(name, chain);
    sets.set('starting_addresses', { kind: 'set', type: `type ${type}`, elements: starting.addresses });
    sets.set('ending_addresses', { kind: 'set', type: `type ${type}`, elements: ending.addresses });
  }
  return { family: 'ip6', sets, chains };
}

/**
 * A safeguard behind the IPsec policies (encryption/xfrm-config.ts): if another program removes these, nothing passes the tunnel of encrypted
 * networks until they are restored.
 */
function requireEncryption(port: number): [string, RuleChain][] {
  const arriving = 'type filter hook input priority -300; policy accept';
  const leaving = 'type filter hook postrouting priority -300; policy accept';
  return [
    ['sealed_arriving', { hook: arriving, rules: [`udp dport ${port} meta ipsec missing drop`] }],
    ['sealed_leaving', { hook: leaving, rules: [`udp dport ${port} rt ipsec missing drop`] }],
  ];
}

/** The chains that do not depend on the number of networks and services. */
function baseChains(self: NetworkPeer | undefined, ingress: IngressConfig | undefined): Record<string, RuleChain> {
  const directRouting =
    ingress?.direct === undefined || self === undefined
      ? noDirectRoutingRules
      : directRoutingRules(self, ingress.direct);
  const masquerade = masqueradeOf(self);
  return {
    ...(ingress === undefined ? chainsWithoutIngress : ingressChains(self, ingress, directRouting)),
    ...sharedChains(4, {
      before: [...(ingress === undefined ? [] : [directAccessRule]), ...directRouting.forward.before],
      after: directRouting.forward.after,
      admitted: ingress === undefined ? [] : [repliesToTasks],
    }),
    ...directRouting.chains,
    ...sourceChain(self),
    postrouting: {
      hook: postroutingHook,
      rules: [
        ...directRouting.postrouting,
        ...(ingress === undefined
          ? []
          : [
              `oifname "${portsNetwork.device}" ct status dnat masquerade`,
              `${ourConnections(snatFlag, snatFlag)} ${masquerade}`,
              `${ourConnections(0, virtualIPFlag)} ip daddr . th dport @plain masquerade`,
              ...userSpaceSourceRules(self, ingress),
            ]),
        'ip saddr . ip daddr @itself masquerade',
        // A node that sends to a task of its own through another node would drop replies from its own address as forged.
        `ct status dnat ip saddr @nodes oifname ${anyTunnel} ${masquerade}`,
        'ip saddr @subnets oifname != @ours masquerade',
        'iifname vmap @leaving',
      ],
    },
  };
}

/**
 * How to replace a source by this node's address. `masquerade` takes the device's oldest address. While the cluster moves to another tunnel subnet
 * that is the one to be removed, so a chain sets the new one.
 */
function masqueradeOf(self: NetworkPeer | undefined): string {
  return (self?.TunnelSubnets.length ?? 0) > 1 ? 'goto source' : 'masquerade';
}

function sourceChain(self: NetworkPeer | undefined): Record<string, RuleChain> {
  if (self === undefined || self.TunnelSubnets.length <= 1) return {};
  const rules = [plainTunnel, encryptedTunnel].map(
    (tunnel) => `oifname "${tunnel.device}" snat to ${tunnelAddress(self, tunnel)}`,
  );
  return { source: { hook: '', rules: [...rules, 'masquerade'] } };
}

const chainsWithoutIngress: Record<string, RuleChain> = {
  prerouting: { hook: preroutingHook, rules: [virtualIPRule(4)] },
};
