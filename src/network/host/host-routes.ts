import { type AddressBlock, contains, parseBlocks, parseCIDR, prefixLength } from '../../model/network/ip.js';
import {
  directRouteProtocol,
  encryptedTunnel,
  isOverlayBridge,
  plainTunnel,
  wireGuardDevice,
} from '../kernel/identifiers.js';

/** Lists the routes of both families in all tables, including those for policy routing (`ip rule`), one per line. Needs no privileges. */
export const listRoutesArgs = ['-o', 'route', 'show', 'table', 'all'];

/** A subnet that the host reaches, or an address that it has, by other means than the cluster's networks. */
export interface HostRoute {
  subnet: AddressBlock;
  /** '' if the route has none, as with `blackhole`. */
  device: string;
  /**
   * `address`: one of the host's own. `connected`: the subnet that such an address is in. `gateway`: that of a default route. `nameserver` and `node`:
   * single addresses that the host needs, whatever its routes are.
   */
  kind: 'address' | 'connected' | 'gateway' | 'nameserver' | 'node' | 'route';
}

/** The route of a single address; undefined if the text is not an address, or every host has it. */
export function singleAddressRoute(address: string, kind: HostRoute['kind']): HostRoute | undefined {
  const subnet = parseSubnet(address);
  return subnet === undefined || isOnEveryHost(subnet) ? undefined : { subnet, device: '', kind };
}

/** Types of routes that say nothing about which addresses are in use. */
const unusedTypes = new Set(['broadcast', 'multicast', 'anycast', 'throw', 'nat']);
const otherTypes = new Set(['local', 'unicast', 'unreachable', 'blackhole', 'prohibit']);

/** Loopback, IPv6 addresses of one link, and multicast: every host has them. */
const universalSubnets = parseBlocks(['127.0.0.0/8', '224.0.0.0/4', '::1/128', 'fe80::/10', 'ff00::/8']);

/** Shorter prefixes are parts of a default route: VPNs split it in two or more (`0.0.0.0/1`, `2000::/3`). */
const prefix_min = 8;

/** Parses a line of `ip route`; a default route yields its gateway. Undefined for routes that every host has, and of Shoal's own. */
export function parseHostRoute(line: string): HostRoute | undefined {
  const words = line.trim().split(/[\s\\]+/);
  const type = otherTypes.has(words[0]!) || unusedTypes.has(words[0]!) ? words.shift()! : 'unicast';
  const fieldOf = (word: string) => (words.includes(word, 1) ? (words[words.indexOf(word, 1) + 1] ?? '') : '');
  const [device, protocol, gateway] = [fieldOf('dev'), fieldOf('proto'), fieldOf('via')];
  if (unusedTypes.has(type) || isShoalDevice(device) || protocol === String(directRouteProtocol)) return undefined;
  const destination = parseSubnet(words[0] ?? '');
  const isDefault = words[0] === 'default' || (destination !== undefined && isPartOfDefault(destination));
  const subnet = isDefault ? parseSubnet(gateway) : destination;
  if (subnet === undefined || isOnEveryHost(subnet)) return undefined;
  if (isDefault) return { subnet, device, kind: 'gateway' };
  // Routes that VPNs add have no source; those of IPv6 subnets have none either.
  const isConnected = gateway === '' && (fieldOf('src') !== '' || protocol === 'kernel' || protocol === 'ra');
  return { subnet, device, kind: type === 'local' ? 'address' : isConnected ? 'connected' : 'route' };
}

function isOnEveryHost({ first }: AddressBlock): boolean {
  return universalSubnets.some((block) => contains(block, first));
}

function isPartOfDefault(subnet: AddressBlock): boolean {
  return prefixLength(subnet) < prefix_min;
}

/** Parses a route's destination: single addresses have no prefix length. */
function parseSubnet(text: string): AddressBlock | undefined {
  return parseCIDR(text.includes('/') ? text : `${text}/${text.includes(':') ? 128 : 32}`)?.block;
}

/** Whether a device is one that Shoal made. */
export function isShoalDevice(name: string): boolean {
  return [plainTunnel.device, encryptedTunnel.device, wireGuardDevice].includes(name) || isOverlayBridge(name);
}
