import { parseArgs } from 'node:util';
import type { Host } from '../src/lab/hosts/host.js';
import { Lab } from '../src/lab/lab.js';
import { eventually } from '../test/helpers/eventually.js';
import { onHost } from '../test/helpers/host-firewalls.js';
import { formCluster, shoalOutput } from '../test/helpers/lab.js';
import { containerOf } from '../test/helpers/network/firewall-lab.js';
import { median, printTable } from './figures.js';

/** Where iperf3 runs on a host. */
interface Endpoint {
  namespace: string;
  address: string;
}

/** One TCP connection between containers on an overlay network with node encryption, against WireGuard set up by hand between the same hosts. */
export async function run(args: string[]): Promise<void> {
  const options = { rounds: { type: 'string', default: '7' }, seconds: { type: 'string', default: '4' } } as const;
  const { values } = parseArgs({ args, options });
  const lab = await Lab.up({ name: 'bwg', hosts: 2, sharedEngine: undefined, engineFlags: [], daemonFlags: [] });
  const [sender, receiver] = lab.hosts as [Host, Host];
  const onBoth = (find: (host: Host) => Promise<Endpoint>) => Promise.all([find(sender), find(receiver)]);
  try {
    await onHost(sender, 'iperf3 --version && wg --version');
    await formCluster(lab, 1);
    for (const command of [
      'swarm update --node-encryption on',
      'network create --driver overlay net',
      'service create --name idle --mode global --network net shoal/web:1',
    ])
      await shoalOutput(sender, ...command.split(' '));
    const sides = [
      { name: 'by hand, between hosts', ends: await connectByHand(sender, receiver) },
      { name: 'by hand, between containers', ends: await onBoth(startRoutedContainer) },
      { name: 'Shoal, between containers', ends: await onBoth((host) => containerOf(host, 'idle')) },
    ].map((side) => ({ ...side, rates: [] as number[] }));
    for (const { ends } of sides) {
      await runAt(receiver, ends[1], 'iperf3 --server --daemon');
      await eventually(async () => (await runAt(receiver, ends[1], 'ss -Hltn sport = 5201')) !== '', 'iperf3');
    }
    for (let round = 0; round < Number(values.rounds); round++) {
      for (const { ends, rates } of round % 2 === 0 ? sides : [...sides].reverse()) {
        const client = `iperf3 --json --connect-timeout 10000 --omit 1 --time ${values.seconds} --client ${ends[1].address}`;
        const { end, error } = JSON.parse(await runAt(sender, ends[0], client));
        if (error) throw new Error(`${client}: ${error}`);
        rates.push(end.sum_received.bits_per_second / 1e6);
      }
    }
    const isInKernel = (await onHost(sender, 'ip link show type wireguard')).includes('shw0');
    printTable(
      [isInKernel ? "the kernel's WireGuard" : 'wireguard-go', 'Mbit/s', 'lowest', 'highest', 'Shoal ÷ this'],
      sides.map(({ name, rates }) => [
        name,
        ...[median(rates), Math.min(...rates), Math.max(...rates)].map((rate) => rate.toFixed(0)),
        median(rates.map((rate, round) => sides.at(-1)!.rates[round]! / rate)).toFixed(2),
      ]),
    );
  } finally {
    await lab.down();
  }
}

const runAt = (host: Host, { namespace }: Endpoint, command: string) =>
  onHost(host, `nsenter --net=${namespace} ${command}`);

/** Host N has 192.168.200.N, and its containers have 192.168.N.0/24. */
async function connectByHand(one: Host, other: Host): Promise<[Endpoint, Endpoint]> {
  for (const host of [one, other]) await onHost(host, 'umask 077; wg genkey >/run/wg0.key');
  const connect = async (host: Host, peer: Host) => {
    const [address, containers] = [`192.168.200.${host.index}`, `192.168.${peer.index}.0/24`];
    const key = await onHost(peer, 'wg pubkey </run/wg0.key');
    await onHost(
      host,
      `set -e
ip link add wg0 type wireguard || wireguard-go wg0
wg set wg0 listen-port 51820 private-key /run/wg0.key peer ${key} endpoint ${peer.address}:51820 allowed-ips 192.168.200.${peer.index},${containers}
ip address add ${address}/24 dev wg0
ip link set wg0 mtu 1420 up
ip route add ${containers} dev wg0`,
    );
    return { namespace: '/proc/1/ns/net', address };
  };
  return Promise.all([connect(one, other), connect(other, one)]);
}

async function startRoutedContainer(host: Host): Promise<Endpoint> {
  const [docker, address] = [`docker -H unix://${host.engineSocket}`, `192.168.${host.index}.2`];
  const options = '-o com.docker.network.driver.mtu=1420 -o com.docker.network.bridge.enable_ip_masquerade=false';
  await onHost(host, `${docker} network create --subnet 192.168.${host.index}.0/24 ${options} routed`);
  await onHost(host, `${docker} run --detach --name routed --network routed --ip ${address} shoal/web:1`);
  await onHost(host, 'iptables -I DOCKER-USER -i wg0 -j ACCEPT && iptables -t raw -I PREROUTING -i wg0 -j ACCEPT');
  return { namespace: `/proc/${await onHost(host, `${docker} inspect -f '{{.State.Pid}}' routed`)}/ns/net`, address };
}
