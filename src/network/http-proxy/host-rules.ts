import type { InternalHost, Network, NetworkPeer } from '../../model/types.js';
import { bridgeNames, internalHostSubnet, tunnelAddresses, tunnelDevice } from '../kernel/identifiers.js';
import { acceptPacket, filterChain, oneOrSet, quoted } from '../kernel/nft-expressions.js';
import type { RuleChain, Ruleset } from '../tools/nft-ruleset.js';
import type { LocalProxy } from './source-rules.js';

interface HostRuleInputs {
  hosts: readonly InternalHost[];
  /** By virtual IP, from `InternalHosts`. */
  externalAddresses: ReadonlyMap<string, string>;
  localNetworks: readonly Network[];
}

const toProxy = 'tcp dport { 80, 443 }';
const redirected = `ct direction original ct original ip daddr ${internalHostSubnet}`;

/** Adds the rules for the virtual IPs of host names to the table of IPv4: HTTP and HTTPS go to this node's proxy, all else to the name's external address. */
export function withInternalHostRules(rules: Ruleset, { address }: LocalProxy, inputs: HostRuleInputs): Ruleset {
  const { hosts, externalAddresses: elements, localNetworks } = inputs;
  if (hosts.length === 0 || address === undefined) return rules;
  const sets = new Map(rules.sets);
  sets.set('external_addresses', { kind: 'map', type: 'type ipv4_addr : ipv4_addr', elements });
  const withAliases = new Set(hosts.map(({ NetworkID }) => NetworkID));
  const admitted = localNetworks.filter(({ ID }) => withAliases.has(ID)).flatMap(bridgeNames);
  const chains: Record<string, RuleChain> = {
    hosts_prerouting: {
      hook: 'type nat hook prerouting priority -115; policy accept',
      rules: [
        `ip daddr != ${internalHostSubnet} accept`,
        'iifname != @ours iifname != @hiding_bridges drop',
        ...(admitted.length > 0 ? [`iifname ${oneOrSet(admitted.map(quoted))} ${toProxy} dnat to ${address}`] : []),
        'iifname @internal iifname . ip saddr != @ways_out drop',
        `${toProxy} dnat to ${address}`,
        'dnat to ip daddr map @external_addresses',
        // Not refused: a daemon that has just started knows the address by the time the client repeats its SYN.
        'drop',
      ],
    },
    // Firewalls, ours too, accept what was redirected. But whoever owns a name chooses its external address, which must not open the host or a container.
    hosts_input: {
      hook: 'type filter hook input priority -10; policy accept',
      rules: [`${redirected} ${toProxy} ${acceptPacket}`, `${redirected} drop`],
    },
    hosts_forward: {
      hook: 'type filter hook forward priority -20; policy accept',
      rules: ['oifname @ours', 'oifname @hiding_bridges', 'ip daddr @task_addresses'].map(
        (to) => `${redirected} ${to} drop`,
      ),
    },
  };
  return { ...rules, sets, chains: new Map([...rules.chains, ...Object.entries(chains)]) };
}

/** With node encryption, other nodes reach this node's proxy through the tunnel: for their clients, and for their containers. */
export function withForwardedClientRules(
  rules: Ruleset,
  { address }: LocalProxy,
  self: NetworkPeer | undefined,
): Ruleset {
  if (!self?.NodeEncryption || address === undefined) return rules;
  const forwarded = `iifname "${tunnelDevice}" ${toProxy} ct original ip daddr ${oneOrSet(tunnelAddresses(self))}`;
  // After peer-ports.ts: a service may have published the port.
  const hook = 'type nat hook prerouting priority -102; policy accept';
  const chains = new Map(rules.chains)
    .set('forwarded_prerouting', { hook, rules: [`${forwarded} dnat to ${address}`] })
    .set('forwarded_input', filterChain('input', -10, `${forwarded} ${acceptPacket}`));
  return { ...rules, chains };
}
