import assert from 'node:assert/strict';
import type { Host } from '../../src/lab/hosts/host.js';
import { tryRun } from '../../src/lab/run.js';
import { eventually } from '../helpers/eventually.js';
import { docker, dockerOutput, formCluster, shoal, useTestLab } from '../helpers/lab.js';
import { converged, nodesReady } from '../helpers/service.js';

const size = 200_000;
const server = `mkdir /tmp/files; head -c ${size} /dev/zero >/tmp/files/large; exec httpd -f -p 80 -h /tmp/files`;
/** A firewall as ufw has it by default, open for what nodes need. It is of nftables, the engine's rules are not. */
const firewall = `iptables -A INPUT -i lo -j ACCEPT && iptables -A INPUT -p icmp -j ACCEPT
for chain in INPUT FORWARD; do iptables -A $chain -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT; done
iptables -A INPUT -p tcp --dport 2377 -j ACCEPT && iptables -A INPUT -p udp --dport 4789 -j ACCEPT
iptables -P INPUT DROP && iptables -P FORWARD DROP`;

/** Where the cluster's networks would be first. */
const lans = ['lan0=10.0.0.11/24', 'lan1=10.0.1.11/24'];

describe('machines with a firewall, jumbo frames on a path without, a bridge, LANs in 10.0.0.0/8, and two kinds of iptables', function () {
  this.timeout(180_000);
  const daemonFlags = ['--data-plane', 'kernel'];
  const lab = useTestLab(2, {
    mtu: 9000,
    pathMTU: 1500,
    uplink: 'br-ex',
    addresses: lans,
    legacyFirewall: true,
    daemonFlags,
  });
  const host = (at: number) => lab().hosts[at] as Host;
  const must = (...args: string[]) => dockerOutput(host(0), ...args);
  const onHost = async (at: number, ...command: string[]) => (await host(at).exec(command)).stdout;

  before(async () => {
    for (const at of [0, 1]) await onHost(at, 'sh', '-c', firewall);
    await formCluster(lab(), 1);
    await nodesReady(host(0), 2);
    await must('network', 'create', '-d', 'overlay', 'inner');
    const service = (name: string, node: string, ...more: string[]) =>
      must(
        'service',
        'create',
        '-d',
        '--name',
        name,
        '--network',
        'inner',
        '--constraint',
        `node.hostname==${node}`,
        ...more,
      );
    await service('files', 'node2', '-p', '8080:80', '--stop-signal', 'SIGKILL', 'shoal/web:1', 'sh', '-c', server);
    await service('caller', 'node1', 'shoal/web:1', 'sleep', '10000');
    await converged(host(0), 'files', 1);
    await converged(host(0), 'caller', 1);
  });

  it('carry large answers over a network of the cluster', async () => {
    const [caller = ''] = (await docker(host(0), 'engine', 'ps', '-q', '--filter', 'name=^caller')).stdout.split('\n');
    for (const name of ['files', 'tasks.files']) {
      await eventually(async () => {
        const fetch = `timeout 5 wget -q -O - http://${name}/large | wc -c`;
        const { stdout, stderr } = await docker(host(0), 'engine', 'exec', caller, 'sh', '-c', fetch);
        return Number(stdout) === size ? undefined : `${name}: ${stdout}${stderr}`;
      });
    }
  });

  it('carry large answers through a published port, whichever node is asked', async () => {
    for (const { address } of lab().hosts) {
      await eventually(async () => {
        const url = `http://${address}:8080/large`;
        const fetch = ['sh', '-c', `timeout 5 busybox wget -q -O - ${url} | wc -c`];
        const [program = '', ...args] = [...lab().clientPrefix(), ...fetch];
        const { stdout } = await tryRun(program, args);
        return Number(stdout) === size ? undefined : `${url}: ${stdout}`;
      });
    }
  });

  it('keep their own networks: those of the cluster have other addresses, and are refused where they have the same', async () => {
    const subnet = '{{range .IPAM.Config}}{{.Subnet}}{{end}}';
    assert.equal(await must('network', 'inspect', '-f', subnet, 'inner'), '10.1.0.0/24');
    const { stderr } = await shoal(host(0), 'network', 'create', '-d', 'overlay', '--subnet=10.0.1.0/24', 'same');
    assert.match(
      stderr,
      /subnet 10\.0\.1\.0\/24 overlaps addresses that hosts use.*: node1 \(10\.0\.1\.0\/24\), node2/,
    );
    await must('service', 'create', '-d', '--name', 'lost', '--network', 'same', 'shoal/web:1');
    await eventually(async () => {
      const errors = await must('service', 'ps', '--no-trunc', '--format', '{{.Error}}', 'lost');
      const reason = 'network same: subnet 10.0.1.0/24 overlaps 10.0.1.0/24, which this host uses on lan1';
      return errors.includes(reason) ? undefined : errors;
    });
    for (const address of ['10.0.0.12', '10.0.1.12']) {
      assert.match(await onHost(0, 'busybox', 'ping', '-c', '1', '-W', '5', address), / 0% packet loss/);
    }
    await must('service', 'rm', 'lost');
  });

  it('are left without a rule of ours when the daemon stops', async () => {
    const listed = () => onHost(1, 'sh', '-c', 'iptables-legacy -S; iptables-nft -S');
    const ours = (await listed()).split('\n').filter((line) => line.includes('0x53000000/0xff000000 -j ACCEPT'));
    assert.deepEqual(ours.map((line) => line.split(' ')[1]).sort(), ['DOCKER-USER', 'FORWARD', 'FORWARD', 'INPUT']);
    await docker(host(1), 'cluster', 'swarm', 'leave');
    await eventually(async () => {
      const rules = await listed();
      return rules.includes('--mark 0x53') ? rules : undefined;
    });
  });
});
