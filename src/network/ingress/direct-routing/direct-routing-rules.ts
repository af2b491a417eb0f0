import { requiresEncryption } from '../../../model/network/node-encryption.js';
import type { NetworkPeer } from '../../../model/types.js';
import { peerPairSubnets, probeFlag, probePort, snatFlag, tunnelAddress } from '../../kernel/identifiers.js';
import { oneOrSet, ourConnections, quoted, setFlag } from '../../kernel/nft-expressions.js';
import type { RuleChain } from '../../tools/nft-ruleset.js';
import type { DirectPeers } from './layer2-peers.js';

/** Rules for packets outside the tunnel, by the chain of ingress-rules.ts that they belong to, and chains of their own. */
export interface DirectRoutingRules {
  apart: readonly string[];
  arriving: readonly string[];
  answering: readonly string[];
  tunnelled: readonly string[];
  prerouting: readonly string[];
  postrouting: readonly string[];
  /** Before and after the rule by which published ports pass. */
  forward: { before: readonly string[]; after: readonly string[] };
  chains: Readonly<Record<string, RuleChain>>;
}

/** For a node that shares its link with no other. */
export const noDirectRoutingRules: DirectRoutingRules = {
  apart: [],
  arriving: [],
  answering: [],
  tunnelled: [],
  prerouting: [],
  postrouting: [],
  forward: { before: [], after: [] },
  chains: {},
};

/** The discard port (RFC 863): nothing needs to listen there. */
const discard = 9;

/**
 * Only packets with one of this node's pair addresses (`@pairs`; `@asked` has those for probes) are dropped or refused. Other addresses of the
 * same subnets may be in use on this machine, by a VPN or a cloud, or elsewhere.
 */
export function directRoutingRules(self: NetworkPeer, { link }: DirectPeers): DirectRoutingRules {
  const asNode = `snat to ${tunnelAddress(self)}`;
  const localNetworks = oneOrSet(peerPairSubnets(self));
  const refusals = ['saddr', 'daddr'].map((end) => `iifname != @ours iifname != "lo" ip ${end} @pairs drop`);
  return {
    apart: [
      ...(requiresEncryption(self) ? refusals : []),
      'ip daddr @pairs ct original zone set ip daddr map @pair_zones',
    ],
    // To the probing node, a firewall's ICMP refusal would look like the peer's own.
    arriving: ['ip protocol icmp ct original ip daddr @asked drop'],
    // The same goes for a firewall that resets connections.
    answering: [`ip saddr @asked ${ourConnections(0, probeFlag)} drop`],
    tunnelled: [
      // Also for connections that were outside the tunnel until now.
      `ip daddr ${localNetworks} ct mark set ether saddr map @marks`,
      // A probe's answer counts only outside the tunnel.
      'ip saddr @asked drop',
    ],
    prerouting: [
      // The source address is the client's, so only the MAC address tells a node from another machine on the link.
      `iifname ${quoted(link.device)} ip daddr @pairs ether saddr != @link_macs drop`,
      `iifname ${quoted(link.device)} ip daddr @pairs ct mark set ip daddr map @pair_marks`,
      // Packets without a mark here are not for a pair address of this node.
      `ip daddr ${localNetworks} ${ourConnections(0, 0)} dnat ip to meta l4proto . th dport map @inside`,
      // With a new destination, firewalls treat the probe as they treat a connection to a task.
      `ip daddr @asked ${ourConnections(0, 0)} tcp dport ${probePort} dnat to :${discard}`,
    ],
    postrouting: ['ct status dnat ip daddr @pairs jump hiding'],
    forward: {
      // Outside the tunnel, only packets for published ports are accepted.
      before: ['ip daddr @pairs ct status ! dnat goto closed'],
      // Packets that belong to no connection would loop between two nodes.
      after: ['ip daddr @pairs drop', 'ip saddr @pairs drop'],
    },
    chains: {
      closed: { hook: '', rules: ['meta l4proto tcp reject with tcp reset', 'reject'] },
      /** A probe is answered only after all firewall rules of this node have accepted it, as they must accept clients' connections. */
      questions: {
        hook: 'type filter hook forward priority 100; policy accept',
        rules: [`ip daddr @asked ${setFlag(probeFlag)} goto closed`],
      },
      /** `masquerade` would bind a connection to its device: the kernel cuts it when it goes on through the tunnel. */
      hiding: {
        hook: '',
        rules: [
          `${ourConnections(snatFlag, snatFlag)} ${asNode}`,
          `ip saddr @nodes ${asNode}`,
          `ip saddr @subnets ${asNode}`,
          `iifname @hiding_bridges ${asNode}`,
        ],
      },
    },
  };
}
