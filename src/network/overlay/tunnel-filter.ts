import type { NetworkPeer } from '../../model/types.js';
import { isEngineBridge, plainTunnel } from '../kernel/identifiers.js';
import { quoted } from '../kernel/nft-expressions.js';
import type { ObservedState } from '../kernel/observed-state.js';
import type { NetworkTopology } from '../routes/network-table.js';
import { type Ruleset, setOf } from '../tools/nft-ruleset.js';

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
  const sources = [...peers.values()].flatMap((peer) => (peer === self ? [] : tunnelSourcesOf(peer)));
  const uplink = foreignBridgeOf(localAddress ?? self?.Address ?? '');
  const engineBridges = foreign.flatMap(({ name }) => (isEngineBridge(name) && name !== uplink ? quoted(name) : []));
  const sets = new Map(rules.sets)
    .set('tunnel_sources', setOf('ipv4_addr', sources))
    .set('containers', setOf('ifname', [...rules.sets.get('ours')!.elements.keys(), ...engineBridges]));
  if (!self?.AcceptsOnlyNodes) return { ...rules, sets };
  const tunnelled = `udp dport ${self.DataPathPort} @th,96,24 ${plainTunnel.vni}`;
  const dropping = (hook: string, ...matches: string[]) => ({
    hook: `type filter hook ${hook} priority -295; policy accept`,
    rules: matches.map((match) => `${tunnelled} ${match} drop`),
  });
  return {
    ...rules,
    sets,
    chains: new Map(rules.chains)
      .set('tunnel_input', dropping('input', 'ip saddr != @tunnel_sources', 'iifname @containers'))
      .set(
        'tunnel_forward',
        dropping(
          'forward',
          'ip saddr != @tunnel_sources ip daddr @tunnel_sources',
          'iifname @containers oifname != @containers',
        ),
      ),
  };
}
