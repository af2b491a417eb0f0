import {
  type AddressBlock,
  familyOf,
  lastAddress,
  parseCIDR,
  parseIP,
  unmappedIPv4,
} from '../../../../model/network/ip.js';

function blockOf(text: string): AddressBlock | undefined {
  const first = parseIP(text);
  return first === undefined ? parseCIDR(text)?.block : { first, bits: 128 };
}

/** Whether an address is in one of the subnets, or is one of the addresses. A malformed entry contains nothing. */
export function subnetTest(subnets: readonly string[]): (address: string) => boolean {
  const ranges = subnets
    .flatMap((text) => blockOf(text) ?? [])
    .map((block) => ({ first: block.first, last: lastAddress(block), family: familyOf(block.first) }));
  if (ranges.length === 0) return () => false;
  return (text) => {
    const address = parseIP(unmappedIPv4(text).replace(/%.*/, ''));
    if (address === undefined) return false;
    const own = familyOf(address); // IPv4 addresses are numbered within ::/0, which does not mean them
    return ranges.some(({ family, first, last }) => family === own && address >= first && address <= last);
  };
}
