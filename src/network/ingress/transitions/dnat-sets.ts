import { type AddressFamily, looksLikeIPv6 } from '../../../model/network/ip.js';

/** TCP destinations of one family as elements of two sets: addresses with a port, and addresses with all their ports. */
export function dnatSets(
  destinations: ReadonlySet<string>,
  family: AddressFamily,
): { ports: Map<string, string>; addresses: Map<string, string> } {
  const ports = new Map<string, string>();
  const addresses = new Map<string, string>();
  for (const destination of destinations) {
    if (looksLikeIPv6(destination) !== (family === 6)) continue;
    const [, address, port] = /^tcp (\S+) (\d+)$/.exec(destination) ?? [];
    if (address === undefined) addresses.set(destination, '');
    else ports.set(`${address} . ${port}`, '');
  }
  return { ports, addresses };
}
