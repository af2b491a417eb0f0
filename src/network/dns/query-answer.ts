import packet, { type DecodedPacket, type Question } from 'dns-packet';
import { formatIP, parseIP, parseIPv4 } from '../../model/network/ip.js';
import { type DnsClient, type DnsRecords, isInClusterDomain } from './dns-records.js';

// RFC 1035, 4.1.1; RFC 6891, 9
const rcode = { formatError: 1, failure: 2, noSuchName: 3, notImplemented: 4, refused: 5, badVersion: 16 } as const;
const recordType = { A: 1, PTR: 12, AAAA: 28 } as const; // 3.2.2; RFC 3596, 2.1
const internetClass = 1;
const optionType = 41; // RFC 6891, 6.1.1
/** An OPT record without options. */
const option_bytes = 11;
/** Flag of the OPT record (DO): the client accepts DNSSEC signatures. It is copied to the answer (RFC 3225, 3). */
const wantsSignatures = 0x8000;
const isResponse = 0x8000;
const header_bytes = 12;
const recordHead_bytes = 12; // with a pointer as its name
/** A pointer to the name in the question, which follows the header (4.1.4). */
const nameOfQuestion = 0xc000 + header_bytes;
const label_bytes_max = 63;
/** The length prefix of TCP has 16 bits (RFC 1035, 4.2.2). */
const answer_bytes_max = 0xffff;
/** Every client accepts this much over UDP (RFC 1035, 4.2.1); others state their limit (RFC 6891). */
const udp_bytes_default = 512;
/** Larger datagrams would be fragments. */
const udp_bytes_max = 1232;
/** Endpoints come and go, so answers must not be cached. */
const ttl_s = 0;

/** A decoded query. `answer`: the bytes to send back; undefined: the name is not the cluster's, and the query is forwarded. */
export interface ParsedQuery {
  bytes: Buffer;
  query: DecodedPacket;
  question: Question;
  /** Where the question ends. */
  questionEnd: number;
  answer: Buffer | undefined;
}

/**
 * Decodes a query, and answers it if the name is the cluster's. Undefined if the bytes are not a query, or its name is compressed, which no
 * client needs: nothing is sent back. `shift` rotates the addresses, so that clients that take the first do not all take the same one.
 */
export function answerQuery(bytes: Buffer, asker: DnsClient, book: DnsRecords, shift: number): ParsedQuery | undefined {
  let query: DecodedPacket;
  try {
    query = packet.decode(bytes);
  } catch {
    return undefined;
  }
  if (query.type !== 'query') return undefined;
  const [question, another] = query.questions ?? [];
  // One at a time (RFC 9619).
  if (question === undefined || another !== undefined) return malformed(bytes, query);
  const questionEnd = endOfQuestion(bytes);
  if (questionEnd === undefined) return undefined;
  const parsed = { bytes, query, question, questionEnd };
  return { ...parsed, answer: answerTo(parsed, asker, book, shift) };
}

function answerTo(
  parsed: Omit<ParsedQuery, 'answer'>,
  asker: DnsClient,
  book: DnsRecords,
  shift: number,
): Buffer | undefined {
  const { query, question } = parsed;
  const [option, another] = optionsOf(query);
  if (another !== undefined) return reply(parsed, { code: rcode.formatError });
  if (option !== undefined && option.ednsVersion > 0) return reply(parsed, { code: rcode.badVersion });
  if ((((query.flags ?? 0) >> 11) & 15) !== 0) return reply(parsed, { code: rcode.notImplemented });
  const { name, type } = question;
  const reversed = addressOf(name);
  if (reversed !== undefined) {
    const owner = book.reverse(asker, reversed);
    if (owner === undefined) return notFoundUnlessForwarded(parsed, asker, book);
    if (owner === '') return reply(parsed, { code: rcode.noSuchName });
    return type === 'PTR'
      ? reply(parsed, { records: record(recordType.PTR, encodedName(owner)), count: 1 })
      : reply(parsed, {});
  }
  const found = book.resolve(asker, name);
  if (found === undefined) return notFoundUnlessForwarded(parsed, asker, book);
  // As in Docker: a container may be called like a public domain, whose other records it still needs.
  if (!ownTypes.has(type)) return notFoundUnlessForwarded(parsed, asker, book);
  // A known name without an address of the requested type gets an empty answer.
  const addresses = type === 'A' || isAny(type) ? found.addresses : [];
  const addresses6 = type === 'AAAA' || isAny(type) ? found.addresses6 : [];
  const shown = Math.min(addresses.length, recordsFitting(ipv4, parsed.questionEnd));
  const shown6 = Math.min(addresses6.length, recordsFitting(ipv6, parsed.questionEnd + shown * ipv4.bytes));
  const records = [
    ...(shown > 0 ? addressRecords(addresses, shift, ipv4, shown) : []),
    ...(shown6 > 0 ? addressRecords(addresses6, shift, ipv6, shown6) : []),
  ];
  return reply(parsed, { records, count: shown + shown6 });
}

/** The answer for MX is empty, which sends mail to the name's address (RFC 5321, 5.1). */
const ownTypes: ReadonlySet<string> = new Set(['A', 'AAAA', 'ANY', 'MX']);
const isAny = (type: string) => type === 'ANY';

/** The address in a name for reverse lookups (RFC 1035, 3.5; RFC 3596, 2.5); undefined for other names. */
function addressOf(name: string): string | undefined {
  const ipv4 = /^(\d+)\.(\d+)\.(\d+)\.(\d+)\.in-addr\.arpa$/i.exec(name);
  if (ipv4 !== null) return ipv4.slice(1).reverse().join('.');
  const digits = /^((?:[\da-f]\.){32})ip6\.arpa$/i.exec(name)?.[1];
  if (digits === undefined) return undefined;
  return formatIP(BigInt(`0x${digits.split('.').reverse().join('')}`));
}

function notFoundUnlessForwarded(
  parsed: Omit<ParsedQuery, 'answer'>,
  asker: DnsClient,
  book: DnsRecords,
): Buffer | undefined {
  const lookup = isInClusterDomain(parsed.question.name) ? 'nobody' : book.externalLookupFor(asker);
  if (lookup === 'nobody') return reply(parsed, { code: rcode.noSuchName });
  return lookup === 'client' ? reply(parsed, { code: rcode.refused }) : undefined;
}

/** The answer does not repeat a question: there is none, or more than one. */
function malformed(bytes: Buffer, query: DecodedPacket): ParsedQuery {
  const parsed = { bytes, query, question: { type: 'A', name: '' } as const, questionEnd: header_bytes };
  return { ...parsed, answer: reply(parsed, { code: rcode.formatError }) };
}

const optionsOf = ({ additionals = [] }: DecodedPacket) =>
  additionals.flatMap((one) => (one.type === 'OPT' ? [one] : []));

/** Whether it asks for the address of a name that no service or container has. */
export function asksForExternalAddress({ question: { type, name }, answer }: ParsedQuery): boolean {
  if ((type !== 'A' && type !== 'AAAA') || isInClusterDomain(name)) return false;
  const code = answer && answer.readUInt8(3) & 15;
  return code === undefined || code === rcode.noSuchName || code === rcode.refused;
}

/** For a name that has this IPv4 address, and none of IPv6. */
export function addressAnswer(parsed: ParsedQuery, address: string): Buffer {
  return reply(parsed, parsed.question.type === 'A' ? { records: [encodedAddresses([address], ipv4)], count: 1 } : {});
}

/** For a query that no external server answered. */
export function serverFailure(parsed: ParsedQuery): Buffer {
  return reply(parsed, { code: rcode.failure });
}

/**
 * Encodes an answer. The question is copied byte for byte (some clients mix upper and lower case to recognize their answer), and every record
 * points to the name in it: with a library, each record would cost as much as the whole question.
 */
function reply(
  { bytes, query, questionEnd }: Omit<ParsedQuery, 'answer'>,
  {
    code = 0,
    records = [],
    count = 0,
    more = 0,
  }: { code?: number; records?: readonly Buffer[]; count?: number; more?: number },
): Buffer {
  const [option] = optionsOf(query);
  const records_bytes = records.reduce((sum, { length }) => sum + length, 0);
  const answer = Buffer.allocUnsafe(questionEnd + records_bytes + (option === undefined ? 0 : option_bytes));
  const wantsRecursion = (query.flags ?? 0) & packet.RECURSION_DESIRED;
  const flags = packet.AUTHORITATIVE_ANSWER | packet.RECURSION_AVAILABLE | wantsRecursion | more | (code & 15);
  answer.writeUInt16BE(query.id ?? 0, 0);
  answer.writeUInt16BE(isResponse | flags, 2);
  answer.writeUInt16BE(questionEnd > header_bytes ? 1 : 0, 4);
  answer.writeUInt16BE(count, 6);
  answer.writeUInt16BE(0, 8);
  answer.writeUInt16BE(option === undefined ? 0 : 1, 10);
  bytes.copy(answer, header_bytes, header_bytes, questionEnd);
  let at = questionEnd;
  for (const part of records) at += part.copy(answer, at);
  if (option === undefined) return answer;
  // A query with an OPT record gets one back: our limit, the upper bits of the code, version 0.
  answer.writeUInt8(0, at);
  answer.writeUInt16BE(optionType, at + 1);
  answer.writeUInt16BE(udp_bytes_max, at + 3);
  answer.writeUInt16BE((code >> 4) << 8, at + 5);
  answer.writeUInt16BE((option.flags ?? 0) & wantsSignatures, at + 7);
  answer.writeUInt16BE(0, at + 9);
  return answer;
}

/** Offset of the end of the question; undefined if its name is compressed (a pointer instead of labels). */
function endOfQuestion(bytes: Buffer): number | undefined {
  let at = header_bytes;
  for (let length = bytes[at]; length !== 0; length = bytes[at]) {
    if (length === undefined || length > label_bytes_max) return undefined;
    at += length + 1;
  }
  const end = at + 1 + 4; // with type and class
  return end <= bytes.length ? end : undefined;
}

/** A record for the name in the question. */
function record(type: number, data: Buffer): Buffer[] {
  return [recordHead(type, data.length), data];
}

function recordHead(type: number, length: number): Buffer {
  const bytes = Buffer.allocUnsafe(recordHead_bytes);
  bytes.writeUInt16BE(nameOfQuestion, 0);
  bytes.writeUInt16BE(type, 2);
  bytes.writeUInt16BE(internetClass, 4);
  bytes.writeUInt32BE(ttl_s, 6);
  bytes.writeUInt16BE(length, 10);
  return bytes;
}

/** How records of an address family are encoded. */
interface AddressKind {
  head: Buffer;
  bytes: number;
  write(address: string, into: Buffer, at: number): void;
}

const ipv4: AddressKind = {
  head: recordHead(recordType.A, 4),
  bytes: recordHead_bytes + 4,
  write: (address, into, at) => void into.writeUInt32BE(parseIPv4(address) ?? 0, at),
};
const ipv6: AddressKind = {
  head: recordHead(recordType.AAAA, 16),
  bytes: recordHead_bytes + 16,
  write: (address, into, at) => {
    const number = parseIP(address) ?? 0n;
    into.writeBigUInt64BE(number >> 64n, at);
    into.writeBigUInt64BE(number & 0xffff_ffff_ffff_ffffn, at + 8);
  },
};

/** Encoded records by list of addresses: a name keeps the same list until its addresses change. */
const encoded = new WeakMap<readonly string[], Buffer>();

/** How many records of a kind fit into an answer after `before_bytes`. */
function recordsFitting({ bytes }: AddressKind, before_bytes: number): number {
  return Math.floor((answer_bytes_max - option_bytes - before_bytes) / bytes);
}

/** `count` records, starting at another one each time. They are encoded once, since a service may have many tasks. */
function addressRecords(addresses: readonly string[], shift: number, kind: AddressKind, count: number): Buffer[] {
  const records = encoded.getOrInsertComputed(addresses, () => encodedAddresses(addresses, kind));
  const first = (shift % addresses.length) * kind.bytes;
  const size = count * kind.bytes;
  const tail = records.subarray(first, first + size);
  return tail.length === size ? [tail] : [tail, records.subarray(0, size - tail.length)];
}

function encodedAddresses(addresses: readonly string[], { head, bytes, write }: AddressKind): Buffer {
  const records = Buffer.allocUnsafeSlow(addresses.length * bytes);
  for (const [at, address] of addresses.entries()) {
    head.copy(records, at * bytes);
    write(address, records, at * bytes + recordHead_bytes);
  }
  return records;
}

/** A name as labels. Labels that are too long are cut: these names are only displayed. */
function encodedName(name: string): Buffer {
  const labels = name.split('.').filter((label) => label !== '');
  const parts = labels.flatMap((label) => {
    const bytes = Buffer.from(label).subarray(0, label_bytes_max);
    return [Buffer.from([bytes.length]), bytes];
  });
  return Buffer.concat([...parts, Buffer.from([0])]);
}

/**
 * An answer as a datagram to this client. If it is too large, it has as many records as fit, and the client asks again over TCP; clients that
 * cannot (musl before 1.2.4) use the records that they got.
 */
export function asDatagram(answer: Buffer, parsed: ParsedQuery): Buffer {
  const [option] = optionsOf(parsed.query);
  const offered = option?.udpPayloadSize ?? 0;
  const limit = Math.min(Math.max(offered, udp_bytes_default), udp_bytes_max);
  if (answer.length <= limit) return answer;
  const end_max = limit - (option === undefined ? 0 : option_bytes);
  let end = parsed.questionEnd;
  let count = 0;
  for (const all = answer.readUInt16BE(6); count < all; count++) {
    const next = end + recordHead_bytes + answer.readUInt16BE(end + recordHead_bytes - 2);
    if (next > end_max) break;
    end = next;
  }
  const records = [answer.subarray(parsed.questionEnd, end)];
  return reply(parsed, { code: answer.readUInt8(3) & 15, records, count, more: packet.TRUNCATED_RESPONSE });
}
