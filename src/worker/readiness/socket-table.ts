import { readFileSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { SocketAddress } from 'node:net';
import { endianness } from 'node:os';
import type { SocketEnd, SocketTable } from './port-probe.js';

// `directory` is that of a process in /proc.

/** The engine's DNS server, which listens in the namespaces of containers. */
const engineResolver = '127.0.0.11';
const [established, timeWait, listening] = ['01', '06', '0A'];
/** Limits the cost of a busy server. */
const rows_max = 20_000;

interface Row {
  local: string;
  remote: string;
  state: string;
}

/** The kernel lists listening sockets first, so the connections of a busy server are not read. */
export async function readSocketTable(directory: string, counts = countSockets(directory)): Promise<SocketTable> {
  const read = (file: string) => readRows(`${directory}/net/${file}`, ({ state }) => state === listening);
  const rows = [...(counts.ipv4 > 0 ? await read('tcp') : []), ...(counts.ipv6 > 0 ? await read('tcp6') : [])];
  return rows.map(({ local }) => parseEnd(local)).filter(({ address }) => address !== engineResolver);
}

/** The other ends of outgoing connections that are open, or that this side has closed in the last minute. */
export async function readConnectedServers(directory: string): Promise<SocketEnd[]> {
  const read = (file: string) => readRows(`${directory}/net/${file}`, (_, at) => at < rows_max);
  const rows = [...(await read('tcp')), ...(await read('tcp6').catch(() => []))];
  const ownPorts = new Set(rows.filter(({ state }) => state === listening).map(({ local }) => local.slice(-4)));
  const outgoing = rows.filter(
    ({ local, state }) => (state === established || state === timeWait) && !ownPorts.has(local.slice(-4)),
  );
  return [...new Set(outgoing.map(({ remote }) => remote))].map(parseEnd);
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

/** Up to the first row that is not wanted. */
async function readRows(path: string, isWanted: (row: Row, at: number) => boolean): Promise<Row[]> {
  const file = await open(path);
  try {
    const rows: Row[] = [];
    const buffer = Buffer.allocUnsafe(4096);
    for (let rest = ''; ;) {
      const { bytesRead } = await file.read(buffer, 0, buffer.length, null);
      if (bytesRead === 0) return rows;
      const lines = (rest + buffer.toString('latin1', 0, bytesRead)).split('\n');
      rest = lines.pop()!;
      for (const line of lines) {
        const [, local = '', remote = '', state] = /^ *\d+: (\w+:\w{4}) (\S+) (\w\w) /.exec(line) ?? [];
        if (state === undefined) continue;
        const row = { local, remote, state };
        if (!isWanted(row, rows.length)) return rows;
        rows.push(row);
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
