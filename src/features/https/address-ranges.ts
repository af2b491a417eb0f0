import { BlockList, isIPv6 } from 'node:net';

/** Returns the test of whether an address is in one of the subnets. */
export function inSubnets(...words: string[]): (address: string) => boolean {
  const list = new BlockList();
  const family = (address: string) => (isIPv6(address) ? 'ipv6' : 'ipv4');
  for (const [address = '', bits] of words.map((word) => word.split('/')))
    list.addSubnet(address, Number(bits), family(address));
  return (address) => list.check(address, family(address));
}

export const isPrivate = inSubnets(
  ...['10.0.0.0/8', '100.64.0.0/10', '127.0.0.0/8', '172.16.0.0/12', '192.168.0.0/16'],
  ...['::1/128', 'fc00::/7'],
);
