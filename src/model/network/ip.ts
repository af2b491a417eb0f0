import { isIPv6 } from 'node:net';

// Addresses of both families as numbers of 128 bits, IPv4 as mapped into IPv6 (RFC 4291, 2.5.5.2), so that the same code compares and counts
// both.

export type AddressFamily = 4 | 6;

/** The addresses whose leading `bits`, of 128, are those of `first`. */
export interface AddressBlock {
  readonly first: bigint;
  readonly bits: number;
}

const address_bits = 128;
const mapped: AddressBlock = { first: 0xffffn << 32n, bits: 96 };

/** Undefined for anything but an address, for one with a zone (`fe80::1%eth0`), and for an IPv4 address mapped into IPv6. */
export function parseIP(text: string): bigint | undefined {
  const ipv4 = parseIPv4(text);
  if (ipv4 !== undefined) return mapped.first + BigInt(ipv4);
  if (!isIPv6(text) || text.includes('%')) return undefined;
  const address = numberOf(text);
  return contains(mapped, address) ? undefined : address;
}

function numberOf(text: string): bigint {
  const [head = '', tail] = text.split('::').map(groupsOf);
  const zeros = tail === undefined ? '' : '0'.repeat(address_bits / 4 - head.length - tail.length);
  return BigInt(`0x${head}${zeros}${tail ?? ''}`);
}

/** Groups between colons as hexadecimal digits; the last may be an IPv4 address. */
function groupsOf(text: string): string {
  if (text === '') return '';
  return text
    .split(':')
    .map((group) =>
      group.includes('.') ? (parseIPv4(group) ?? 0).toString(16).padStart(8, '0') : group.padStart(4, '0'),
    )
    .join('');
}

/** As the kernel and nft write it (RFC 5952). */
export function formatIP(address: bigint): string {
  if (familyOf(address) === 4) return formatIPv4(Number(address - mapped.first));
  const groups = Array.from({ length: 8 }, (_, at) => (address >> BigInt(112 - 16 * at)) & 0xffffn);
  const text = groups.map((group) => group.toString(16)).join(':');
  const [longest] = [...text.matchAll(/\b0(?::0)+\b/g)].sort((a, b) => b[0].length - a[0].length);
  if (longest === undefined) return text;
  const [before, after] = [text.slice(0, longest.index), text.slice(longest.index + longest[0].length)];
  return `${before.replace(/:$/, '')}::${after.replace(/^:/, '')}`;
}

export function familyOf(address: bigint): AddressFamily {
  return contains(mapped, address) ? 4 : 6;
}

/** Tells the family of a valid address or CIDR. */
export function looksLikeIPv6(text: string): boolean {
  return text.includes(':');
}

/** Parses `address/prefix`; the address may have bits set below the prefix. Undefined for anything else. */
export function parseCIDR(text: string): { address: bigint; block: AddressBlock } | undefined {
  const match = /^([\da-fA-F.:]+)\/(0|[1-9]\d{0,2})$/.exec(text);
  const address = parseIP(match?.[1] ?? '');
  if (address === undefined) return undefined;
  const bits = Number(match?.[2]) + (familyOf(address) === 4 ? mapped.bits : 0);
  if (bits > address_bits) return undefined;
  return { address, block: blockContaining(address, bits) };
}

/** The blocks of all valid CIDRs among the texts. */
export function parseBlocks(cidrs: Iterable<string>): AddressBlock[] {
  return [...cidrs].flatMap((cidr) => parseCIDR(cidr)?.block ?? []);
}

export function blockContaining(address: bigint, bits: number): AddressBlock {
  return { first: address - (address % addressCount(bits)), bits };
}

/** The prefix length of the block's CIDR, in its own family. */
export function prefixLength({ first, bits }: AddressBlock): number {
  return familyOf(first) === 4 ? bits - mapped.bits : bits;
}

export function blockWithPrefix(first: bigint, prefix: number): AddressBlock {
  return { first, bits: familyOf(first) === 4 ? prefix + mapped.bits : prefix };
}

/** The number of addresses in a block with `bits` leading bits, of 128. */
export function addressCount(bits: number): bigint {
  return 1n << BigInt(address_bits - bits);
}

export function lastAddress(block: AddressBlock): bigint {
  return block.first + addressCount(block.bits) - 1n;
}

export function formatBlock(block: AddressBlock): string {
  return `${formatIP(block.first)}/${prefixLength(block)}`;
}

export function contains(block: AddressBlock, address: bigint): boolean {
  return address >= block.first && address <= lastAddress(block);
}

export function overlap(a: AddressBlock, b: AddressBlock): boolean {
  return a.first <= lastAddress(b) && b.first <= lastAddress(a);
}

/** The address of a CIDR in its canonical form; '' for an invalid one. */
export function addressPart(cidr: string): string {
  const address = parseCIDR(cidr)?.address;
  return address === undefined ? '' : formatIP(address);
}

/** The host of `host:port`, without the brackets of an IPv6 address. */
export function hostPart(address: string): string {
  return address.replace(/:\d+$/, '').replace(/^\[|\]$/g, '');
}

/** An IPv4 address in dotted decimals as a number of 32 bits; undefined for any other text. */
export function parseIPv4(text: string): number | undefined {
  const match = /^(0|[1-9]\d{0,2})\.(0|[1-9]\d{0,2})\.(0|[1-9]\d{0,2})\.(0|[1-9]\d{0,2})$/.exec(text);
  if (match === null) return undefined;
  const parts = match.slice(1).map(Number);
  if (parts.some((part) => part > 255)) return undefined;
  return parts.reduce((number, part) => number * 256 + part, 0);
}

export function formatIPv4(address: number): string {
  return [24, 16, 8, 0].map((shift) => Math.floor(address / 2 ** shift) % 256).join('.');
}

/** IPv4 addresses that came over an IPv6 socket, in their plain form. */
export function unmappedIPv4(address: string): string {
  const mapped = /^::ffff:(.+)$/i.exec(address)?.[1];
  return mapped !== undefined && parseIPv4(mapped) !== undefined ? mapped : address;
}

/** Of an address in its canonical form. */
export function isLoopback(address: string): boolean {
  return address.startsWith('127.') || address === '::1';
}
