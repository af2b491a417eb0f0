import type { Host } from '../../../src/lab/hosts/host.js';
import { runInContainer } from '../task-shell.js';

/**
 * JavaScript of a name server at an address. It answers names that end in `.example` with two addresses: 192.0.2.<id>, and the one that the query came
 * from. `slow.example` takes 2.5 s.
 */
export const nameServerSource = (address: string, id: number) => `
const socket = require('dgram').createSocket('udp4', (query, from) => {
  const end = query.indexOf(0, 12) + 5;
  const isKnown = query.includes('example\\0');
  const addresses = isKnown && query.readUInt16BE(end - 4) === 1 ? ['192.0.2.${id}', from.address] : [];
  const head = [query[0], query[1], 0x85, isKnown ? 0x80 : 0x83, 0, 1, 0, addresses.length, 0, 0, 0, 0];
  const records = addresses.flatMap((one) => [0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 0, 0, 4, ...one.split('.').map(Number)]);
  const answer = Buffer.from([...head, ...query.subarray(12, end), ...records]);
  setTimeout(() => socket.send(answer, from.port, from.address), query.includes('slow') ? 2500 : 0);
}).bind(53, '${address}');`;

/** Starts such a server on a host; it ends with the host, or by the returned function. */
export async function startNameServer(host: Host, address: string, id: number): Promise<() => Promise<unknown>> {
  const script = '"$0" -e "$1" >/dev/null 2>&1 & echo $!';
  const { stdout } = await host.exec(['sh', '-c', script, process.execPath, nameServerSource(address, id)]);
  return () => host.exec(['kill', stdout.trim()]);
}

/** The IPv4 addresses that a container gets for a name, from `server` or as its resolv.conf says. */
export async function lookUp(host: Host, container: string, name: string, server = ''): Promise<string[]> {
  const output = await runInContainer(host, container, `nslookup -type=a ${name} ${server}`);
  return [...output.matchAll(/^Address: ([\d.]+)$/gm)].map(([, address]) => address!);
}
