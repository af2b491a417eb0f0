import assert from 'node:assert/strict';
import type { Host } from '../../src/lab/hosts/host.js';
import { run } from '../../src/lab/run.js';
import { eventually } from '../helpers/eventually.js';
import {
  api,
  dockerOutput,
  getFromClient,
  networkDifferences,
  relaxedHeartbeat,
  shoal,
  shoalOutput,
  useTestLab,
} from '../helpers/lab.js';
import { converged, nodesOf, nodesReady, runningOf } from '../helpers/service.js';

describe('machines behind one-to-one NAT', function () {
  this.timeout(180_000);
  // The MTU of Google's cloud. The third host has its address itself, and no daemon is told one.
  const lab = useTestLab(3, {
    nats: { node1: 'no-hairpin', node2: 'hairpin' },
    mtu: 1460,
    daemonFlags: ['--advertise-addr='],
  });
  const hosts = () => lab().hosts as [Host, Host, Host];
  const tokenOf = async (role: string) => (await shoalOutput(hosts()[0], 'swarm', 'join-token', '-q', role)).trim();
  const refusalOf = async (host: Host, ...args: string[]) => {
    const { code, stderr } = await shoal(host, 'swarm', ...args);
    assert.equal(code, 1, stderr);
    const { body } = await api<{ Swarm: { LocalNodeState: string } }>(host, 'GET', '/info');
    assert.equal(body.Swarm.LocalNodeState, 'inactive');
    return stderr;
  };

  it('run tasks as the only node, though the NAT does not lead back inside', async () => {
    const [first] = hosts();
    await shoalOutput(first, 'swarm', 'init', relaxedHeartbeat, '--advertise-addr', first.address);
    const create = ['service', 'create', '--detach', '--name', 'alone', '-p', '8081:80', 'shoal/web:1'];
    await shoalOutput(first, ...create);
    await converged(first, 'alone', 1);
    await eventually(async () => ((await getFromClient(lab(), first.address, 8081)) ? undefined : 'no answer'));
    const { stdout } = await first.exec([
      'curl',
      '-sS',
      '--noproxy',
      '*',
      '--max-time',
      '10',
      'http://127.0.0.1:8081/',
    ]);
    assert.match(stdout, /v1/); // through user space
  });

  it('are refused an address that does not lead to them, and are in no cluster then', async () => {
    const [first, second] = hosts();
    const join = ['join', '--token', await tokenOf('worker'), first.address];
    assert.match(
      await refusalOf(second, 'init', '--advertise-addr', first.address),
      /10\.99\.0\.11:2377 belongs to another machine/,
    );
    assert.match(
      await refusalOf(second, ...join, '--data-path-addr', '10.98.2.9'),
      /10\.98\.2\.9 is on the network of eth0, where this machine has 10\.98\.2\.2: .* \(DataPathAddr\)/,
    );
    assert.match(
      await refusalOf(second, ...join, '--advertise-addr', lab().layout.clientAddress),
      /the manager cannot reach this machine at port 2377 of 10\.99\.0\.100 \(.*ECONNREFUSED/,
    );
    assert.equal((await nodesOf(first)).length, 1);
  });

  it('join under the public address that they are given', async () => {
    const [first, second] = hosts();
    const addresses = ['--advertise-addr', second.address, '--data-path-addr', second.address];
    await shoalOutput(second, 'swarm', 'join', '--token', await tokenOf('worker'), ...addresses, first.address);
    assert.equal(await dockerOutput(first, 'node', 'inspect', '-f', '{{.Status.Addr}}', second.name), second.address);
    await shoalOutput(second, 'swarm', 'leave');
    await shoalOutput(first, 'node', 'rm', '--force', second.name);
  });

  it('learn it from the manager otherwise, and work beside a machine without NAT', async () => {
    const [first, second, third] = hosts();
    await shoalOutput(second, 'swarm', 'join', '--token', await tokenOf('manager'), first.address);
    await shoalOutput(third, 'swarm', 'join', '--token', await tokenOf('worker'), second.address);
    await shoalOutput(first, 'network', 'create', '--driver', 'overlay', 'net');
    const create = ['service', 'create', '--detach', '--name', 'web', '--mode', 'global', '--network', 'net'];
    await shoalOutput(first, ...create, '--hostname', '{{.Node.Hostname}}', '-p', '8080:80', 'shoal/web:1');
    await converged(first, 'web', 3);
    const nodes = await nodesOf(first);
    assert.deepEqual(
      nodes.map(({ Description, Status }) => [Description.Hostname, Status.Addr]).sort(),
      hosts().map(({ name, address }) => [name, address]),
    );
  });

  /** Waits until the answers have named the tasks of all hosts. */
  const reachesAll = (from: string, get: () => Promise<string | undefined>) => {
    let answers = '';
    return eventually(async () => {
      answers += (await get()) ?? '';
      const missing = hosts().filter(({ name }) => !answers.includes(name));
      return missing.length === 0 ? undefined : `${from} has not reached ${missing.map(({ name }) => name)}`;
    }, 60_000);
  };
  const publishedPortsWork = async () => {
    for (const { name, address } of hosts())
      await reachesAll(`a client of ${name}`, () => getFromClient(lab(), address, 8080));
  };

  it('lead published ports to the tasks of all nodes, in the kernel and in user space', async () => {
    await publishedPortsWork();
    for (const host of hosts()) {
      const curl = ['curl', '-s', '--noproxy', '*', '--max-time', '5', 'http://127.0.0.1:8080/'];
      await reachesAll(`loopback of ${host.name}`, async () => (await host.exec(curl)).stdout);
    }
  });

  it('carry overlay networks and virtual IPs, with the MTU of their own device', async () => {
    const [first] = hosts();
    for (const { Status } of await runningOf(first, 'web')) {
      const inTask = (script: string) =>
        dockerOutput(first, 'exec', Status.ContainerStatus!.ContainerID, 'sh', '-c', script);
      assert.equal(await inTask('cat /sys/class/net/eth0/mtu'), '1410');
      await reachesAll('a task', () => inTask('for n in 1 2 3; do timeout 5 wget -qO- http://web/; done'));
    }
    for (const host of hosts()) await eventually(() => networkDifferences(host));
  });

  it('keep their tasks through a restart of the daemon, and go on when their private address changes', async () => {
    const [first, second] = hosts();
    const taskIDs = async () => (await runningOf(first, 'web')).map(({ ID }) => ID).sort();
    const before = await taskIDs();
    await first.signalDaemon('SIGTERM');
    await first.startDaemon();
    await nodesReady(first, 3); // both managers are needed for an answer
    await eventually(() => networkDifferences(first));
    await publishedPortsWork();
    assert.deepEqual(await taskIDs(), before);

    const { routerNamespace, routerAddress, privateAddress } = lab().layout.host(2);
    const next = privateAddress.replace(/\d+$/, '7');
    const inRouter = (script: string) => run('ip', ['netns', 'exec', routerNamespace, 'sh', '-ec', script]);
    const readdress = `ip addr flush dev eth0; ip addr add ${next}/24 dev eth0; ip route add default via ${routerAddress}`;
    assert.equal((await second.exec(['sh', '-ec', readdress])).code, 0);
    await inRouter(
      `(echo flush ruleset; nft list ruleset | sed 's/${privateAddress}/${next}/') | nft -f -; conntrack -F`,
    );
    await publishedPortsWork();
  });
});
