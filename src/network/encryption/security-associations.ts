import { hkdfSync } from 'node:crypto';
import type { DataPathKey } from '../../model/types.js';

/** One end of a security association. */
export interface IPsecEndpoint {
  ID: string;
  Number: number;
  /** NodeEncryption.Epoch: a new one each time the kernel has lost its packet counters. */
  epoch: number;
  /** As other nodes know it. */
  address: string;
  /** As its own kernel does, where a NAT translates it. Keys do not depend on it. */
  localAddress?: string | undefined;
}

/** The address in the packets that this node's kernel sees. */
export const addressInKernel = ({ address, localAddress }: IPsecEndpoint) => localAddress ?? address;

/** Encrypts packets from one node to another (RFC 4301, 4.1). */
export interface SecurityAssociation {
  from: string;
  to: string;
  /** Security parameter index, by which the receiver finds the association. */
  spi: number;
  /** AES-128 key and salt (RFC 4106, 8.1), in hexadecimal digits. */
  key: string;
}

/** 16 for the key, 4 for the salt. */
const key_bytes = 20;

/**
 * Derives the association from one node to another with the key of a generation. Nonces come from packet numbers, and must never repeat with the
 * same key (RFC 4106, 8.1). So each direction has its own key, which changes with the epoch of either node, and with the address of either node:
 * for a new address the kernel has a new state, which counts from 0.
 */
export function deriveAssociation(
  { Generation, Key }: DataPathKey,
  from: IPsecEndpoint,
  to: IPsecEndpoint,
): SecurityAssociation {
  const nameOf = ({ ID, epoch, address }: IPsecEndpoint) => `${ID} ${epoch} ${address}`;
  const about = `shoal esp ${Generation} ${nameOf(from)} ${nameOf(to)}`;
  const derived = Buffer.from(hkdfSync('sha256', Key, '', about, key_bytes + 2));
  return {
    from: addressInKernel(from),
    to: addressInKernel(to),
    spi: spiOf(from.Number, Generation, derived.readUInt16BE(key_bytes)),
    key: derived.toString('hex', 0, key_bytes),
  };
}

/**
 * The receiver tells associations apart by the SPI alone. Bit 31 is set, which avoids the reserved values below 256 (RFC 4303, 2.1); then follow
 * the sender's number (16 bits), the generation modulo 8, and 12 derived bits.
 */
function spiOf(senderNumber: number, generation: number, rest: number): number {
  return (0x80000000 | (senderNumber << 15) | ((generation % 8) << 12) | (rest & 0xfff)) >>> 0;
}
