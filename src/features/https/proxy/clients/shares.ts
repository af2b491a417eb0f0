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

/**
 * Above this, a client's requests are cut at once. A fast client also exceeds the small allowance of a crowded proxy
 * for a moment, with a page of images, so that allowance is enforced in this way only for the last eighth.
 */
export function heldCeilingOf(total: ProxyShare, limits: ProxyLimits): number {
  const isNearlyFull = total.held_bytes > 0.875 * limits.overall.held_bytes;
  return isNearlyFull ? allowanceOf('held_bytes', total, limits) : limits.perClient.held_bytes;
}

/** An IPv6 client has a whole /64 to choose addresses from. */
export function clientKeyOf(address: string): string {
  return address.includes(':') ? `${(parseIP(address) ?? 0n) >> 64n}` : address;
}
