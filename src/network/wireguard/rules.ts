import { wireGuardPort } from '../../model/network/data-path.js';
import { requiresEncryption, sendsEncrypted } from '../../model/network/node-encryption.js';
import type { NetworkPeer } from '../../model/types.js';
import { repliesThroughPeers } from '../ingress/ingress-rules.js';
import { tunnelAddresses, tunnelDevice, wireGuardAddress, wireGuardDevice } from '../kernel/identifiers.js';
import { acceptPacket, filterChain, oneOrSet, ourConnections } from '../kernel/nft-expressions.js';
import { encryptedSegment_bytes } from '../overlay/mtu.js';
import { admitPacket, notAdmitted } from '../overlay/network-rules.js';
import { type NetworkTopology, otherPeers } from '../routes/network-table.js';
import type { RuleChain, Ruleset } from '../tools/nft-ruleset.js';
import type { Rulesets } from '../tools/nft-tables.js';
import { probeVNI } from './probes.js';

/** The addresses of the nodes whose probes have arrived lately. */
export const probedSet = 'wireguard_probed';

const decrypted = `iifname "${wireGuardDevice}"`;

/** Adds the rules for the cluster's phase of node encryption. `mtu`: of the tunnel. */
export function withWireGuardRules(rules: Rulesets, topology: NetworkTopology, nodeID: string, mtu: number): Rulesets {
  const self = topology.peers.get(nodeID);
  if (!self?.NodeEncryption) return rules;
  const ipv4 = withTransport(rules.ipv4, topology, self);
  if (!sendsEncrypted(self)) return { ...rules, ipv4 };
  return { ipv4: withSmallerSegments(ipv4, mtu), ipv6: rules.ipv6 && withSmallerSegments(rules.ipv6, mtu) };
}

function withTransport(rules: Ruleset, topology: NetworkTopology, self: NetworkPeer): Ruleset {
  const { DataPathPort: port } = self;
  const address = topology.localAddress ?? self.Address;
  const isChecking = !sendsEncrypted(self);
  const elements = new Map(otherPeers(topology, self.ID).map((peer) => [wireGuardAddress(peer), peer.Address]));
  const sets = new Map(rules.sets).set('wireguard_peers', {
    kind: 'map',
    type: 'type ipv4_addr : ipv4_addr',
    elements,
  });
  if (isChecking)
    sets.set(probedSet, {
      kind: 'set',
      type: 'type ipv4_addr; flags dynamic,timeout; timeout 15s',
      elements: new Map(),
    });
  const chains = {
    wireguard_output: filterChain('output', -305, `oifname "${wireGuardDevice}" notrack`),
    /**
     * WireGuard cannot be bound to an address, and would send from the one that the route prefers. Firewalls expect the data path address, as of
     * VXLAN. A chain of the type route lets routing rules by source see it too.
     */
    wireguard_source: {
      hook: 'type route hook output priority -305; policy accept',
      rules: [`udp sport ${wireGuardPort(port)} udp dport ${port} @th,64,8 1-4 ip saddr set ${address}`],
    },
    /** WireGuard carries the tunnel and nothing else. An unpacked packet inherits the mark of its VXLAN packet. */
    wireguard_prerouting: filterChain(
      'prerouting',
      -305,
      `${decrypted} ip daddr ${wireGuardAddress(self)} udp dport ${port} notrack accept`,
      `${decrypted} drop`,
      `iifname "${tunnelDevice}" ${notAdmitted}`,
    ),
    /** The host's firewall sees the nodes' own addresses, as it does without encryption. */
    wireguard_input: filterChain(
      'input',
      -285,
      `${decrypted} ip saddr set ip saddr map @wireguard_peers ip daddr set ${address} ${acceptPacket}`,
    ),
    /** After all firewalls. WireGuard's messages begin with their type, and it replies to their source port. */
    wireguard_accepted: filterChain(
      'input',
      80_000,
      `udp dport ${port} @th,64,8 1-4 udp sport set ${port} udp dport set ${wireGuardPort(port)}`,
      ...(isChecking
        ? [`${decrypted} udp dport ${port} @th,96,24 ${probeVNI} update @${probedSet} { ip saddr } drop`]
        : []),
    ),
    ...(requiresEncryption(self) && leakChains(self)),
  };
  return { ...rules, sets, chains: new Map([...rules.chains, ...Object.entries(chains)]) };
}

/** What belongs in the tunnel takes the default route once another program has deleted routes, routing rules or tracked connections. */
function leakChains(self: NetworkPeer): Record<string, RuleChain> {
  const toTunnel = `ip daddr ${oneOrSet(self.TunnelSubnets)}`;
  return {
    wireguard_admit: filterChain(
      'prerouting',
      -89,
      `ip daddr @tunnel_sources ${admitPacket}`,
      // Policies see the address from before the DNAT of peer-ports.ts.
      `ct direction original ct original ip daddr @tunnel_sources ${admitPacket}`,
    ),
    wireguard_leaks: filterChain(
      'postrouting',
      80,
      'oifname @containers accept',
      'oifname "lo" accept',
      `${toTunnel} ct direction original ${ourConnections(0, 0)} drop`,
      `${toTunnel} ip saddr ${oneOrSet(tunnelAddresses(self))} drop`,
      `${repliesThroughPeers} drop`,
      'iifname @containers ip daddr @tunnel_sources tcp flags & syn == 0 ct state invalid,new drop',
    ),
  };
}

/** The nodes to which nothing may be forwarded without our rules: a task would reply outside the tunnel to one that connected from its own address. */
export function guardedPeerAddresses(topology: NetworkTopology, nodeID: string): string[] {
  const self = topology.peers.get(nodeID);
  if (!requiresEncryption(self)) return [];
  const addresses = new Set(otherPeers(topology, nodeID).map(({ Address }) => Address));
  // Policies see a published port's address, and a former entry of this machine has that too.
  for (const own of [self!.Address, ...self!.OtherAddresses]) addresses.delete(own);
  return [...addresses];
}

/** Containers keep their MTU. The kernel only ever lowers the size that a SYN announces. */
function withSmallerSegments(rules: Ruleset, mtu: number): Ruleset {
  const size = encryptedSegment_bytes(mtu, rules.family === 'ip' ? 4 : 6);
  const clamp = `oifname "${tunnelDevice}" tcp flags & (syn | rst) == syn tcp option maxseg size set ${size}`;
  return { ...rules, chains: new Map(rules.chains).set('wireguard_clamp', filterChain('postrouting', -149, clamp)) };
}
