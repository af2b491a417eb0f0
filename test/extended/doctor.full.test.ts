import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Host } from '../../src/lab/hosts/host.js';
import type { NamespaceHost } from '../../src/lab/hosts/namespace-host.js';
import { run } from '../../src/lab/run.js';
import type { Diagnosis } from '../../src/model/types.js';
import { eventually } from '../helpers/eventually.js';
import { onHost } from '../helpers/host-firewalls.js';
import { api, formCluster, shoal, shoalOutput, useTestLab } from '../helpers/lab.js';
import { converged, nodesReady } from '../helpers/service.js';

describe('shoal doctor on three hosts, the third behind NAT', function () {
  this.timeout(180_000);
  const lab = useTestLab(3, { clock: '+0', nats: { 3: 'no-hairpin' } });
  let manager: Host;
  let worker: NamespaceHost;
  let third: Host;
  before(() => {
    [manager, worker, third] = lab().hosts as [Host, NamespaceHost, Host];
  });
  const cleanups: (() => unknown)[] = [];
  afterEach(async () => {
    for (const cleanup of cleanups.splice(0).reverse()) await cleanup();
  });

  const layoutOf = (host: Host) => lab().layout.host(host.index);
  const onSwitch = (...command: string[]) => run('ip', ['netns', 'exec', lab().layout.bridgeNamespace, ...command]);
  async function breakHost(host: Host, command: string, undo: string): Promise<void> {
    await onHost(host, command);
    cleanups.push(() => onHost(host, undo));
  }
  const dropOn = (host: Host, hook: string, match: string) =>
    breakHost(
      host,
      `nft 'table inet own { chain rules { type filter hook ${hook} priority 0; ${match} drop; }; }'`,
      'nft delete table inet own',
    );

  /** Runs it on the host, and expects exactly these findings, as `code node`. */
  async function expectFindings(host: Host, ...expected: string[]): Promise<Diagnosis> {
    const flags = `--state-dir ${layoutOf(host).stateDirectory} --engine-socket ${host.engineSocket}`;
    const { code, stdout, stderr } = await host.exec(['shoal', 'doctor', '--format=json', `--daemon-flags=${flags}`]);
    assert.notEqual(stdout, '', stderr);
    const diagnosis: Diagnosis = JSON.parse(stdout);
    const shown = JSON.stringify([diagnosis.Findings, diagnosis.Checks.filter(({ State }) => State === 'unknown')]);
    assert.deepEqual(
      diagnosis.Findings.map(({ Code, Node }) => `${Code} ${Node}`.trim()).sort(),
      expected.sort(),
      shown,
    );
    assert.ok(diagnosis.Findings.every(({ Cause, Fix }) => Cause !== '' && Fix !== ''));
    assert.equal(code, expected.length > 0 ? 1 : 0, shown);
    return diagnosis;
  }
  const runCommands = ({ Findings }: Diagnosis) =>
    Promise.all(
      Findings.map(({ Node, Command }) => onHost(lab().hosts.find(({ name }) => name === Node)!, Command || 'false')),
    );
  const statesOf = ({ Checks }: Diagnosis, name: string) =>
    [...new Set(Checks.filter(({ Name }) => Name === name).map(({ State }) => State))].sort().join();
  const awaitProblem = (code: string) =>
    eventually(
      async () => JSON.stringify((await api(manager, 'GET', '/shoal/status')).body).includes(code),
      code,
      90_000,
    );
  async function awaitRecovery(): Promise<void> {
    await nodesReady(manager, 3);
    await converged(manager, 'web', 2);
  }

  it('finds nothing on a healthy machine before it joins, and skips the paths', async () => {
    assert.equal(statesOf(await expectFindings(worker), 'tunnel'), 'skipped');
  });

  it('names the programs that use the ports before joining', async () => {
    const script = `require("net").createServer().listen(2377); require("dgram").createSocket("udp4").bind(4789)`;
    const boundPorts = async () => (await onHost(worker, 'ss -lntu')).match(/:(2377|4789)\b/g)?.length ?? 0;
    cleanups.push(() => eventually(async () => (await boundPorts()) === 0, 'the ports are free again'));
    await breakHost(
      worker,
      `${process.execPath} -e '${script}' >/dev/null 2>&1 & echo $! >/run/other.pid`,
      'kill $(cat /run/other.pid)',
    );
    await eventually(async () => (await boundPorts()) === 2, 'the ports are bound');
    const pid = await onHost(worker, 'cat /run/other.pid');
    for (const output of await runCommands(
      await expectFindings(worker, 'port-unavailable node2', 'port-unavailable node2'),
    ))
      assert.ok(output.includes(`pid=${pid},`), output);
  });

  it("accepts a tunnel port that is shared with another VXLAN interface, such as Docker Swarm's", async () => {
    await breakHost(worker, 'ip link add other up type vxlan id 4097 dstport 4789', 'ip link del other');
    await expectFindings(worker);
    assert.doesNotMatch(await onHost(worker, 'ip link'), /shvd/);
  });

  it('opens a closed port before joining, and accepts one that is open to a subnet', async () => {
    const rules = 'iptables -P INPUT DROP; iptables -A INPUT -s 10.7.0.0/24 -p tcp --dport 2377 -j ACCEPT';
    await breakHost(worker, rules, 'iptables -P INPUT ACCEPT; iptables -F INPUT');
    await runCommands(await expectFindings(worker, 'firewall-drops node2'));
    await expectFindings(worker);
  });

  it('finds nothing in a new cluster, from all nodes at once, and leaves no table behind', async () => {
    await formCluster(lab(), 1);
    await nodesReady(manager, 3);
    for (const diagnosis of await Promise.all(lab().hosts.map((host) => expectFindings(host))))
      for (const name of ['cluster-port', 'tunnel', 'mtu', 'clock']) assert.equal(statesOf(diagnosis, name), 'ok');
    for (const host of lab().hosts) assert.doesNotMatch(await onHost(host, 'nft list tables'), /doctor/);
    assert.match((await shoal(manager, 'doctor', '--node', 'nowhere')).stderr, /node nowhere not found/);
    assert.match((await shoal(worker, 'doctor', '--node', 'node1')).stderr, /only a manager/);
  });

  it("names a provider's firewall that drops VXLAN in one direction, before there is any tunnel", async () => {
    const hook = `type filter hook ingress device ${layoutOf(worker).bridgePort} priority 0`;
    await onSwitch('nft', `table netdev provider { chain rules { ${hook}; udp dport 4789 drop; }; }`);
    cleanups.push(() => onSwitch('nft', 'delete table netdev provider'));
    const [finding] = (await expectFindings(manager, 'tunnel-blocked node2')).Findings;
    assert.equal(finding!.Message, 'VXLAN packets (4789/udp) from node2 do not reach node1, node3');
    assert.match(finding!.Cause, /lost in the network/);
  });

  it('finds nothing in a cluster with a service, and writes a report without its secrets', async () => {
    await onHost(manager, 'echo planted1 | shoal secret create key - && shoal network create -d overlay net');
    await onHost(manager, 'shoal node update --label-add a=planted2 node2');
    await onHost(
      manager,
      'shoal service create -d --name web --replicas 2 --constraint node.hostname!=node2 --network net -p 8080:80 --secret key -e A=planted3 --label a=planted4 shoal/web:1',
    );
    await converged(manager, 'web', 2);
    const file = join(layoutOf(manager).directory, 'report.json');
    assert.match(await shoalOutput(manager, 'doctor', '--report', file), /^tunnel +ok +6 paths$.*No problems found/ms);
    const report = readFileSync(file, 'utf8');
    assert.equal(JSON.parse(report).Machines.length, 3);
    assert.doesNotMatch(report, /planted|cGxhbnRlZD|SWMTKN|PRIVATE KEY|\*\*\*/);
  });

  it('opens the tunnel port in a host firewall', async () => {
    await dropOn(third, 'input', 'udp dport 4789');
    await runCommands(await expectFindings(manager, 'tunnel-blocked node3'));
    await expectFindings(manager);
  });

  it('opens the cluster port of a worker, which only that worker can explain', async () => {
    await dropOn(worker, 'input', 'tcp dport 2377');
    assert.equal(statesOf(await expectFindings(manager, 'cluster-port-blocked node2'), 'engine'), 'ok,unknown');
    await runCommands(await expectFindings(worker, 'cluster-port-blocked node2'));
    await expectFindings(worker);
  });

  it('names a firewall that drops outgoing VXLAN', async () => {
    await dropOn(worker, 'output', 'udp dport 4789');
    assert.match((await expectFindings(worker, 'tunnel-blocked node2')).Findings[0]!.Cause, /node2 cannot send/);
  });

  it('names a tunnel that carries nothing although its port is open', async () => {
    await dropOn(worker, 'output', 'oifname shv0');
    await expectFindings(manager, 'tunnel-broken node2');
  });

  it("names a NAT that replaces the source of a node's tunnel packets", async () => {
    await breakHost(
      worker,
      `nft 'table ip own { chain rules { type filter hook postrouting priority 300; udp dport 4789 ip saddr set 10.99.0.77; }; }'`,
      'nft delete table ip own',
    );
    await expectFindings(manager, 'tunnel-source-unknown node2');
  });

  it('opens a firewall that drops forwarded packets', async () => {
    await dropOn(worker, 'forward', '');
    await runCommands(await expectFindings(manager, 'firewall-drops node2'));
    await expectFindings(manager);
  });

  it('lowers an MTU that the path does not carry', async () => {
    const hook = `type filter hook ingress device ${layoutOf(worker).bridgePort} priority 0`;
    await onSwitch('nft', `table netdev path { chain rules { ${hook}; ip protocol udp ip length > 1400 drop; }; }`);
    cleanups.push(
      () => onHost(worker, 'ip link set eth0 mtu 1500'),
      () => onSwitch('nft', 'delete table netdev path'),
    );
    const diagnosis = await expectFindings(manager, 'mtu-too-large node2');
    assert.match(diagnosis.Findings[0]!.Command, / mtu 1400$/);
    await runCommands(diagnosis);
    // Now its interface refuses the large packets of the others.
    for (const host of [manager, third]) cleanups.push(() => onHost(host, 'ip link set eth0 mtu 1500'));
    await runCommands(await expectFindings(manager, 'mtu-too-large node1', 'mtu-too-large node3'));
    await expectFindings(manager);
  });

  it('names a wrong clock', async () => {
    const setClock = async (offset_s: number) => {
      worker.setClock(`+${offset_s}`);
      const isSet = async () => (await shoal(manager, 'doctor')).stdout.includes('clock-offset') === offset_s > 0;
      await eventually(isSet, 'the daemon has read its offset', 60_000);
    };
    cleanups.push(() => setClock(0));
    await setClock(300);
    assert.match((await expectFindings(manager, 'clock-offset node2')).Findings[0]!.Message, /300 s ahead/);
  });

  it('names a missing program', async () => {
    const path = await onHost(worker, 'command -v conntrack');
    await breakHost(worker, `mount --bind /dev/null ${path}`, `umount ${path}`);
    await worker.signalDaemon('SIGTERM');
    cleanups.unshift(
      awaitRecovery,
      () => worker.startDaemon(),
      () => worker.signalDaemon('SIGTERM'),
    );
    const expected = ['tool-missing node2', 'user-space-balancing node2'];
    await expectFindings(worker, 'daemon-not-running node2', ...expected);
    await worker.startDaemon();
    await awaitRecovery();
    await expectFindings(manager, ...expected);
  });

  it('names a full disk', async () => {
    const { stateDirectory: path } = layoutOf(worker);
    cleanups.push(() => eventually(async () => (await shoal(manager, 'doctor')).code === 0, 'it has room', 60_000));
    const full = `${path}-full`; // filled first, because the daemon may write at any moment
    await breakHost(
      worker,
      `mkdir ${full} && mount -t tmpfs -o size=1m full ${full} && fallocate -l 1M ${full}/file && mount --bind ${full} ${path} && umount ${full}`,
      `umount ${path}`,
    );
    assert.match((await runCommands(await expectFindings(manager, 'disk-low node2')))[0]!, /100%/);
  });

  it('names an engine that has stopped', async () => {
    await worker.killEngine();
    cleanups.push(awaitRecovery, () => worker.startEngine());
    await expectFindings(manager, 'engine-unavailable node2');
  });

  it('names a daemon that hangs', async () => {
    await worker.signalDaemon('SIGSTOP');
    cleanups.push(awaitRecovery, () => worker.signalDaemon('SIGCONT'));
    await expectFindings(worker, 'daemon-not-running node2');
    await awaitProblem('node-down');
    await expectFindings(manager, 'node-unresponsive node2', 'node-down node2');
  });

  it('tells a worker that its manager has stopped, and a manager that it is locked', async () => {
    const [key] = /SWMKEY\S+/.exec(await shoalOutput(manager, 'swarm', 'update', '--autolock'))!;
    const keyFile = join(layoutOf(manager).stateDirectory, 'certificates/swarm-node.pem');
    await eventually(() => !readFileSync(keyFile, 'utf8').includes('BEGIN PRIVATE KEY'));
    await manager.signalDaemon('SIGTERM');
    assert.equal(
      statesOf(await expectFindings(worker, 'cluster-port-refused node2', 'node-not-ready node2'), 'tunnel'),
      'unknown',
    );
    await manager.startDaemon();
    const [finding] = (await expectFindings(manager, 'manager-locked node1')).Findings;
    await onHost(manager, `echo ${key} | ${finding!.Command}`);
    await eventually(async () => (await shoal(manager, 'doctor')).code === 0, 'all nodes are back', 90_000);
  });

  it('names the cause of a lost quorum', async () => {
    await shoalOutput(manager, 'node', 'promote', 'node3');
    await awaitProblem('two-managers');
    await eventually(async () => (await api(third, 'HEAD', '/shoal/readyz')).status === 200, 'it votes', 60_000);
    await third.partition();
    await awaitProblem('no-leader');
    const { stdout } = await shoal(manager, 'doctor');
    assert.match(stdout, /from node1, node2 do not reach node3 \[cluster-port-blocked\].*\[no-leader\]/s);
  });
});
