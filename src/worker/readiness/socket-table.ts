import { readFileSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { SocketAddress } from 'node:net';
import { endianness } from 'node:os';
import type { SocketEnd, SocketTable } from './port-probe.js';

// `directory` is that of a process in /proc.

/** The engine's DNS server, which listens in the namespaces of containers. */
const engineResolver = '127.0.0.11';
const listening = '0A';

export async function readSocketTable(directory: string, counts = countSockets(directory)): Promise<SocketTable> {
  const read = (file: string) => readListeningSockets(`${directory}/net/${file}`);
  const sockets = [...(counts.ipv4 > 0 ? await read('tcp') : []), ...(counts.ipv6 > 0 ? await read('tcp6') : [])];
  return sockets.filter(({ address }) => address !== engineResolver);
}

export function countSockets(directory: string): Record<'ipv4' | 'ipv6', number> {
  // With any other encoding, Node.js allocates large buffers for a file of unknown size.
  let text = readFileSync(`${directory}/net/sockstat`, 'utf8');
  try {
    text += readFileSync(`${directory}/net/sockstat6`, 'utf8');
  } catch {} // a kernel without IPv6
  const count = (pattern: RegExp) => Number(pattern.exec(text)?.[1] ?? 0);
  return { ipv4: count(/^TCP: inuse (\d+)/m), ipv6: count(/^TCP6: inuse (\d+)/m) };
}

/** The kernel lists them first, so the connections of a busy server are not read. */
async function readListeningSockets(path: string): Promise<SocketEnd[]> {
  const file = await open(path);
  try {
    const sockets: SocketEnd[] = [];
    const buffer = Buffer.allocUnsafe(4096);
    for (let rest = ''; ;) {
      const { bytesRead } = await file.read(buffer, 0, buffer.length, null);
      if (bytesRead === 0) return sockets;
      const lines = (rest + buffer.toString('latin1', 0, bytesRead)).split('\n');
      rest = lines.pop()!;
      for (const line of lines) {
        const [, local = '', state] = /^ *\d+: (\w+:\w{4}) \S+ (\w\w) /.exec(line) ?? [];
        if (state === undefined) continue;
        if (state !== listening) return sockets;
        sockets.push(parseEnd(local));
      }
    }
  } finally {
    await file.close();
  }
}

const parseEnd = (text: string): SocketEnd => ({
  address: parseAddress(text.slice(0, -5)),
  port: Number.parseInt(text.slice(-4), 16),
});

/** `hex`: 32-bit words in the machine's byte order. */
function parseAddress(hex: string): string {
  const bytes = Buffer.from(hex, 'hex');
  if (endianness() === 'LE') bytes.swap32();
  const digits = bytes.toString('hex');
  if (bytes.length === 4 || /^0{20}f{4}/.test(digits)) return bytes.subarray(-4).join('.');
  return `[${new SocketAddress({ address: digits.match(/.{4}/g)!.join(':'), family: 'ipv6' }).address}]`;
}
