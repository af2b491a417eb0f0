import { isEncrypted } from '../../model/network/encrypted-networks.js';
import { type AddressFamily, formatBlock } from '../../model/network/ip.js';
import { segmentsOf } from '../../model/network/subnets.js';
import type { Network } from '../../model/types.js';
import {
  acceptMark,
  bridgeName,
  markMask,
  peerProbePort,
  tunnelDevice,
  tunnelOfNetwork,
  virtualIPFlag,
} from '../kernel/identifiers.js';
import {
  acceptPacket,
  anyTunnel,
  nftFamily,
  oneOrSet,
  ourConnections,
  quoted,
  tunnelNames,
} from '../kernel/nft-expressions.js';
import { containerKey, type NetworkTopology } from '../routes/network-table.js';
import { formatMark, type RuleChain } from '../tools/nft-ruleset.js';
import { addressOf, balancingRules, detourRules } from './balancing-rules.js';

// Rules of overlay networks and virtual IPs, the same in the tables of both address families.

/** A network's bridges, each with its subnet of one family. */
function placesOf(network: Network, family: AddressFamily) {
  return segmentsOf(network).flatMap(({ ipv4, ipv6 }, segment) => {
    const block = family === 4 ? ipv4 : ipv6;
    const device = quoted(bridgeName(network.Number, segment));
    return block === undefined ? [] : [{ device, subnet: formatBlock(block.block) }];
  });
}

/** Sets, maps and chains for the networks on this node that have addresses of the family. */
export function overlayElements(
  topology: NetworkTopology,
  nodeID: string,
  localNetworks: readonly Network[],
  family: AddressFamily,
  masquerade = 'masquerade',
) {
  const { ip, address } = nftFamily[family];
  const chains = new Map<string, RuleChain>();
  const sets = {
    /** Which bridges and virtual IPs lead to which service. */
    virtual: { kind: 'map', type: `type ifname . ${address} : verdict`, elements: new Map<string, string>() },
    virtual_ips: { kind: 'set', type: `type ${address}`, elements: new Map<string, string>() },
    /** This node's tasks that have not passed their health check yet. */
    awaiting_health: { kind: 'set', type: `type ${address}`, elements: new Map<string, string>() },
    /** Within a network: from one of its bridges or the tunnel to another of them. */
    within: { kind: 'map', type: 'type ifname . ifname : verdict', elements: new Map<string, string>() },
    /** Packets that leave the subnets of a network through a virtual or published address. */
    leaving: { kind: 'map', type: 'type ifname : verdict', elements: new Map<string, string>() },
    itself: { kind: 'set', type: `type ${address} . ${address}`, elements: new Map<string, string>() },
    ours: { kind: 'set', type: 'type ifname', elements: new Map(tunnelNames.map((tunnel) => [tunnel, ''])) },
    /** Bridges of encrypted networks. */
    encrypted: { kind: 'set', type: 'type ifname', elements: new Map<string, string>() },
    subnets: { kind: 'set', type: `type ${address}; flags interval`, elements: new Map<string, string>() },
    /** Bridges of internal networks, and the addresses that may leave through them nevertheless (`allowedEgress`). */
    internal: { kind: 'set', type: 'type ifname', elements: new Map<string, string>() },
    ways_out: { kind: 'set', type: `type ifname . ${address}`, elements: new Map<string, string>() },
  } as const;

  const byID = new Map(localNetworks.map((network) => [network.ID, { network, places: placesOf(network, family) }]));
  for (const { network, places } of byID.values()) {
    if (places.length === 0) continue;
    const subnets = oneOrSet(places.map(({ subnet }) => subnet));
    const chain = `net_${network.Number}`;
    const leaving = `leave_${network.Number}`;
    const tunnel = quoted(tunnelOfNetwork(network).device);
    for (const { device, subnet } of places) {
      sets.ours.elements.set(device, '');
      if (isEncrypted(network)) sets.encrypted.elements.set(device, '');
      sets.subnets.elements.set(subnet, '');
      if (network.Spec?.Internal) sets.internal.elements.set(device, '');
      // A jump, not a goto: packets that the chain does not accept return, and are dropped.
      const pairs = [...places.map((other) => `${device} . ${other.device}`), `${device} . ${tunnel}`];
      for (const pair of [...pairs, `${tunnel} . ${device}`]) sets.within.elements.set(pair, `jump ${chain}`);
      sets.leaving.elements.set(device, `jump ${leaving}`);
    }
    const within = `${ip} saddr ${subnets} ${ip} daddr ${subnets} ${acceptPacket}`;
    chains.set(chain, { hook: '', rules: family === 4 ? [within] : [within, neighbours] });
    chains.set(leaving, { hook: '', rules: [`${ip} daddr != ${subnets} ct status dnat ${masquerade}`] });
  }
  const here: ContainerAddress[] = [];
  for (const service of topology.services.values()) {
    const { network, places = [] } = byID.get(service.NetworkID) ?? {};
    if (network === undefined || places.length === 0) continue;
    const bridges = places.map(({ device }) => device);
    const isInternal = network.Spec?.Internal === true;
    const local = service.Endpoints.filter((one) => one.NodeID === nodeID && addressOf(one, family) !== '');
    for (const endpoint of local) {
      const own = addressOf(endpoint, family);
      sets.itself.elements.set(`${own} . ${own}`, '');
      if (endpoint.AwaitsHealth) sets.awaiting_health.elements.set(own, '');
      here.push({ holder: containerKey(endpoint), address: own, bridges, isInternal });
    }
    const leadTo = (prefix: string, addresses: readonly string[], rules: readonly string[]) => {
      const chain = `${prefix}_${network.Number}_${service.ServiceID}`;
      for (const bridge of bridges) {
        for (const one of addresses) sets.virtual.elements.set(`${bridge} . ${one}`, `goto ${chain}`);
      }
      chains.set(chain, { hook: '', rules });
    };
    const detour = detourRules(service, local, family);
    if (detour !== undefined) leadTo('detour', detour.addresses, detour.rules);
    const virtual = family === 4 ? service.VirtualIP : service.VirtualIP6;
    if (virtual === '') continue;
    leadTo('vip', [virtual], balancingRules(service, family));
    sets.virtual_ips.elements.set(virtual, '');
  }
  for (const pair of allowedEgress(here)) sets.ways_out.elements.set(pair, '');
  return { sets, chains };
}

/** Neighbour discovery within a bridge; its IPv4 counterpart, ARP, passes no rules. Hosts ignore it from elsewhere (RFC 4861, 7.1). */
const neighbours = `icmpv6 type { nd-neighbor-solicit, nd-neighbor-advert } ${acceptPacket}`;

/**
 * `forward` decides about all packets from or to overlay networks. Docker's own chains come later, and accept packets with our mark by one rule in
 * DOCKER-USER. Packets to a virtual IP without tasks are rejected first, so that clients get an answer at once. `before` and `after`: rules around
 * the one that accepts published ports. `admitted`: further matches for the chain `admit`.
 */
export function sharedChains(family: AddressFamily, { before, after, admitted }: typeof noMore = noMore) {
  const { ip } = nftFamily[family];
  return {
    /** Marks packets that `forward` is to decide about. While these rules are missing, the kernel drops them (kernel/forward-policies.ts). */
    admit: {
      hook: 'type filter hook prerouting priority -90; policy accept',
      rules: [`${ip} daddr @subnets`, 'iifname @internal', ...admitted].map((match) => `${match} ${admitPacket}`),
    },
    /** Packets to this node itself must not have the mark: firewalls accept it. Probes of peers are answered before a firewall can drop them. */
    delivered: {
      hook: 'type filter hook input priority -290; policy accept',
      rules: family === 4 ? [notAdmitted, answerProbe] : [notAdmitted],
    },
    forward: {
      hook: 'type filter hook forward priority -10; policy accept',
      rules: [
        notAdmitted,
        ...before,
        `${ourConnections(0, virtualIPFlag)} ${acceptPacket}`,
        ...after,
        // Except for published ports, packets of encrypted networks must not use the plain tunnel.
        `iifname "${tunnelDevice}" oifname @encrypted drop`,
        `iifname @encrypted oifname "${tunnelDevice}" drop`,
        'iifname != @ours oifname != @ours accept',
        `${ip} daddr @virtual_ips meta l4proto tcp reject with tcp reset`,
        `${ip} daddr @virtual_ips reject`,
        `ct direction reply ct state established,related ${acceptPacket}`,
        `ct state related ${acceptPacket}`,
        'iifname . oifname vmap @within',
        `iifname != @ours ct status dnat oifname @ours ${acceptPacket}`,
        'oifname @ours drop',
        `iifname ${anyTunnel} drop`,
        `iifname @internal iifname . ${ip} saddr != @ways_out drop`,
      ],
    },
    /** Clients and tasks outside our networks do not know the tunnel's MTU. */
    clamp: {
      hook: 'type filter hook postrouting priority -150; policy accept',
      rules: [`oifname ${anyTunnel} tcp flags & (syn | rst) == syn tcp option maxseg size set rt mtu`],
    },
    /** Clears our mark before the packet leaves. */
    unmark: {
      hook: 'type filter hook postrouting priority 200; policy accept',
      rules: [`meta mark & ${formatMark(markMask)} == ${formatMark(acceptMark)} meta mark set 0x0`],
    },
  };
}

export const admitPacket = `meta mark & ${formatMark(markMask)} != ${formatMark(acceptMark)} meta mark set ${formatMark(acceptMark)}`;

export const notAdmitted = `meta mark ${formatMark(acceptMark)} meta mark set 0x0`;

const answerProbe = `iifname "${tunnelDevice}" tcp dport ${peerProbePort.tunnel} reject with tcp reset`;

const noMore: Record<'before' | 'after' | 'admitted', readonly string[]> = { before: [], after: [], admitted: [] };

/** A container's address on a network, in one family. */
interface ContainerAddress {
  /** The container, as `containerKey` identifies it. */
  holder: string;
  address: string;
  /** The network's bridges, as quoted names for nft. */
  bridges: readonly string[];
  isInternal: boolean;
}

/**
 * `<bridge> . <address>` of packets that may leave through bridges of internal networks: those of containers that are also on a network with external
 * access. The engine chooses the network of a container's default route (in 20.10 the first by name), and the source may be its address on any.
 */
function allowedEgress(places: readonly ContainerAddress[]): string[] {
  const outward = new Set(places.filter(({ isInternal }) => !isInternal).map(({ holder }) => holder));
  const bridges = new Map<string, string[]>();
  for (const { holder, isInternal, bridges: more } of places) {
    if (isInternal && outward.has(holder)) bridges.set(holder, [...(bridges.get(holder) ?? []), ...more]);
  }
  return places.flatMap(({ holder, address }) => (bridges.get(holder) ?? []).map((bridge) => `${bridge} . ${address}`));
}
