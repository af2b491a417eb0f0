import { parseIP } from '../../../../model/network/ip.js';

/** What one client, or all, take of the proxy now. */
export class ProxyShare {
  connections = 0;
  requests = 0;
  held_bytes = 0;
}

/** An IPv6 client has a whole /64 to choose addresses from. */
export function clientKeyOf(address: string): string {
  return address.includes(':') ? `${(parseIP(address) ?? 0n) >> 64n}` : address;
}
