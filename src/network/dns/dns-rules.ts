import { formatIP } from '../../model/network/ip.js';
import { segmentsOf } from '../../model/network/subnets.js';
import type { Network } from '../../model/types.js';
import { bridgeName } from '../kernel/identifiers.js';
import { acceptPacket, oneOrSet, quoted } from '../kernel/nft-expressions.js';
import type { RuleChain, Ruleset } from '../tools/nft-ruleset.js';
import type { Diversion } from './local-clients.js';
import { dnsPort, gatewayDnsPort } from './resolv-conf.js';

const protocols = ['udp', 'tcp'];
const toPort = (port: number) => `meta l4proto { tcp, udp } th dport ${port}`;

/** Adds the rules that lead containers' DNS queries to the daemon (dns-server.ts) to the table of IPv4. */
export function withDnsRules(
  rules: Ruleset,
  localNetworks: readonly Network[],
  diversions: readonly Diversion[],
): Ruleset {
  const gateways = localNetworks.flatMap((network) =>
    segmentsOf(network).map(({ ipv4 }, at) => `${quoted(bridgeName(network.Number, at))} . ${formatIP(ipv4.gateway)}`),
  );
  const elements = new Map(gateways.map((gateway) => [gateway, '']));
  return {
    ...rules,
    sets: new Map(rules.sets).set('gateways', { kind: 'set', type: 'type ifname . ipv4_addr', elements }),
    chains: new Map([...rules.chains, ...Object.entries({ ...portChains, ...divertingChains(diversions) })]),
  };
}

/**
 * Containers ask port 53 of their gateway. The port is changed before connection tracking sees a query, and back after it has seen the answer. Unlike NAT
 * that holds from the next packet on, and a port 53 that the engine or Shoal publishes does not take the query.
 */
const portChains: Record<string, RuleChain> = {
  dns_queries: {
    hook: 'type filter hook prerouting priority -300; policy accept',
    rules: protocols.map(
      (one) => `${one} dport ${dnsPort} iifname . ip daddr @gateways ${one} dport set ${gatewayDnsPort}`,
    ),
  },
  dns_answers: {
    hook: 'type filter hook postrouting priority 300; policy accept',
    rules: protocols.map(
      (one) => `${one} sport ${gatewayDnsPort} oifname . ip saddr @gateways ${one} sport set ${dnsPort}`,
    ),
  },
};

function divertingChains(diversions: readonly Diversion[]): Record<string, RuleChain> {
  const from = ({ sources }: Diversion) => `ip saddr ${oneOrSet(sources)}`;
  const divert = (one: Diversion) =>
    `${from(one)} ip daddr ${one.server} ${toPort(dnsPort)} dnat to ${one.gateway}:${gatewayDnsPort}`;
  return {
    /** The host's firewall would usually drop the queries. Without one, a neighbour could route to a gateway. */
    naming: {
      hook: 'type filter hook input priority -10; policy accept',
      rules: [
        ...['iifname "shl*"', ...diversions.map(from)].map((one) => `${one} ${toPort(gatewayDnsPort)} ${acceptPacket}`),
        `${toPort(gatewayDnsPort)} iifname != "lo" ip daddr @subnets drop`,
      ],
    },
    ...(diversions.length > 0 && {
      dns_diverted: { hook: 'type nat hook prerouting priority -115; policy accept', rules: diversions.map(divert) },
    }),
  };
}
