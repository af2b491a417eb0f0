import { createHmac, timingSafeEqual } from 'node:crypto';
import { isIP, SocketAddress } from 'node:net';
import { addressBytes } from '../../../model/certificates/x509.js';
import { unmappedIPv4 } from '../../../model/network/ip.js';

// The PROXY protocol of HAProxy, versions 1 and 2. Nodes that forward send version 2, with a last field that signs all before it and the
// nonce of the connection (nonce-exchange.ts).

const binaryStart = Buffer.from('\r\n\r\n\0\r\nQUIT\n', 'latin1');
const textStart = Buffer.from('PROXY ', 'latin1');
const text_bytes_max = 107;
const fixed_bytes = 16;
/** Balancers add fields of their own, such as the client's certificate. */
const binary_bytes_max = 4096;
const command = { local: 0x20, proxy: 0x21 };
const family = { tcp4: 0x11, tcp6: 0x21 };
/** In the range for applications. Its value: the number of nodes that have forwarded the connection, and the HMAC. */
const signatureType = 0xe5;
const hmac_bytes = 32;
const signature_bytes = 3 + 1 + hmac_bytes;

export interface ProxyHeader {
  length: number;
  /** Undefined: the sender speaks for itself, as in a health check. */
  clientAddress: string | undefined;
  /** How many nodes have forwarded the connection; 0 unless the header has a valid signature. */
  hops: number;
}

/** The header with which a node vouches for a client. It says nothing of ports and of the destination. */
export function signedProxyHeader(clientAddress: string, hops: number, key: Uint8Array, nonce: Buffer): Buffer {
  const address = addressBytes(clientAddress.split('%')[0]!); // without a zone
  const header = Buffer.alloc(fixed_bytes + 2 * address.length + 4 + signature_bytes);
  binaryStart.copy(header);
  header[12] = command.proxy;
  header[13] = address.length === 4 ? family.tcp4 : family.tcp6;
  header.writeUInt16BE(header.length - fixed_bytes, 14);
  address.copy(header, fixed_bytes);
  header.set([signatureType, 0, 1 + hmac_bytes, hops], header.length - signature_bytes);
  hmacOf(header, key, nonce).copy(header, header.length - hmac_bytes);
  return header;
}

/** Reads the first bytes of a connection. 'none': they are no header. */
export function parseProxyHeader(
  bytes: Buffer,
  key: Uint8Array,
  nonce?: Buffer,
): ProxyHeader | 'none' | 'incomplete' | 'invalid' {
  const start = bytes[0] === textStart[0] ? textStart : binaryStart;
  const known = Math.min(bytes.length, start.length);
  if (start.compare(bytes, 0, known, 0, known) !== 0) return 'none';
  return start === textStart ? parseText(bytes) : parseBinary(bytes, key, nonce);
}

function parseText(bytes: Buffer): ProxyHeader | 'incomplete' | 'invalid' {
  const end = bytes.subarray(0, text_bytes_max).indexOf('\r\n');
  if (end < 0) return bytes.length < text_bytes_max ? 'incomplete' : 'invalid';
  const [, protocol, address = '', ...rest] = bytes.toString('latin1', 0, end).split(' ');
  if (protocol === 'UNKNOWN') return { length: end + 2, clientAddress: undefined, hops: 0 };
  const version = address.includes('%') ? 0 : isIP(address);
  if (version === 0 || protocol !== `TCP${version}` || rest.length !== 3) return 'invalid';
  return { length: end + 2, clientAddress: version === 4 ? address : addressText(addressBytes(address)), hops: 0 };
}

function parseBinary(bytes: Buffer, key: Uint8Array, nonce?: Buffer): ProxyHeader | 'incomplete' | 'invalid' {
  if (bytes.length < fixed_bytes) return 'incomplete';
  const length = fixed_bytes + bytes.readUInt16BE(14);
  if (length > binary_bytes_max || (bytes[12] !== command.local && bytes[12] !== command.proxy)) return 'invalid';
  if (bytes.length < length) return 'incomplete';
  const address_bytes = bytes[13] === family.tcp4 ? 4 : bytes[13] === family.tcp6 ? 16 : 0;
  if (bytes[12] === command.local || address_bytes === 0) return { length, clientAddress: undefined, hops: 0 };
  const fieldsAt = fixed_bytes + 2 * address_bytes + 4;
  if (length < fieldsAt) return 'invalid';
  const isSigned =
    nonce !== undefined &&
    key.length > 0 &&
    length === fieldsAt + signature_bytes &&
    bytes[fieldsAt] === signatureType &&
    timingSafeEqual(hmacOf(bytes.subarray(0, length), key, nonce), bytes.subarray(length - hmac_bytes, length));
  const clientAddress = addressText(bytes.subarray(fixed_bytes, fixed_bytes + address_bytes));
  return { length, clientAddress, hops: isSigned ? bytes[fieldsAt + 3]! : 0 };
}

function hmacOf(header: Buffer, key: Uint8Array, nonce: Buffer): Buffer {
  return createHmac('sha256', key).update(header.subarray(0, -hmac_bytes)).update(nonce).digest();
}

function addressText(bytes: Buffer): string {
  if (bytes.length === 4) return bytes.join('.');
  return unmappedIPv4(
    new SocketAddress({ address: bytes.toString('hex').match(/..../g)!.join(':'), family: 'ipv6' }).address,
  );
}
