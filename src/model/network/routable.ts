import { BlockList, isIP } from 'node:net';

const nonRoutable = new BlockList();
nonRoutable.addSubnet('0.0.0.0', 8, 'ipv4');
nonRoutable.addSubnet('127.0.0.0', 8, 'ipv4');
nonRoutable.addSubnet('169.254.0.0', 16, 'ipv4'); // link-local; cloud providers serve credentials there
nonRoutable.addSubnet('224.0.0.0', 3, 'ipv4'); // multicast and reserved
nonRoutable.addAddress('::', 'ipv6');
nonRoutable.addAddress('::1', 'ipv6');
nonRoutable.addSubnet('fe80::', 10, 'ipv6');
nonRoutable.addSubnet('ff00::', 8, 'ipv6');

/** Whether the IP address leads to the same machine from everywhere in the cluster. */
export function isRoutable(address: string): boolean {
  return !nonRoutable.check(address, isIP(address) === 6 ? 'ipv6' : 'ipv4');
}
