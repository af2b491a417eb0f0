import { writeSync } from 'node:fs';
import { ShoalError } from '../../model/errors.js';
import { looksLikeIPv6, parseIP } from '../../model/network/ip.js';

/** The addresses and ports of a TCP connection as its server sees them. */
export type ReplyTuple = Record<'server' | 'client', { address: string; port: number }>;

// From linux/socket.h, linux/netlink.h and linux/netfilter/nfnetlink_conntrack.h.
const [AF_INET, AF_INET6, AF_NETLINK, SOCK_RAW, SOCK_CLOEXEC, IPPROTO_TCP] = [2, 10, 16, 3, 0x80000, 6];
const [NETLINK_NETFILTER, CT_DELETE, NLM_F_REQUEST, NLA_F_NESTED] = [12, 0x102, 1, 0x8000];
const [CTA_TUPLE_REPLY, CTA_TUPLE_IP, CTA_TUPLE_PROTO, CTA_IP_V4_SRC, CTA_IP_V6_SRC] = [2, 1, 2, 1, 3];
const [CTA_PROTO_NUM, CTA_PROTO_SRC_PORT] = [1, 2];

/** Its only responses are errors, as for an entry that is gone. They are never read: the kernel drops them once the buffer is full. */
let socket: number | undefined;

/** Deletes an entry of connection tracking, if it exists. `conntrack -D` is no substitute: whatever its filter, it deletes by the client's view. */
export function deleteByReplyTuple({ server, client }: ReplyTuple): void {
  const [family, source] = looksLikeIPv6(server.address) ? [AF_INET6, CTA_IP_V6_SRC] : [AF_INET, CTA_IP_V4_SRC];
  // The type of a destination follows that of its source.
  const addresses = [server, client].map(({ address }, at) => attribute(source + at, bytesOf(address)));
  const ports = [server, client].map(({ port }, at) => attribute(CTA_PROTO_SRC_PORT + at, Buffer.of(port >> 8, port)));
  const protocol = nested(CTA_TUPLE_PROTO, attribute(CTA_PROTO_NUM, Buffer.of(IPPROTO_TCP)), ...ports);
  const tuple = nested(CTA_TUPLE_REPLY, nested(CTA_TUPLE_IP, ...addresses), protocol);
  const message = Buffer.concat([Buffer.alloc(16), Buffer.of(family, 0, 0, 0), tuple]);
  message.writeUInt32LE(message.length);
  message.writeUInt16LE(CT_DELETE, 4);
  message.writeUInt16LE(NLM_F_REQUEST, 6);
  socket ??= openSocket();
  writeSync(socket, message);
}

function openSocket(): number {
  const signatures = { socket: { arguments: ['i32', 'i32', 'i32'], return: 'i32' } } as const;
  const libc = process.getBuiltinModule('node:ffi')?.dlopen(null, signatures).functions;
  const descriptor = libc?.socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_NETFILTER) ?? -1;
  if (descriptor < 0) throw new ShoalError('unavailable', 'could not open a netlink socket with node:ffi');
  return descriptor;
}

/** Length and type, in the byte order of amd64 and arm64, and the value, padded to four bytes. */
function attribute(type: number, value: Buffer): Buffer {
  const bytes = Buffer.concat([Buffer.alloc(4), value], 4 + Math.ceil(value.length / 4) * 4);
  bytes.writeUInt16LE(4 + value.length);
  bytes.writeUInt16LE(type, 2);
  return bytes;
}

const nested = (type: number, ...parts: Buffer[]) => attribute(type | NLA_F_NESTED, Buffer.concat(parts));

const bytesOf = (address: string) =>
  Buffer.from(parseIP(address)!.toString(16).padStart(32, '0'), 'hex').subarray(looksLikeIPv6(address) ? 0 : 12);
