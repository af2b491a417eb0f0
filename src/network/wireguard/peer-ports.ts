import { requiresEncryption } from '../../model/network/node-encryption.js';
import { isEverywhere } from '../../model/service/port-syntax.js';
import type { NetworkPeer, Route } from '../../model/types.js';
import { fromClient } from '../firewall/docker-user-rules.js';
import type { LocalProxy } from '../http-proxy/source-rules.js';
import { canBalance } from '../ingress/dnat-targets.js';
import type { IngressConfig } from '../ingress/ingress-rules.js';
import { acceptMark, snatFlag, tunnelAddress, tunnelAddresses, tunnelDevice } from '../kernel/identifiers.js';
import { anyTunnel, filterChain, oneOrSet } from '../kernel/nft-expressions.js';
import type { NetworkTopology } from '../routes/network-table.js';
import { formatMark, type RuleChain, type Ruleset, setOf } from '../tools/nft-ruleset.js';

// Containers and the HTTP proxy reach a published port, or the proxy's port 80, at another node's address through the tunnel. That node still chooses
// the task: balancing here would give a service the clients of a program that has the same port there.

interface PeerPortInputs {
  topology: NetworkTopology;
  nodeID: string;
  ingress: IngressConfig;
  httpProxy: LocalProxy | undefined;
}

const port = 'meta l4proto . th dport';
const portType = 'inet_proto . inet_service';
const portOf = ({ Protocol, PublishedPort }: Route) => `${Protocol} . ${PublishedPort}`;

/** After the chains of published ports, and before the engine's. */
const natChain = (hook: string, ...rules: string[]): RuleChain => ({
  hook: `type nat hook ${hook} priority -103; policy accept`,
  rules,
});

/** Nodes receive such connections in every phase of node encryption, so all are ready when the first one sends. */
export function withPeerPortRules(rules: Ruleset, inputs: PeerPortInputs): Ruleset {
  const self = inputs.topology.peers.get(inputs.nodeID);
  if (!self?.NodeEncryption) return rules;
  const { routes, otherRoutes = [] } = inputs.ingress;
  const published = [...routes, ...otherRoutes].filter(canBalance).filter(isEverywhere);
  const receiving = withReceiving(rules, self, published, inputs);
  return requiresEncryption(self) ? withSending(receiving, self, published, inputs) : receiving;
}

/** What the kernel does not balance reaches the daemon's listener, which may be bound to the node's address. */
function withReceiving(
  rules: Ruleset,
  self: NetworkPeer,
  published: Route[],
  { topology, ingress }: PeerPortInputs,
): Ruleset {
  const address = topology.localAddress ?? self.Address;
  // firewalld accepts whatever was redirected, so ports that the kernel leaves to other programs are not.
  const own = ingress.isReceiveOnly ? published : ingress.routes.filter(canBalance);
  const bound = own.filter((one) => (isEverywhere(one) ? [ingress.publishAddress] : one.HostIPs).includes(address));
  const elements = new Map(
    [...topology.peers.values()].flatMap((peer) => tunnelAddresses(peer).map((one) => [one, peer.Address] as const)),
  );
  const fromPeer = `iifname "${tunnelDevice}" ip saddr ${oneOrSet(self.TunnelSubnets)} ip daddr ${oneOrSet(tunnelAddresses(self))}`;
  const chain = natChain(
    'prerouting',
    `${fromPeer} ${port} vmap @ports`,
    `${fromPeer} ${port} @bound_ports dnat to ${address}`,
  );
  return {
    ...rules,
    sets: new Map(rules.sets)
      .set('bound_ports', setOf(portType, bound.map(portOf)))
      .set('peer_ports', setOf(portType, published.map(portOf)))
      .set('peer_sources', { kind: 'map', type: 'type ipv4_addr : ipv4_addr', elements }),
    chains: new Map([
      ...rules.chains,
      ['peer_ports_arriving', chain],
      ...Object.entries(firewallChains(self, address)),
    ]),
  };
}

/** The owner's allow lists name the nodes' own addresses. Packets have those while they pass iptables (priority 0) and firewalld (10). */
function firewallChains(self: NetworkPeer, address: string): Record<string, RuleChain> {
  const fromPeer = `iifname "${tunnelDevice}" ct original ip saddr ${oneOrSet(self.TunnelSubnets)}`;
  const balanced = `${fromPeer} ${fromClient} meta l4proto { tcp, udp }`;
  const delivered = `${fromPeer} ct direction original ${port} @peer_ports`;
  const [rewrite, restore] = ['ip saddr set ip saddr map @peer_sources', 'ip saddr set ct original ip saddr'];
  return {
    peer_ports_before_forward: filterChain('forward', -5, `${balanced} ${rewrite}`),
    peer_ports_after_forward: filterChain('forward', 20, `${balanced} ${restore}`),
    peer_ports_before_input: filterChain('input', -5, `${delivered} ${rewrite} ip daddr set ${address}`),
    peer_ports_after_input: filterChain('input', 20, `${delivered} ${restore} ip daddr set ct reply ip saddr`),
  };
}

function withSending(
  rules: Ruleset,
  self: NetworkPeer,
  published: Route[],
  { topology, ingress, httpProxy }: PeerPortInputs,
): Ruleset {
  // A machine that has joined again shares its address with its former entry, which has the lower number.
  const peers = [...(ingress.reachablePeers ?? topology.peers).values()]
    .filter(({ Address }) => Address !== self.Address && !self.OtherAddresses.includes(Address))
    .filter(({ PublishesElsewhere }) => !PublishesElsewhere)
    .sort((one, other) => one.Number - other.Number);
  const elements = new Map(peers.map((peer) => [peer.Address, tunnelAddress(peer)]));
  const busy = peers.flatMap(({ Address, UnpublishedServices }) =>
    (UnpublishedServices?.IDs ?? [])
      .flatMap((id) => published.filter(({ ServiceID }) => ServiceID === id))
      .map((route) => `${Address} . ${portOf(route)}`),
  );
  const proxies = peers.filter(({ ServesPlainHttp }) => ServesPlainHttp).map(({ Address }) => Address);
  const sets = new Map(rules.sets)
    .set('peer_proxies', setOf('ipv4_addr', proxies))
    .set('peer_addresses', setOf('ipv4_addr', [...elements.keys()]))
    .set('peer_tunnels', { kind: 'map', type: 'type ipv4_addr : ipv4_addr', elements })
    .set('peer_busy_ports', setOf(`ipv4_addr . ${portType}`, busy));
  // This node's own number says that another node chooses the task.
  const mark = formatMark(acceptMark + snatFlag + self.Number);
  const redirects = (client: string) =>
    [
      `ip daddr @peer_addresses ${port} @peer_ports ip daddr . ${port} != @peer_busy_ports`,
      // `withForwardedClientRules` receives these.
      'ip daddr @peer_proxies tcp dport 80',
    ].map((target) => `${client} ${target} ct mark set ${mark} dnat to ip daddr map @peer_tunnels`);
  const fromContainers = natChain(
    'prerouting',
    `iifname ${anyTunnel} accept`,
    'iifname @internal iifname . ip saddr != @ways_out accept',
    ...redirects('iifname @containers'),
  );
  const chains = new Map(rules.chains).set('peer_ports_prerouting', fromContainers);
  if (httpProxy) chains.set('peer_ports_output', natChain('output', ...redirects(`meta skuid ${httpProxy.userID}`)));
  return { ...rules, sets, chains };
}
