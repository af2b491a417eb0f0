import {
  type AddressBlock,
  contains,
  familyOf,
  lastAddress,
  parseCIDR,
  parseIP,
  prefixLength,
  unmappedIPv4,
} from '../../../../model/network/ip.js';

function blockOf(text: string): AddressBlock | undefined {
  const first = parseIP(text);
  return first === undefined ? parseCIDR(text)?.block : { first, bits: 128 };
}

export const blocksOf = (subnets: readonly string[]): AddressBlock[] => subnets.flatMap((text) => blockOf(text) ?? []);

/** Whether an allow list has this address of `source`, a node or an overlay network, only in wider subnets. /0 means everybody. */
export function isIncludedByAccident(entries: readonly AddressBlock[], source: AddressBlock, address: bigint): boolean {
  if (!contains(source, address)) return false;
  const matching = entries.filter((entry) => familyOf(entry.first) === familyOf(address) && contains(entry, address));
  return matching.length > 0 && matching.every((entry) => entry.bits < source.bits && prefixLength(entry) > 0);
}

/** Whether an address is in one of the subnets, or is one of the addresses. A malformed entry contains nothing. */
export function subnetTest(subnets: readonly string[]): (address: string) => boolean {
  const ranges = blocksOf(subnets).map((block) => ({
    first: block.first,
    last: lastAddress(block),
    family: familyOf(block.first),
  }));
  if (ranges.length === 0) return () => false;
  return (text) => {
    const address = parseIP(unmappedIPv4(text).replace(/%.*/, ''));
    if (address === undefined) return false;
    const own = familyOf(address); // IPv4 addresses are numbered within ::/0, which does not mean them
    return ranges.some(({ family, first, last }) => family === own && address >= first && address <= last);
  };
}
