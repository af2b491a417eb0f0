import { parseIP } from '../../../../model/network/ip.js';
import type { ProxyLimits } from '../limits.js';

/** What one client, or all, take of the proxy now. */
export class ProxyShare {
  connections = 0;
  requests = 0;
  held_bytes = 0;
}

/** What one client may take now. */
export function allowanceOf(kind: keyof ProxyShare, total: ProxyShare, limits: ProxyLimits): number {
  const usual = limits.perClient[kind];
  return total[kind] > 0.75 * limits.overall[kind] ? Math.min(usual, limits.perClientWhenCrowded[kind]) : usual;
}

/** An IPv6 client has a whole /64 to choose addresses from. */
export function clientKeyOf(address: string): string {
  return address.includes(':') ? `${(parseIP(address) ?? 0n) >> 64n}` : address;
}
