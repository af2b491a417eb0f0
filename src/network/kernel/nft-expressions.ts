import type { AddressFamily } from '../../model/network/ip.js';
import { formatMark, type RuleChain } from '../tools/nft-ruleset.js';
import { acceptMark, encryptedTunnel, markMask, plainTunnel } from './identifiers.js';

// Expressions of nftables that rules of overlay networks, published ports and encryption share.

/** Accepts a packet, and marks it so that chains that come later (Docker's, the host's firewall) accept it too. */
export const acceptPacket = `meta mark set meta mark & ${formatMark(~markMask >>> 0)} | ${formatMark(acceptMark)} accept`;

export const quoted = (name: string) => `"${name}"`;

export const tunnelNames = [plainTunnel, encryptedTunnel].map(({ device }) => quoted(device));
/** In the order in which nft shows them. */
export const anyTunnel = `{ ${tunnelNames.join(', ')} }`;

/** Matches connections that Shoal's rules have redirected, by flags of their mark. */
export const ourConnections = (flags: number, mask: number) =>
  `ct mark & ${formatMark(markMask + mask)} == ${formatMark(acceptMark + flags)}`;

/** Statements that change flags of a connection's mark. */
export const setFlag = (flag: number) => `ct mark set ct mark | ${formatMark(flag)}`;
export const clearFlag = (flag: number) => `ct mark set ct mark & ${formatMark(~flag >>> 0)}`;

/** nft's names for a family. */
export const nftFamily = {
  4: { ip: 'ip', address: 'ipv4_addr' },
  6: { ip: 'ip6', address: 'ipv6_addr' },
} as const;

/** A single value as it is, several as an anonymous set. */
export function oneOrSet(values: readonly string[]): string {
  return values.length === 1 ? values[0]! : `{ ${values.join(', ')} }`;
}

export const filterChain = (hook: string, priority: number, ...rules: string[]): RuleChain => ({
  hook: `type filter hook ${hook} priority ${priority}; policy accept`,
  rules,
});

export const preroutingHook = 'type nat hook prerouting priority -110; policy accept';
export const postroutingHook = 'type nat hook postrouting priority 90; policy accept';
export const virtualIPRule = (family: AddressFamily) => `iifname . ${nftFamily[family].ip} daddr vmap @virtual`;

/** A number below `count` from the client's address. The fixed seed makes it the same in every rule; by default each has its own. */
export function clientHash(count: number, family: AddressFamily = 4): string {
  return `jhash ${family === 4 ? 'ip' : 'ip6'} saddr mod ${count} seed 0x53`;
}

/** The beginning of a rule that takes a percentage of new connections, or of clients; '' for all. Its seed is not that of the choice of a task. */
export function shareMatch(percent: number | undefined, isSticky: boolean, family: AddressFamily = 4): string {
  if (percent === undefined) return '';
  return `${isSticky ? `jhash ${nftFamily[family].ip} saddr mod 100 seed 0x43` : 'numgen random mod 100'} < ${percent} `;
}

export const hexOf = (text: string) => `0x${Buffer.from(text, 'latin1').toString('hex')}`;
export const payloadAt = (from_bytes: number, count: number) => `@ih,${from_bytes * 8},${count * 8}`;

/** Matches packets with exactly this text, of at most 16 bytes, at a position of their payload. */
export const payloadHas = (from_bytes: number, text: string) =>
  `${payloadAt(from_bytes, text.length)} == ${hexOf(text)}`;

/** Matches packets with at least this much payload. */
export const hasPayload = (count_bytes: number) => `${payloadAt(count_bytes - 1, 1)} <= 0xff`;
