import { type AddressBlock, contains, parseCIDR, parseIP } from '../../model/network/ip.js';
import { isReplyTable, type ListedRule, parseReplyRules } from '../ingress/reply-routing.js';
import type { KernelTools } from '../tools/kernel-tools.js';
import {
  directRouteProtocol,
  encryptedTunnel,
  formatDirectRoute,
  isOverlayBridge,
  plainTunnel,
  wireGuardDevice,
} from './identifiers.js';

/** The fields of `ip -j -d addr show` that are used. */
interface Device {
  ifname: string;
  mtu: number;
  flags: string[];
  address: string;
  master?: string;
  linkinfo?: {
    info_kind?: string;
    info_data?: {
      local?: string;
      port?: number;
      mode?: string;
      udp_csum?: boolean;
      nf_call_iptables?: number;
      nf_call_ip6tables?: number;
    };
    info_slave_kind?: string;
    info_slave_data?: { hairpin?: boolean };
  };
  addr_info: { family: string; local: string; prefixlen: number; scope?: string }[];
}
interface ListedRoute {
  dst: string;
  gateway?: string;
  dev?: string;
  table?: string;
  protocol?: string;
}

/** State of a tunnel device and of the bridges of overlay networks, as `ip -j` and `bridge -j` report it. */
export interface ObservedTunnel {
  /** Undefined: there is no tunnel device. */
  tunnel:
    | {
        mac: string;
        local: string;
        port: number;
        mtu: number;
        omitsChecksum?: boolean;
        isUp: boolean;
        addresses: string[];
      }
    | undefined;
  /** Hardware address by address; entries that the kernel learned itself are left out. */
  neighbours: ReadonlyMap<string, string>;
  /** Underlay address by hardware address. */
  forwarding: ReadonlyMap<string, string>;
  /** Gateway by destination, '' for a route without one. */
  routes: ReadonlyMap<string, string>;
  /** `<address> dev <bridge>` for which bridges answer IPv6 neighbour solicitations. */
  neighbourProxies: ReadonlySet<string>;
  /** Gateway by routing table, for the tables of replies. */
  replyRoutes: ReadonlyMap<number, string>;
  /** The rules that send marked packets to those tables, as reply-routing.ts formats them. */
  replyRules: ReadonlySet<string>;
  /** Routes outside the tunnel, as `formatDirectRoute` writes them. */
  directRoutes: ReadonlySet<string>;
  /** Ports of our bridges that do not send a frame back where it came from. */
  portsWithoutHairpin: readonly string[];
}

/** The state if there is no tunnel device. */
export const noTunnel: ObservedTunnel = {
  tunnel: undefined,
  neighbours: new Map(),
  forwarding: new Map(),
  routes: new Map(),
  neighbourProxies: new Set(),
  replyRoutes: new Map(),
  replyRules: new Set(),
  directRoutes: new Set(),
  portsWithoutHairpin: [],
};

/** The kernel's state: tunnels, bridges, and the host's own devices. */
export interface ObservedState extends ObservedTunnel {
  /** The same for the tunnel of encrypted networks. */
  encrypted: ObservedTunnel;
  wireGuard?: { mtu: number; isUp: boolean; addresses: string[] } | undefined;
  /** Bridges of overlay networks, found by name. */
  bridges: readonly string[];
  /** Disabled settings (`<bridge> type bridge <setting>`) without which packets would bypass our rules. */
  bypassing: readonly string[];
  /** All devices of the machine but ours. */
  foreign: readonly ForeignDevice[];
  /** IPv4 subnets of the foreign devices. */
  subnets: readonly AddressBlock[];
  lacksDefaultRoute?: boolean;
  /** MTU of the device that has the address; undefined when none has. */
  mtuOf(address: string): number | undefined;
  /**
   * The host's device that has the address; undefined when there is none, or it is down. It does not reach addresses of this machine: a node with
   * such an address is this one before it left the cluster.
   */
  linkOf(
    address: string,
  ): { device: string; reaches(other: string): boolean; macOf?(other: string): string | undefined } | undefined;
  /** The bridge of another program in whose subnet the address is; undefined when there is none. */
  foreignBridgeOf(address: string): string | undefined;
}

/** A device that is not ours. */
export interface ForeignDevice {
  name: string;
  /** Whether it is a port of a bridge. */
  isPort: boolean;
  isBridge: boolean;
  /** Whether it has a global IPv6 address. */
  hasIPv6: boolean;
}

/** Reads policy rules, direct routes, neighbours and default routes in one process, since this runs every few seconds. */
const policyRoutingQuery = `rule show\nroute show table all proto ${directRouteProtocol}\nneigh show\nroute show default\n`;

/** These bonds send from several MAC addresses, so a peer could accept the probes of direct routing and drop its traffic. */
const variesSourceMAC = ({ linkinfo }: Device) => /^balance-[at]lb$/.test(linkinfo?.info_data?.mode ?? '');

const portsOf = (devices: readonly Device[], bridges: readonly string[], hasHairpin: boolean) =>
  devices.filter(
    ({ master = '', linkinfo }) => bridges.includes(master) && linkinfo?.info_slave_data?.hairpin === hasHairpin,
  );

/** Throws what the tools throw. */
export async function listDevices(tools: KernelTools): Promise<Device[]> {
  return parse<Device>(await tools.run('ip', ['-j', '-d', 'addr', 'show']));
}

/**
 * The known state with the ports that containers have added since. Undefined if more may have changed: a bridge that had no port had no
 * carrier, and loses its neighbour entries.
 */
export function withNewPorts(known: ObservedState, devices: readonly Device[]): ObservedState | undefined {
  if (known.neighbourProxies.size > 0) return undefined; // a port is not known to be new if the engine has set its hairpin mode
  const bridges = devices.filter(isOurBridge).map(({ ifname }) => ifname);
  const inUse = new Set(portsOf(devices, known.bridges, true).map(({ master }) => master));
  const added = portsOf(devices, bridges, false);
  if (!added.every(({ master }) => inUse.has(master))) return undefined;
  return { ...known, portsWithoutHairpin: added.map(({ ifname }) => ifname) };
}

/** Reads the kernel's state. Throws what the tools throw. */
export async function observeKernel(tools: KernelTools, listed?: readonly Device[]): Promise<ObservedState> {
  const devices = listed ?? (await listDevices(tools));
  const [tunnel, encrypted, wireGuard] = [plainTunnel.device, encryptedTunnel.device, wireGuardDevice].map((device) =>
    devices.find(({ ifname }) => ifname === device),
  );
  const ourBridges = devices.filter(isOurBridge);
  const bridges = ourBridges.map(({ ifname }) => ifname);
  const others = devices.filter((one) => ![tunnel, encrypted, wireGuard].includes(one) && !ourBridges.includes(one));
  const foreignBridges = others.filter(isBridge);
  const [plain, [rules = '', direct = '', neighbours = '', defaults = ''], encryptedWays, proxies] = await Promise.all([
    observeTunnel(tunnel, tools),
    // A line of JSON for each.
    tools.run('ip', ['-j', '-4', '-batch', '-'], policyRoutingQuery).then((text) => text.split('\n')),
    observeTunnel(encrypted, tools),
    ourBridges.some(hasGlobalIPv6) ? tools.run('ip', ['-j', '-6', 'neigh', 'show', 'proxy']) : '',
  ]);
  const own = new Set(others.flatMap(({ addr_info }) => addr_info.map(({ local }) => local)));
  const macs = new Map(
    parse<{ dst: string; dev: string; lladdr?: string }>(neighbours)
      .filter(({ lladdr = '' }) => /^(?:\w\w:){5}\w\w$/.test(lladdr))
      .map(({ dst, dev, lladdr }) => [`${dst} ${dev}`, lladdr]),
  );
  return {
    ...plain,
    encrypted: { ...noTunnel, ...encryptedWays },
    ...(wireGuard && { wireGuard: tunnelOf(wireGuard) }),
    bridges,
    bypassing: ourBridges.flatMap(bypassing),
    foreign: others.map((device) => ({
      name: device.ifname,
      isPort: device.master !== undefined,
      isBridge: isBridge(device),
      hasIPv6: hasGlobalIPv6(device),
    })),
    subnets: others.flatMap(subnetsOf),
    lacksDefaultRoute: parse(defaults).length === 0,
    neighbourProxies: new Set(
      parse<{ dst: string; dev: string }>(proxies)
        .filter(({ dev }) => isOverlayBridge(dev))
        .map(({ dst, dev }) => `${dst} dev ${dev}`),
    ),
    replyRules: parseReplyRules(parse<ListedRule>(rules)),
    directRoutes: new Set(parse<ListedRoute>(direct).map(formatDirectRoute)),
    portsWithoutHairpin: portsOf(devices, bridges, false).map(({ ifname }) => ifname),
    mtuOf: (address) => devices.find(({ addr_info }) => addr_info.some(({ local }) => local === address))?.mtu,
    linkOf: (address) => {
      const device = others.find(({ addr_info }) => addr_info.some(({ local }) => local === address));
      if (device === undefined || !device.flags.includes('UP')) return undefined;
      const subnets = others.some(variesSourceMAC) ? [] : subnetsOf(device);
      return {
        device: device.ifname,
        reaches: (other) => !own.has(other) && isIn(subnets, other),
        macOf: (other) => macs.get(`${other} ${device.ifname}`),
      };
    },
    foreignBridgeOf: (address) => foreignBridges.find((device) => isIn(subnetsOf(device), address))?.ifname,
  };
}

/** The state of a tunnel; `device` is undefined when there is none. */
async function observeTunnel(
  device: Device | undefined,
  tools: KernelTools,
): Promise<Pick<ObservedTunnel, 'tunnel' | 'routes' | 'replyRoutes' | 'neighbours' | 'forwarding'>> {
  if (device === undefined) return noTunnel;
  const { ifname } = device;
  const ofIPv6 = (...words: string[]) => (hasGlobalIPv6(device) ? tools.run('ip', ['-j', '-6', ...words]) : '');
  const [routes, neighbours, forwarding, routes6, neighbours6] = await Promise.all([
    tools.run('ip', ['-j', '-4', 'route', 'show', 'table', 'all', 'dev', ifname]),
    tools.run('ip', ['-j', '-4', 'neigh', 'show', 'dev', ifname, 'nud', 'permanent']),
    tools.run('bridge', ['-j', 'fdb', 'show', 'dev', ifname]),
    ofIPv6('route', 'show', 'dev', ifname),
    ofIPv6('neigh', 'show', 'dev', ifname, 'nud', 'permanent'),
  ]);
  const allRoutes = parse<ListedRoute>(routes);
  return {
    tunnel: tunnelOf(device),
    // The kernel itself adds the route to the device's own address, which does not count.
    routes: new Map(
      [...allRoutes, ...parse<ListedRoute>(routes6).filter(({ protocol }) => protocol !== 'kernel')]
        .filter(({ table }) => table === undefined)
        .map(({ dst, gateway }) => [dst, gateway ?? '']),
    ),
    replyRoutes: new Map(
      allRoutes.filter(({ table }) => isReplyTable(table)).map(({ gateway, table }) => [Number(table), gateway ?? '']),
    ),
    neighbours: new Map(
      [neighbours, neighbours6].flatMap((text) =>
        parse<{ dst: string; lladdr?: string }>(text).map(({ dst, lladdr = '' }): [string, string] => [dst, lladdr]),
      ),
    ),
    forwarding: new Map(
      parse<{ mac: string; dst?: string; viaIf?: string }>(forwarding).flatMap(({ mac, dst, viaIf }) =>
        dst === undefined ? [] : [[mac, viaIf ? `${dst} via ${viaIf}` : dst]],
      ),
    ),
  };
}

function parse<T>(text: string): T[] {
  return text.trim() === '' ? [] : (JSON.parse(text) as T[]);
}

function isBridge({ linkinfo }: Device): boolean {
  return linkinfo?.info_kind === 'bridge';
}

function isOurBridge(device: Device): boolean {
  return isBridge(device) && isOverlayBridge(device.ifname);
}

function hasGlobalIPv6({ addr_info }: Device): boolean {
  return addr_info.some(isGlobalIPv6);
}

function isGlobalIPv6({ family, scope }: Device['addr_info'][number]): boolean {
  return family === 'inet6' && scope === 'global';
}

function bypassing(bridge: Device): string[] {
  const { nf_call_iptables, nf_call_ip6tables } = bridge.linkinfo?.info_data ?? {};
  return [
    ...(nf_call_iptables === 1 ? [] : ['nf_call_iptables']),
    ...(nf_call_ip6tables === 1 || !hasGlobalIPv6(bridge) ? [] : ['nf_call_ip6tables']),
  ].map((setting) => `${bridge.ifname} type bridge ${setting}`);
}

function subnetsOf({ addr_info }: Device): AddressBlock[] {
  return addr_info.flatMap(({ family, local, prefixlen }) =>
    family === 'inet' ? (parseCIDR(`${local}/${prefixlen}`)?.block ?? []) : [],
  );
}

function isIn(subnets: readonly AddressBlock[], address: string): boolean {
  const number = parseIP(address);
  return number !== undefined && subnets.some((block) => contains(block, number));
}

function tunnelOf({ address, mtu, flags, linkinfo, addr_info }: Device): ObservedTunnel['tunnel'] {
  return {
    mac: address,
    local: linkinfo?.info_data?.local ?? '',
    port: linkinfo?.info_data?.port ?? 0,
    mtu,
    ...(linkinfo?.info_data?.udp_csum === false && { omitsChecksum: true }),
    isUp: flags.includes('UP'),
    addresses: addr_info
      .filter((one) => one.family === 'inet' || isGlobalIPv6(one))
      .map(({ local, prefixlen }) => `${local}/${prefixlen}`),
  };
}
