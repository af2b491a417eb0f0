import { memoized } from '../../model/collections.js';
import { looksLikeIPv6 } from '../../model/network/ip.js';
import { directRouteProtocol, fallbackMetric, isSameTunnelSubnet, wireGuardPrefix } from '../kernel/identifiers.js';
import { noTunnel, type ObservedTunnel } from '../kernel/observed-state.js';
import { changedEntries } from '../tools/changed-entries.js';
import type { DesiredTunnel, TunnelAddresses } from './desired-tunnels.js';

/** Lines for `ip -batch -` and `bridge -batch -`, in the order in which they must run. */
export interface IPCommands {
  ip: string[];
  bridge: string[];
  ipAfterBridge?: string[];
}

/** Turns `actual` into `desired`; empty when they are equal. Pure. */
export function diffCommands(desired: DesiredTunnel, actual: ObservedTunnel): IPCommands {
  const { tunnel } = desired;
  const { device, vni } = desired.via;
  if (tunnel === undefined) {
    const deletion = actual.tunnel === undefined ? [] : [`link del ${device}`];
    const replyCommands = [...replyRuleCommands(desired, actual), ...directRouteCommands(desired, actual)];
    const ip = [...deletion, ...replyCommands, ...proxyCommands(desired, actual)];
    return { ip, bridge: hairpinCommands(actual) };
  }
  const ip: string[] = [];
  let now = actual;
  const found = actual.tunnel;
  const isSame =
    found !== undefined &&
    found.mac === tunnel.mac &&
    (found.local === tunnel.local ||
      found.local === '' ||
      found.local.startsWith(wireGuardPrefix) !== tunnel.local.startsWith(wireGuardPrefix)) &&
    found.port === tunnel.port &&
    (!tunnel.omitsChecksum || found.omitsChecksum === true);
  if (!isSame) {
    // Only a move into WireGuard, or out of it, happens in place. Deleting the device also deletes its routes and entries.
    if (found !== undefined) ip.push(`link del ${device}`);
    ip.push(
      `link add ${device} address ${tunnel.mac} mtu ${tunnel.mtu} type vxlan id ${vni} local ${tunnel.local} dstport ${tunnel.port} nolearning${tunnel.omitsChecksum ? ' noudpcsum' : ''}`,
    );
    const { portsWithoutHairpin, replyRules, neighbourProxies, directRoutes } = actual;
    now = {
      ...noTunnel,
      portsWithoutHairpin,
      replyRules,
      neighbourProxies,
      directRoutes,
    };
  } else if (found.mtu !== tunnel.mtu) ip.push(`link set ${device} mtu ${tunnel.mtu}`);
  // Peers drop packets whose source does not fit their path. So the kernel chooses it while the forwarding entries change.
  const isMoving = isSame && found.local !== tunnel.local;
  if (isMoving) ip.push(`link set ${device} type vxlan local 0.0.0.0`);
  const addresses = tunnelAddresses(tunnel).map(inCIDR);
  // The kernel deletes the routes whose source is a deleted address. So these go last, once all routes have been written again.
  const addressDeletions = (now.tunnel?.addresses ?? [])
    .filter((address) => !addresses.includes(address))
    .map((address) => `addr del ${address} dev ${device}`);
  for (const address of addresses) {
    // No other node can have the address: without duplicate address detection it is usable at once.
    const more = looksLikeIPv6(address) ? ' nodad' : '';
    if (!now.tunnel?.addresses.includes(address)) ip.push(`addr add ${address} dev ${device}${more}`);
  }
  // A device that was down has lost its routes.
  if (!now.tunnel?.isUp) {
    ip.push(`link set ${device} up`);
    now = { ...now, routes: new Map(), replyRoutes: new Map() };
  }
  // In a batch, not as arguments: there may be more than one call accepts.
  const tunnelCommands = [
    ...neighbourCommands(desired, now),
    ...routeCommands(desired, now, addressDeletions.length > 0),
    ...proxyCommands(desired, now),
  ];
  const replyCommands = [
    ...replyRouteCommands(desired, now),
    ...replyRuleCommands(desired, now),
    ...directRouteCommands(desired, now),
  ];
  return {
    ip: [...ip, ...tunnelCommands, ...replyCommands, ...addressDeletions],
    bridge: [...forwardingCommands(desired, now), ...hairpinCommands(now)],
    ...(isMoving && { ipAfterBridge: [`link set ${device} type vxlan local ${tunnel.local}`] }),
  };
}

/** The state after the commands of `diffCommands`. */
export function stateAfter(desired: DesiredTunnel, actual: ObservedTunnel): ObservedTunnel {
  const { tunnel, peers, replyRoutes, replyRules, directRoutes } = desired;
  return {
    ...actual,
    tunnel: tunnel && { ...tunnel, isUp: true, addresses: tunnelAddresses(tunnel).map(inCIDR) },
    neighbours: neighboursOf(desired),
    forwarding: forwardingOf(peers),
    routes: routesOf(desired),
    neighbourProxies: desired.neighbourProxies,
    replyRoutes,
    replyRules,
    directRoutes,
    portsWithoutHairpin: [],
  };
}

function inCIDR(address: string): string {
  return `${address}/${looksLikeIPv6(address) ? 128 : 32}`;
}

/** All of a node's addresses on the tunnel. */
function tunnelAddresses({ address, address6, otherAddresses = [] }: TunnelAddresses): string[] {
  return [address, ...otherAddresses, ...(address6 === '' ? [] : [address6])];
}

/** The source address for a route. By default the kernel would always use the device's oldest address. */
function sourceFor(destination: string, { tunnel }: DesiredTunnel): string {
  if (tunnel?.otherAddresses === undefined || looksLikeIPv6(destination)) return '';
  const own = [tunnel.address, ...tunnel.otherAddresses].find((one) => isSameTunnelSubnet(one, destination));
  return ` src ${own ?? tunnel.address}`;
}

/** Hardware address by address. */
function neighboursOf({ peers }: DesiredTunnel): Map<string, string> {
  return new Map(peers.flatMap((peer) => tunnelAddresses(peer).map((address) => [address, peer.mac])));
}

function neighbourCommands(desired: DesiredTunnel, { neighbours }: ObservedTunnel): string[] {
  const { device } = desired.via;
  const expected = neighboursOf(desired);
  return [
    ...[...neighbours.keys()]
      .filter((address) => !expected.has(address))
      .map((address) => `neigh del ${address} dev ${device}`),
    ...changedEntries(neighbours, expected).map(
      ([address, mac]) => `neigh replace ${address} lladdr ${mac} dev ${device} nud permanent`,
    ),
  ];
}

const forwardingOf = (peers: DesiredTunnel['peers']) =>
  new Map(peers.flatMap(({ mac, underlay }) => (underlay === '' ? [] : [[mac, underlay]])));

function forwardingCommands({ peers, via: { device } }: DesiredTunnel, { forwarding }: ObservedTunnel): string[] {
  const expected = forwardingOf(peers);
  return [
    ...[...forwarding.keys()].filter((mac) => !expected.has(mac)).map((mac) => `fdb del ${mac} dev ${device} self`),
    ...changedEntries(forwarding, expected).map(
      ([mac, underlay]) => `fdb replace ${mac} dev ${device} dst ${underlay} self permanent`,
    ),
  ];
}

/** Gateway by destination, '' for a route without one. */
const routesOf = memoized(allRoutes);

function allRoutes({
  peers,
  conflictingAddresses,
  remoteAddresses,
  virtualIPs,
  fallbackRoutes,
}: DesiredTunnel): Map<string, string> {
  const routes = new Map<string, string>();
  for (const address of peers.flatMap(tunnelAddresses))
    if (!conflictingAddresses?.has(address)) routes.set(address, '');
  for (const address of virtualIPs) routes.set(address, '');
  for (const [address, gateway] of [...fallbackRoutes, ...remoteAddresses]) routes.set(address, gateway);
  return routes;
}

function routeCommands(desired: DesiredTunnel, { routes }: ObservedTunnel, replacesAll: boolean): string[] {
  const { device } = desired.via;
  const expected = routesOf(desired);
  const lines: string[] = [];
  for (const address of routes.keys()) {
    if (!expected.has(address)) lines.push(`route del ${inCIDR(address)} dev ${device}`);
  }
  for (const [address, gateway] of replacesAll ? expected : changedEntries(routes, expected)) {
    const via = gateway === '' ? '' : ` via ${gateway}`;
    const metric = desired.fallbackRoutes.has(address) ? ` metric ${fallbackMetric}` : '';
    const source = sourceFor(gateway || address, desired);
    lines.push(`route replace ${inCIDR(address)}${via} dev ${device}${via === '' ? '' : ' onlink'}${metric}${source}`);
  }
  return lines;
}

function proxyCommands({ neighbourProxies: expected }: DesiredTunnel, { neighbourProxies }: ObservedTunnel): string[] {
  return [
    ...[...neighbourProxies.difference(expected)].map((proxy) => `neigh del proxy ${proxy}`),
    ...[...expected.difference(neighbourProxies)].map((proxy) => `neigh add proxy ${proxy}`),
  ];
}

function replyRouteCommands(
  { replyRoutes: expected, via: { device } }: DesiredTunnel,
  { replyRoutes }: ObservedTunnel,
): string[] {
  return [
    ...[...replyRoutes.keys()]
      .filter((table) => !expected.has(table))
      .map((table) => `route del default dev ${device} table ${table}`),
    ...changedEntries(replyRoutes, expected).map(
      ([table, gateway]) => `route replace default via ${gateway} dev ${device} onlink table ${table}`,
    ),
  ];
}

function replyRuleCommands({ replyRules: expected }: DesiredTunnel, { replyRules }: ObservedTunnel): string[] {
  return [
    ...[...replyRules.difference(expected)].map((rule) => `rule del ${rule}`),
    ...[...expected.difference(replyRules)].map((rule) => `rule add ${rule}`),
  ];
}

/** Stale routes are deleted first: with two routes to one address, `route del` might remove the new one. */
function directRouteCommands({ directRoutes: expected }: DesiredTunnel, { directRoutes }: ObservedTunnel): string[] {
  return [
    ...[...directRoutes.difference(expected)].map((route) => `route del ${route}`),
    ...[...expected.difference(directRoutes)].map(
      (route) => `route replace ${route} onlink proto ${directRouteProtocol}`,
    ),
  ];
}

/** A service may call itself: packets from a task to its virtual IP may have to return to the bridge port that they came from. */
function hairpinCommands({ portsWithoutHairpin }: ObservedTunnel): string[] {
  return portsWithoutHairpin.map((port) => `link set dev ${port} hairpin on`);
}
