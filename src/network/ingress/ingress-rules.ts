import { requiresEncryption, sendsEncrypted } from '../../model/network/node-encryption.js';
import { portsNetwork } from '../../model/network/per-node-networks.js';
import type { NetworkPeer, Route } from '../../model/types.js';
import type { BoundPorts, ShadowedPorts } from '../data-plane.js';
import { encryptedPort } from '../encryption/encrypting-peers.js';
import {
  acceptMark,
  directReplyTable,
  nodeNumberMask,
  peerPairAddresses,
  peerProbePort,
  tunnelAddress,
  tunnelAddresses,
  tunnelDevice,
  tunnelMAC,
  virtualIPFlag,
} from '../kernel/identifiers.js';
import {
  anyTunnel,
  oneOrSet,
  ourConnections,
  preroutingHook,
  quoted,
  virtualIPRule,
} from '../kernel/nft-expressions.js';
import { otherPeers } from '../routes/network-table.js';
import { formatMark, type RuleChain, setOf } from '../tools/nft-ruleset.js';
import { balancingElements } from './balancing-rules.js';
import type { DirectRoutingRules } from './direct-routing/direct-routing-rules.js';
import type { DirectPeers } from './direct-routing/layer2-peers.js';
import type { PeerView } from './dnat-targets.js';
import { taskPortRanges } from './task-port-ranges.js';
import { keepAliveCloseElements } from './transitions/http-keepalive-close.js';
import { startupGraceElements } from './transitions/startup-grace.js';

// What happens to a packet for a published port, in the table `ip shoal` (`nft list table ip shoal` shows it):
//
//   On the node that the client connects to
//     prerouting    map `ports` (or `ports_at`, of a port published at certain addresses) leads to the chain `pub_<protocol>_<port>`,
//                   whose one rule (balancing-rules.ts) picks a task and sets the destination (DNAT): a task here at its container's address, one on another node
//                   at that node's address in the tunnel or, on the same link, at their pair address (direct-routing/)
//     output        the same for clients on the node itself
//     forward       accepts redirected packets (kernel/nft-rules.ts)
//     refusals      counts connections that tasks refuse (traffic/)
//     postrouting   hides the client's address only where replies would not come back otherwise
//   On the task's node, when that is another one
//     apart         gives connections of each peer a connection tracking zone of their own
//     arriving      marks connections from the tunnel with the number of the node that they came through
//     prerouting    marks those that bypass the tunnel; then map `inside` (or `inside_tunnel`) sets the destination to the container (local-dnat.ts)
//                   So it does at the node's own address (`unbound_ports`), but only for other nodes: some have no tunnel.
//                   Where the engine has bound such a port (`engine_ports`), `arriving` has dropped all other clients
//     arriving, answering   send replies back through the node with that number (reply-routing.ts)
//   While endpoints change
//     starting, ending      startup grace, and closing of kept HTTP connections (transitions/)
//
// What no rule takes (IPv6, 127.0.0.1, a port without tasks) reaches the daemon's listener on the same port (user-space/).
// A node that balances in user space has these rules too, with no published port in them: other nodes reach its tasks in the same way.

/** The published ports that this node's kernel balances, and what their rules depend on. */
export interface IngressConfig {
  routes: readonly Route[];
  /** The node's address at which ports are published; '' for all of them. */
  publishAddress: string;
  /** Map `inside`, from `LocalDnat`. Includes tasks that are about to come into rotation or recently left it. */
  localDnat: ReadonlyMap<string, string>;
  /** Map `inside_tunnel`: the same for ports published at certain addresses, which peers may reach only through the tunnel. */
  tunnelOnlyDnat?: ReadonlyMap<string, string>;
  /** The keys of `localDnat`, except those of tasks on the host's network. */
  containerPorts?: readonly string[];
  /** Routes that this kernel does not balance. */
  otherRoutes?: readonly Route[];
  /** The node balances in user space, perhaps because its nft is old: the rules only lead to its own tasks, in syntax that nft 0.9.8 knows. */
  isReceiveOnly?: boolean;
  /** Set `shadowed`. */
  shadowed?: ShadowedPorts;
  /** Set `engine_ports`. */
  boundPorts?: BoundPorts;
  /** Destinations that recently came into rotation, from `StartupGrace`. */
  starting: ReadonlySet<string>;
  /** Destinations that recently left rotation, from `KeepAliveClose`. */
  ending: ReadonlySet<string>;
  /** See IngressSettings. */
  hasLongOffsets?: boolean | undefined;
  /** The engine's bridges that tasks here are on. Their clients go through user space: the kernel might redirect a client to itself. */
  engineBridges: readonly string[];
  /** All of the engine's bridges: the engine replaces their clients' addresses by the node's. */
  snatBridges: readonly string[];
  /** Peers reachable through the tunnel, from `withoutAddressConflicts`; all if left out. */
  reachablePeers?: ReadonlyMap<string, NetworkPeer>;
  /** Peers on this node's link; undefined without any. */
  direct?: DirectPeers | undefined;
}

/** The bridges of the containers that local DNAT leads to, sorted. `bridgeOf` finds the bridge whose subnet contains an address. */
export function targetBridges(
  maps: readonly (IngressConfig['localDnat'] | undefined)[],
  bridgeOf: (address: string) => string | undefined,
): string[] {
  const targets = maps.flatMap((entries) => [...(entries?.values() ?? [])]);
  const bridges = [...new Set(targets.map((target) => target.slice(0, target.indexOf(' '))))].map(bridgeOf);
  return [...new Set(bridges.filter((name) => name !== undefined))].sort();
}

/** Sets, maps and chains that depend on which ports are published. */
export function ingressElements(ingress: IngressConfig, nodes: PeerView) {
  const [starting, ending] = [
    startupGraceElements(ingress.starting),
    keepAliveCloseElements(ingress.ending, 4, ingress.hasLongOffsets),
  ];
  const balanced = balancingElements(ingress.routes, { ...nodes, peers: ingress.reachablePeers ?? nodes.peers });
  const { ports, portsAt, counters, refused, plain } = balanced;
  const chains = new Map<string, RuleChain>([...starting.chains, ...ending.chains, ...balanced.chains]);
  const others = otherPeers(nodes, nodes.nodeID);
  const pairs = pairAddressNumbers(nodes.direct);
  const mapOf = (type: string, elements: ReadonlyMap<string, string>) => ({ kind: 'map', type, elements }) as const;
  const containerByPort = 'type inet_proto . inet_service : ipv4_addr . inet_service';
  const sets = {
    ports: mapOf('type inet_proto . inet_service : verdict', ports),
    refused: mapOf('type inet_service : counter', refused),
    ports_at: mapOf('type ipv4_addr . inet_proto . inet_service : verdict', portsAt),
    task_addresses: setOf('ipv4_addr', taskAddresses(ingress)),
    public_tasks: setOf('ipv4_addr . inet_proto . inet_service', publicTasks(ingress)),
    loopback_ports: setOf('inet_proto . inet_service', loopbackPorts(ingress)),
    inside: mapOf(containerByPort, ingress.localDnat),
    inside_tunnel: mapOf(containerByPort, ingress.tunnelOnlyDnat ?? new Map<string, string>()),
    unbound_ports: setOf('inet_proto . inet_service', unboundPorts(ingress)),
    shadowed: setOf('ipv4_addr . inet_proto . inet_service', portsAtAddresses(ingress.shadowed ?? [])),
    engine_ports: setOf('ipv4_addr . inet_proto . inet_service', boundPorts(ingress)),
    /** For packets from the tunnel: connection mark by MAC address of the sending node. */
    marks: mapOf(
      'type ether_addr : mark',
      new Map(others.map(({ Number: number }) => [tunnelMAC(number), formatMark(acceptMark + number)])),
    ),
    zones: mapOf(
      'typeof ether saddr : ct zone',
      new Map(others.map(({ Number: number }) => [tunnelMAC(number), String(number)])),
    ),
    /** Pair addresses of peers on the link, those of them that are for probes, and the node that a packet to one came through. */
    pairs: setOf(
      'ipv4_addr',
      pairs.map(([address]) => address),
    ),
    asked: setOf('ipv4_addr', probeAddresses(nodes.direct)),
    link_macs: setOf('ether_addr', nodes.direct?.link.macs?.values() ?? []),
    pair_marks: mapOf(
      'type ipv4_addr : mark',
      new Map(pairs.map(([address, number]) => [address, formatMark(directReplyTable(number))])),
    ),
    pair_zones: mapOf(
      'typeof ip daddr : ct zone',
      new Map(pairs.map(([address, number]) => [address, String(number)])),
    ),
    /** Destinations that must see this node's address instead of the client's. */
    plain: setOf('ipv4_addr . inet_service', plain.keys()),
    engine: setOf('ifname', ingress.engineBridges.map(quoted)),
    hiding_bridges: setOf('ifname', ingress.snatBridges.map(quoted)),
    ending_ports: setOf('ipv4_addr . inet_service', ending.ports.keys()),
    ending_addresses: setOf('ipv4_addr', ending.addresses.keys()),
    starting_ports: setOf('ipv4_addr . inet_service', starting.ports.keys()),
    starting_addresses: setOf('ipv4_addr', starting.addresses.keys()),
  };
  if (!ingress.isReceiveOnly) return { counters, chains, sets };
  // Old versions of nft swap the bytes of a zone in a map, so each zone gets a chain.
  const { zones, pair_zones: _, ...portable } = sets;
  for (const zone of zones.elements.values())
    chains.set(`zone_${zone}`, { hook: '', rules: [`ct original zone set ${zone}`] });
  const jumps = new Map([...zones.elements].map(([mac, zone]) => [mac, `jump zone_${zone}`]));
  return { counters, chains, sets: { ...portable, zones: mapOf('type ether_addr : verdict', jumps) } };
}

/** Addresses to which peers on the link send their path probes. */
function probeAddresses(direct: DirectPeers | undefined): string[] {
  if (direct === undefined) return [];
  const { self, peers } = direct.link;
  return [...peers.values()].flatMap((peer) => peerPairAddresses(self, peer, 'probe'));
}

/** A task that has moved to another port keeps its former one for a while, but not against a service that publishes it. */
function unboundPorts({ routes, otherRoutes = [], containerPorts = [] }: IngressConfig): Set<string> {
  const ports = new Set(containerPorts);
  if (ports.size === 0) return ports;
  for (const { Protocol, PublishedPort } of [...routes, ...otherRoutes]) ports.delete(`${Protocol} . ${PublishedPort}`);
  return ports;
}

function portsAtAddresses(ports: Iterable<[id: string, address: string]>): string[] {
  return [...ports].map(([id, address]) => `${address} . ${id.replace('/', ' . ')}`);
}

/** Clients of a shadowed port belong to the service that publishes it. */
function boundPorts({ boundPorts: ports, shadowed }: IngressConfig): string[] {
  return portsAtAddresses([...(ports ?? [])].filter(([id]) => !shadowed?.has(id)));
}

/** Of the containers that local DNAT leads to. */
function taskAddresses({ localDnat, tunnelOnlyDnat, containerPorts = [] }: IngressConfig): string[] {
  const targets = [...containerPorts.map((port) => localDnat.get(port)!), ...(tunnelOnlyDnat?.values() ?? [])];
  return targets.map((target) => target.slice(0, target.indexOf(' ')));
}

/** `<address> . <protocol> . <port>` of the containers behind ports that are not local-only. */
function publicTasks({ localDnat, containerPorts = [] }: IngressConfig): string[] {
  return containerPorts.map((key) => {
    const [protocol, [address, port]] = [key.split(' ')[0], localDnat.get(key)!.split(' . ')];
    return `${address} . ${protocol} . ${port}`;
  });
}

/** Ports that only loopback clients may use: those published there, and those that the engine has bound there for tasks. */
function loopbackPorts({ routes, tunnelOnlyDnat }: IngressConfig): string[] {
  const published = routes.filter(({ HostIPs }) => HostIPs.some((address) => address.startsWith('127.')));
  const ports = published.map(({ Protocol, PublishedPort }) => `${Protocol} . ${PublishedPort}`);
  return [...ports, ...(tunnelOnlyDnat?.keys() ?? [])];
}

/** Pair addresses, to which peers on the link send packets outside the tunnel, with the number of each peer. */
function pairAddressNumbers(direct: DirectPeers | undefined): [string, number][] {
  if (direct === undefined) return [];
  const { self, peers } = direct.link;
  return [...peers.values()].flatMap((peer) =>
    [...peerPairAddresses(self, peer), ...peerPairAddresses(self, peer, 'probe')].map((address): [string, number] => [
      address,
      peer.Number,
    ]),
  );
}

/** Replies that go back through the node that the client connected to: its number is in the connection's mark (reply-routing.ts). */
export const repliesThroughPeers = `ct direction reply ${ourConnections(0, virtualIPFlag)} ct mark & ${formatMark(nodeNumberMask)} != 0`;
const replyThroughPeer = `${repliesThroughPeers} meta mark set ct mark`;

const notRedirected = 'ct status & dnat == 0';

/** A neighbour can route straight to a container's address. Engines before 28 may accept that, and so does any engine whose rules were flushed. */
export const directAccessRule = `${notRedirected} ct state new iifname != @engine oifname @engine ip daddr @task_addresses drop`;

/** Replies to a task on a bridge without NAT, which kernel/forward-policies.ts would take for direct access. */
export const repliesToTasks = 'ct direction reply ct status & snat == 0 ip daddr @task_addresses';

/** Tasks of public ports see the node's address when its user space connects to them: owners list that one among trusted proxies. */
export function userSpaceSourceRules(self: NetworkPeer | undefined, ingress: IngressConfig): string[] {
  if (self === undefined || self.Address.startsWith('127.')) return [];
  // Without routes, peers do not send replies back through the tunnel.
  if (ingress.routes.length === 0 && !ingress.otherRoutes?.length) return [];
  // Tasks on the host's network have any port. With encryption they see the tunnel's address: without our rules they would reply in clear text.
  const [first, last] = [peerProbePort.tunnel + 1, taskPortRanges.public.last];
  const onHosts = sendsEncrypted(self) ? hostNetworkPorts(ingress) : [];
  const except = onHosts.length > 0 ? ` th dport != ${oneOrSet(onHosts)}` : '';
  return [
    `oifname "${tunnelDevice}" ip daddr @nodes meta l4proto { tcp, udp } th dport ${first}-${last}${except}`,
    `oifname != "${portsNetwork.device}" ip daddr . meta l4proto . th dport @public_tasks`,
  ].map((toTask) => `${notRedirected} ${toTask} fib saddr type local snat to ${self.Address}`);
}

/** Such a task is reached at the port at which it listens. */
function hostNetworkPorts({ routes, otherRoutes = [] }: IngressConfig): string[] {
  const onHosts = [...routes, ...otherRoutes].flatMap((route) =>
    route.Endpoints.filter(({ Port, TargetPort = route.TargetPort }) => Port === TargetPort && Port < 65_536),
  );
  return [...new Set(onHosts.map(({ Port }) => `${Port}`))].sort();
}

/** Ports that are published at certain addresses; only packets for addresses of this node count. */
const publishedAt = 'fib daddr type local ip daddr . meta l4proto . th dport vmap @ports_at';

/** The chains that a packet for a published port passes, in this order; the start of this file says what each does. */
export function ingressChains(
  self: NetworkPeer | undefined,
  { publishAddress, isReceiveOnly }: IngressConfig,
  directRouting: DirectRoutingRules,
): Record<string, RuleChain> {
  const toTunnel = `ip daddr ${self === undefined ? '0.0.0.0' : oneOrSet(tunnelAddresses(self))}`;
  const tunnelled = `iifname "${tunnelDevice}" ${toTunnel}`;
  const tunnelPort = self === undefined ? 'udp dport 0' : `udp dport { ${self.DataPathPort}, ${encryptedPort(self)} }`;
  const published = publishAddress === '' ? 'fib daddr type local' : `ip daddr ${publishAddress}`;
  // The engine has the port at that address, so the daemon's listener has it at the tunnel's.
  const unshadow = `ip daddr . meta l4proto . th dport @shadowed dnat to ${self === undefined ? '0.0.0.0' : tunnelAddress(self)}`;
  const dnat = isReceiveOnly ? 'meta l4proto { tcp, udp } dnat ip addr . port' : 'dnat ip';
  const toContainer = `${dnat} to meta l4proto . th dport map`;
  // With this node's own number, for which there is no reply table: another node has chosen the task, and has counted the connection.
  const unbound = `fib daddr type local meta l4proto . th dport @unbound_ports ct mark set ${formatMark(acceptMark + (self?.Number ?? 0))} ${toContainer} @inside`;
  // Before any NAT, so that it holds for the engine's rules and for its docker-proxy alike.
  const outsiders = requiresEncryption(self) ? 'iifname != "lo"' : 'iifname != "lo" ip saddr != @nodes';
  const closeBound = `ct state new ip daddr . meta l4proto . th dport @engine_ports ${outsiders} drop`;
  return {
    /** One client may reach one task through two nodes from the same port: a zone of connection tracking for each node keeps them apart. */
    apart: {
      hook: 'type filter hook prerouting priority -300; policy accept',
      rules: [
        `${tunnelled} ${isReceiveOnly ? 'ether saddr vmap' : 'ct original zone set ether saddr map'} @zones`,
        // The kernel does this itself unless `route_localnet` is set.
        'iifname != "lo" ip daddr 127.0.0.0/8 meta l4proto . th dport @loopback_ports drop',
        ...directRouting.apart,
        // The tunnel's own packets would add an entry to connection tracking for each connection inside.
        `${tunnelPort} ip saddr @nodes notrack`,
      ],
    },
    /** Counts refusals by tasks (RFC 9293, 3.10.7.1), except those that the client does not see (transitions/startup-grace.ts). */
    refusals: {
      hook: 'type filter hook prerouting priority -140; policy accept',
      rules: isReceiveOnly
        ? []
        : [
            `tcp flags & (rst | ack) == rst | ack tcp sequence 0 ct direction reply ${ourConnections(0, virtualIPFlag)} counter name ct original proto-dst map @refused`,
          ],
    },
    untracked: {
      hook: 'type filter hook output priority -300; policy accept',
      rules: [`${tunnelPort} ip daddr @nodes notrack`],
    },
    arriving: {
      hook: 'type filter hook prerouting priority -150; policy accept',
      rules: [closeBound, `iifname "${tunnelDevice}" jump tunnelled`, ...directRouting.arriving, replyThroughPeer],
    },
    tunnelled: {
      hook: '',
      rules: [
        `${toTunnel} ct direction original ct state new ct mark set ether saddr map @marks`,
        ...directRouting.tunnelled,
      ],
    },
    /** Replies of this node itself: of a task on the host's network, or ICMP for a task that is gone. */
    answering: {
      hook: 'type route hook output priority -150; policy accept',
      rules: [...directRouting.answering, replyThroughPeer],
    },
    prerouting: {
      hook: preroutingHook,
      rules: [
        virtualIPRule(4),
        ...directRouting.prerouting,
        `${tunnelled} ${toContainer} @inside`,
        `${tunnelled} ${toContainer} @inside_tunnel`,
        `iifname ${anyTunnel} accept`,
        `iifname != @engine ${published} meta l4proto . th dport vmap @ports`,
        `iifname != @engine ${publishedAt}`,
        unshadow,
        ...(requiresEncryption(self) ? [] : [`ip saddr @nodes ${unbound}`]),
      ],
    },
    /** Clients on this node. Those of 127.0.0.1 go through user space: other nodes could not reply to their address. */
    output: {
      hook: 'type nat hook output priority -110; policy accept',
      rules: [
        `ip daddr != 127.0.0.0/8 ${published} meta l4proto . th dport vmap @ports`,
        publishedAt,
        unshadow,
        `ip daddr != 127.0.0.0/8 ${unbound}`,
      ],
    },
  };
}
