import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Host } from '../../../src/lab/hosts/host.js';
import type { Lab } from '../../../src/lab/lab.js';
import { quoteShellCommand } from '../../../src/model/shell-words.js';
import { plainTunnel } from '../../../src/network/kernel/identifiers.js';
import { eventually } from '../eventually.js';
import { onHost } from '../host-firewalls.js';
import { startClient } from '../lab.js';
import { containerOf, onClient } from '../network/firewall-lab.js';
import { inner, vxlan } from '../network/vxlan.js';
import { PacketCapture } from '../packet-capture.js';
import type { Packet } from '../pcap.js';

/** The packets on a network of the lab while `during` runs. The client's own are left out by its MAC address: nodes forward packets with its IP address. */
export async function captureBetweenHosts(lab: Lab, during: () => Promise<unknown>, network = 0): Promise<Packet[]> {
  const capture = await PacketCapture.start(lab.layout.bridgeNamespace, `br${network}`);
  let packets: Packet[];
  try {
    await during();
    const [address] = /[\d.]+(?=\/)/.exec(await onHost(lab.hosts[0]!, `ip -4 -o address show eth${network}`))!;
    await onClient(lab, 'bash', '-c', `echo end-of-capture >/dev/udp/${address}/9`);
    await eventually(() => capture.hasRecorded('end-of-capture'));
  } finally {
    packets = await capture.packets();
  }
  const client = (await onClient(lab, 'cat', `/sys/class/net/eth${network}/address`)).replace(/\W/g, '');
  return packets.filter(({ frame }) => ![0, 6].some((at) => frame.toString('hex', at, at + 6) === client));
}

const markerOf = ({ frame }: Packet) => /<(?:request|response):[\w-]+>/.exec(frame.toString('latin1'))?.[0];

export const markersIn = (packets: Packet[]) => [...new Set(packets.flatMap((one) => markerOf(one) ?? []))].sort();

/** Expects WireGuard's messages at the tunnel's port, and no marker, VXLAN packet or fragment. */
export function assertEncrypted(packets: Packet[]): void {
  const port = 4789;
  const isWireGuard = (one: Packet) => one.port === port && one.frame[42]! <= 4;
  const faults = packets.flatMap((one) => {
    const fault = markerOf(one) ?? (one.isFragment ? 'fragment' : one.port === port && !isWireGuard(one) && 'VXLAN');
    return fault ? `${one.source} > ${one.destination}: ${fault}` : [];
  });
  assert.deepEqual([...new Set(faults)], []);
  assert.ok(packets.some(isWireGuard), 'the capture has no WireGuard message');
}

const sender = `import json, socket, sys, time
while True:
    for source, payload in json.loads(sys.argv[2]):
        with socket.socket(type=socket.SOCK_DGRAM) as udp:
            udp.setsockopt(socket.SOL_IP, socket.IP_TRANSPARENT, 1)
            udp.bind((source, 0))
            udp.sendto(bytes.fromhex(payload), (sys.argv[1], 4789))
    time.sleep(0.02)`;
const receiver = `require('dgram').createSocket('udp4', (text) => require('fs').appendFileSync(process.argv[1], text)).bind(7001)`;

/** The lab's client sends VXLAN packets for the container `client` on the first host, from its own address and from that of the second host. */
export async function startOutsider(lab: Lab) {
  const [first, second] = lab.hosts as [Host, Host];
  const [from, to] = [await containerOf(second, 'client'), await containerOf(first, 'client')];
  const log = join(lab.layout.directory, 'delivered');
  const forget = () => writeFileSync(log, '');
  forget();
  const listen = quoteShellCommand(['nsenter', `--net=${to.namespace}`, process.execPath, '-e', receiver, log]);
  await onHost(first, `setsid ${listen} </dev/null >/dev/null 2>&1 &`);
  const packets = [lab.layout.clientAddress, second.address].map((source) => {
    const frame = inner({ from: from.address, to: to.address, port: 7001, text: `${source}\n` });
    return [source, vxlan(plainTunnel.vni, frame).toString('hex')];
  });
  return {
    ...startClient(lab, ['python3', '-c', sender, first.address, JSON.stringify(packets)]),
    forget,
    /** The source addresses of the packets that have reached the container. */
    delivered: () => [...new Set(readFileSync(log, 'utf8').match(/.+/g))],
  };
}
