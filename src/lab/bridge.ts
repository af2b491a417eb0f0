import { existsSync } from 'node:fs';
import { type ExtraDevice, extraDevices, type HostConditions } from './conditions.js';
import { bridgeOfHost } from './delay.js';
import type { HostLayout, LabLayout } from './layout.js';
import { run, tryRun } from './run.js';

const ipAndTCP_bytes = 40;

const ip = (...args: string[]) => run('ip', args);
const inNamespace = (namespace: string, ...command: string[]) => run('ip', ['netns', 'exec', namespace, ...command]);

function namespaceExists(namespace: string): boolean {
  return existsSync(`/run/netns/${namespace}`);
}

/** Creates the bridge that connects the hosts, in its own namespace, and the external client. */
export async function createBridge(layout: LabLayout, conditions: HostConditions = {}): Promise<void> {
  const { bridgeNamespace: switchNamespace, clientNamespace } = layout;
  const devices = extraDevices(conditions);
  if (!namespaceExists(switchNamespace)) {
    await ip('netns', 'add', switchNamespace);
    // Keeps frames between hosts out of this machine's iptables. The keys only exist when br_netfilter is loaded.
    await tryRun('ip', [
      'netns',
      'exec',
      switchNamespace,
      'sysctl',
      '-qw',
      'net.bridge.bridge-nf-call-iptables=0',
      'net.bridge.bridge-nf-call-ip6tables=0',
      'net.bridge.bridge-nf-call-arptables=0',
    ]);
    // Hosts use the gateway as name server. None runs there, and every query must be refused at once: engines wait 5 s for each lost response.
    await inNamespace(switchNamespace, 'sysctl', '-qw', 'net.ipv4.icmp_ratelimit=0');
    await ip('-n', switchNamespace, 'link', 'set', 'lo', 'up');
    await ip('-n', switchNamespace, 'link', 'add', 'br0', 'type', 'bridge');
    await ip('-n', switchNamespace, 'addr', 'add', `${layout.gatewayAddress}/24`, 'dev', 'br0');
    await ip('-n', switchNamespace, 'link', 'set', 'br0', 'up');
    for (const device of devices) {
      await ip('-n', switchNamespace, 'link', 'add', bridgeFor(device), 'up', 'type', 'bridge');
    }
  }
  if (!namespaceExists(clientNamespace)) {
    await ip('netns', 'add', clientNamespace);
    await ip('-n', clientNamespace, 'link', 'set', 'lo', 'up');
    await connect(layout, clientNamespace, { port: 'portc', mac: '02:99:00:00:01:00' });
    await ip('-n', clientNamespace, 'addr', 'add', `${layout.clientAddress}/24`, 'dev', 'eth0');
    for (const device of devices) await connectExtraDevice(layout, clientNamespace, device, 'client');
  }
}

const bridgeFor = ({ number }: ExtraDevice) => `br${number}`;

/** A veth pair from `port` on the bridge to `device` of a host or the client. */
interface VethPair {
  port: string;
  mac?: string;
  bridge?: string;
  device?: string;
}

async function connect({ bridgeNamespace: switchNamespace }: LabLayout, namespace: string, pair: VethPair) {
  const { port, mac, bridge = 'br0', device = 'eth0' } = pair;
  await ip(
    '-n',
    switchNamespace,
    'link',
    'add',
    port,
    'type',
    'veth',
    'peer',
    'name',
    device,
    ...(mac === undefined ? [] : ['address', mac]),
    'netns',
    namespace,
  );
  await ip('-n', switchNamespace, 'link', 'set', port, 'master', bridge, 'up');
  await ip('-n', namespace, 'link', 'set', device, 'up');
}

/** Connects an additional device and assigns its address. */
async function connectExtraDevice(layout: LabLayout, namespace: string, device: ExtraDevice, host: number | 'client') {
  const address = device.addressOf(host);
  if (address === undefined) return;
  const port = host === 'client' ? `port${device.number}c` : extraPort(device, host);
  await connect(layout, namespace, { port, bridge: bridgeFor(device), device: device.name });
  await ip('-n', namespace, 'addr', 'add', address, 'dev', device.name, ...(address.includes(':') ? ['nodad'] : []));
}

const extraPort = ({ number }: ExtraDevice, host: number) => `port${number}_${host}`;

/** Disables segmentation offload: larger packets, to be split later, would pass a bridge with a smaller MTU. */
async function setMTUs(host: HostLayout, { mtu, pathMTU = mtu }: HostConditions) {
  if (mtu !== undefined) {
    await ip('-n', host.namespace, 'link', 'set', 'eth0', 'mtu', String(mtu), 'gso_max_segs', '1');
  }
  if (pathMTU !== undefined) {
    await ip('-n', host.lab.bridgeNamespace, 'link', 'set', host.bridgePort, 'mtu', String(pathMTU));
  }
}

/** Limits the segment size of the hosts' own TCP connections to the path MTU, as gateways of such networks do. */
async function clampSegmentSize(host: HostLayout, uplink: string, { pathMTU }: HostConditions) {
  if (pathMTU === undefined) return;
  const largestSegment = String(pathMTU - ipAndTCP_bytes);
  const connected = ['proto', 'kernel', 'scope', 'link', 'src', host.address];
  await ip(
    '-n',
    host.namespace,
    'route',
    'change',
    host.lab.subnet,
    'dev',
    uplink,
    ...connected,
    'advmss',
    largestSegment,
  );
}

/** Creates the host's network namespace and connects it to the bridge. */
export async function createHostNetwork(host: HostLayout, conditions: HostConditions = {}): Promise<void> {
  if (namespaceExists(host.namespace)) return;
  await ip('netns', 'add', host.namespace);
  await ip('-n', host.namespace, 'link', 'set', 'lo', 'up');
  if (conditions.nat === undefined) await connectToBridge(host, conditions);
  else await connectThroughNat(host, conditions);
  for (const device of extraDevices(conditions)) await connectExtraDevice(host.lab, host.namespace, device, host.index);
  await inNamespace(host.namespace, 'sysctl', '-qw', 'net.ipv4.ip_forward=1');
}

async function connectToBridge(host: HostLayout, conditions: HostConditions): Promise<void> {
  await connect(host.lab, host.namespace, { port: host.bridgePort, mac: host.mac, bridge: bridgeOfHost(host) });
  await setMTUs(host, conditions);
  const { uplink = 'eth0' } = conditions;
  if (uplink !== 'eth0') {
    await ip('-n', host.namespace, 'link', 'add', uplink, 'address', host.mac, 'type', 'bridge');
    await ip('-n', host.namespace, 'link', 'set', 'eth0', 'master', uplink);
    await ip('-n', host.namespace, 'link', 'set', uplink, 'up');
  }
  await ip('-n', host.namespace, 'addr', 'add', `${host.address}/24`, 'dev', uplink);
  await clampSegmentSize(host, uplink, conditions);
  await ip('-n', host.namespace, 'route', 'add', 'default', 'via', host.lab.gatewayAddress);
}

/** A router takes the host's place on the bridge, and its address. */
async function connectThroughNat(host: HostLayout, conditions: HostConditions): Promise<void> {
  const { namespace, routerNamespace: router, address, privateAddress, routerAddress } = host;
  const { mtu = 1500 } = conditions;
  await ip('netns', 'add', router);
  await connect(host.lab, router, { port: host.bridgePort, mac: host.mac, bridge: bridgeOfHost(host) });
  await ip('-n', router, 'link', 'add', 'lan', 'up', 'type', 'veth', 'peer', 'name', 'eth0', 'netns', namespace);
  for (const device of ['eth0', 'lan']) await ip('-n', router, 'link', 'set', device, 'mtu', String(mtu));
  await ip('-n', router, 'addr', 'add', `${address}/24`, 'dev', 'eth0');
  await ip('-n', router, 'addr', 'add', `${routerAddress}/24`, 'dev', 'lan');
  await ip('-n', router, 'route', 'add', 'default', 'via', host.lab.gatewayAddress);
  await inNamespace(router, 'sysctl', '-qw', 'net.ipv4.ip_forward=1');
  const backInside = conditions.nat === 'hairpin' ? '' : `iifname lan ip daddr ${address} drop;`;
  const rules = `table ip nat {
    chain arriving { type nat hook prerouting priority -100; ${backInside} ip daddr ${address} dnat to ${privateAddress}; }
    chain leaving { type nat hook postrouting priority 100; ip saddr ${privateAddress} snat to ${address}; }
  }`;
  await inNamespace(router, 'nft', rules);
  await ip('-n', namespace, 'link', 'set', 'eth0', 'up');
  await setMTUs(host, conditions);
  await ip('-n', namespace, 'addr', 'add', `${privateAddress}/24`, 'dev', 'eth0');
  await ip('-n', namespace, 'route', 'add', 'default', 'via', routerAddress);
}

export async function removeHostNetwork(host: HostLayout, conditions: HostConditions = {}): Promise<void> {
  await tryRun('ip', ['netns', 'del', host.namespace]);
  if (conditions.nat !== undefined) await tryRun('ip', ['netns', 'del', host.routerNamespace]);
  const ports = [host.bridgePort, ...extraDevices(conditions).map((device) => extraPort(device, host.index))];
  for (const port of ports) await tryRun('ip', ['-n', host.lab.bridgeNamespace, 'link', 'del', port]); // otherwise the names stay in use until the kernel has removed the namespace
}

/** Disconnects or reconnects the host at the bridge. The host's own link stays up. */
export async function setHostLink(host: HostLayout, isUp: boolean): Promise<void> {
  await ip('-n', host.lab.bridgeNamespace, 'link', 'set', host.bridgePort, isUp ? 'up' : 'down');
}

/** Removes the bridge and the external client. */
export async function removeNetwork(layout: LabLayout): Promise<void> {
  for (const namespace of [layout.clientNamespace, layout.bridgeNamespace]) {
    if (namespaceExists(namespace)) await tryRun('ip', ['netns', 'del', namespace]);
  }
}
