import { requiresEncryption } from '../../model/network/node-encryption.js';
import type { NetworkPeer } from '../../model/types.js';
import { admittedMark, type ForwardPolicy } from '../kernel/forward-policies.js';
import { isEngineBridge, plainTunnel, wireGuardDevice } from '../kernel/identifiers.js';
import { filterChain, quoted } from '../kernel/nft-expressions.js';
import type { ObservedState } from '../kernel/observed-state.js';
import { type NetworkTopology, otherPeers } from '../routes/network-table.js';
import { type Ruleset, setOf } from '../tools/nft-ruleset.js';
import { admitPacket } from './network-rules.js';

/** Behind NAT, or with a floating IP address, a node's packets may come from another of its addresses than the one it advertises. */
export const tunnelSourcesOf = ({ Address, OtherAddresses }: NetworkPeer): string[] => [Address, ...OtherAddresses];

/**
 * Adds the rules by which the tunnel accepts only other nodes. Containers may not send tunnel packets either, since masquerading would give those
 * a node's address. The rules match our VNI alone: Docker Swarm and others may share the port.
 */
export function withTunnelFilter(
  rules: Ruleset,
  { peers, localAddress }: NetworkTopology,
  nodeID: string,
  { foreign, foreignBridgeOf }: ObservedState,
): Ruleset {
  const self = peers.get(nodeID);
  if (!self?.AcceptsOnlyNodes) return rules;
  const uplink = foreignBridgeOf(localAddress ?? self.Address);
  const engineBridges = foreign.flatMap(({ name }) => (isEngineBridge(name) && name !== uplink ? quoted(name) : []));
  const sets = new Map(rules.sets)
    .set('tunnel_sources', setOf('ipv4_addr', otherPeers({ peers }, nodeID).flatMap(tunnelSourcesOf)))
    .set('containers', setOf('ifname', [...rules.sets.get('ours')!.elements.keys(), ...engineBridges]));
  const toPort = `udp dport ${self.DataPathPort}`;
  // WireGuard's messages, at the same port, begin with 1 to 4.
  const inClearText = `${toPort} @th,64,8 > 4 @th,96,24 ${plainTunnel.vni} iifname != "${wireGuardDevice}"`;
  const dropping = (hook: string, ...matches: string[]) =>
    filterChain(hook, -295, ...matches.map((match) => `${inClearText} ${match} drop`));
  const chains = {
    tunnel_input: requiresEncryption(self)
      ? dropping('input', '')
      : dropping('input', 'ip saddr != @tunnel_sources', 'iifname @containers'),
    tunnel_forward: dropping(
      'forward',
      'ip saddr != @tunnel_sources ip daddr @tunnel_sources',
      'iifname @containers oifname != @containers',
    ),
    /** After all firewalls: lets the VXLAN packets of other programs pass `tunnelPolicies`. */
    tunnel_others: filterChain('input', 90_000, `${toPort} @th,96,24 != ${plainTunnel.vni} ${admitPacket}`),
  };
  return { ...rules, sets, chains: new Map([...rules.chains, ...Object.entries(chains)]) };
}

/** What keeps other hosts out of the tunnel while another program has deleted those rules. */
export function tunnelPolicies(topology: NetworkTopology, nodeID: string): ForwardPolicy[] {
  const self = topology.peers.get(nodeID);
  if (!self?.AcceptsOnlyNodes) return [];
  const sources = new Set(requiresEncryption(self) ? [] : otherPeers(topology, nodeID).flatMap(tunnelSourcesOf));
  const policy = (action: ForwardPolicy['action'], from: string, mark = ''): ForwardPolicy => ({
    selector: `src ${from} dst 0.0.0.0/0 proto udp dport ${self.DataPathPort}`,
    isInput: true,
    mark,
    action,
  });
  return [
    ...[...sources].map((address) => policy('allow', `${address}/32`)),
    policy('allow', '0.0.0.0/0', admittedMark),
    policy('block', '0.0.0.0/0'),
  ];
}
