import assert from 'node:assert/strict';
import { gatewayDnsPort } from '../../../src/network/dns/resolv-conf.js';
import { NftCounters } from '../../../src/network/tools/nft-counters.js';
import { eventually } from '../eventually.js';
import { httpProxyContract } from './http-proxy.js';
import { httpRulesContract } from './http-rules.js';
import { KernelCluster } from './kernel-cluster.js';
import type { Machine } from './machine.js';
import { clientAddress, nodeAddress, webAddress } from './namespace-network.js';
import { nodeEncryptionContract } from './node-encryption.js';
import { route, service, tunnelSubnet, virtualIPs } from './topology.js';
import { tunnelFilterContract } from './tunnel-filter.js';

const entry = nodeAddress(1);

/**
 * Sends traffic through every kind of rule. The tests share one cluster, and run in this order. `version`: of a reference kernel, which must
 * support everything; any other may lack IPsec.
 */
export function kernelContract(boot: () => Promise<Machine>, version?: string): void {
  let machine: Machine;
  let cluster: KernelCluster;
  before(async function () {
    this.timeout(480_000); // the first run downloads the kernel
    machine = await boot();
    if (version) assert.equal(/^\d+\.\d+/.exec(await machine.run('', 'uname -r'))?.[0], version);
    cluster = new KernelCluster(machine);
    await cluster.start();
  });
  afterEach(() => cluster.coverage.withoutTraffic()); // before the trace's buffer is full
  after(() => machine?.stop());

  const visit = (port: number, protocol = 'tcp') => cluster.reach('client', entry, port, protocol);
  const seenBy = (...nodes: number[]) => nodes.map((node) => `web${node} from ${clientAddress}`);
  const visitThrice = async (port: number, protocol = 'tcp') =>
    [await visit(port, protocol), await visit(port, protocol), await visit(port, protocol)].sort();

  it('balances TCP and UDP over local and remote tasks, which see the client’s address', async () => {
    await cluster.publish(route(8080, [1, 2, 3]), route(8080, [1, 2, 3], { Protocol: 'udp' }));
    for (const protocol of ['tcp', 'udp', 'udp without checksum'])
      assert.deepEqual(await visitThrice(8080, protocol), seenBy(1, 2, 3));
  });

  it('leads nodes to the ports of tasks, and nobody else', async () => {
    await machine.ip('client', `route add ${webAddress} via ${nodeAddress(2)}`);
    await cluster.assertDropped('client', webAddress, 80);
    assert.equal(await cluster.reach('node1', webAddress, 80), `web1 from ${entry}`);
    for (const node of [2, 3]) {
      for (const address of [`246.196.0.${node}`, nodeAddress(node)])
        assert.equal(await cluster.reach('node1', address, 60_080), `web${node} from ${entry}`);
      await cluster.assertRefused('client', nodeAddress(node), 60_080);
    }
  });

  it('closes a published port by a rule in DOCKER-USER', async () => {
    await machine.run('node1', 'iptables -I DOCKER-USER -p tcp --dport 8080 -j DROP');
    await cluster.assertDropped('client', entry, 8080);
    await machine.run('node1', 'iptables -D DOCKER-USER -p tcp --dport 8080 -j DROP');
  });

  it('serves sticky clients, canaries, source NAT, single addresses and ranges of ports', async () => {
    await cluster.publish(
      route(8081, [1, 2], { Sticky: true }),
      route(8082, [1, 2], { Canaries: { TaskIDs: ['web2'], Percent: 50 } }),
      route(8083, [2], { UsesSourceNat: true }),
      route(8084, [1], { HostIPs: [entry] }),
      ...Array.from({ length: 257 }, (_, at) => route(9000 + at, [2], { ServiceID: 'range' })),
    );
    assert.equal(new Set(await visitThrice(8081)).size, 1);
    const seen = new Set<string>();
    await eventually(async () => seen.add(await visit(8082)).size === 2, 'the canary and the other task are reached');
    assert.match(await visit(8083), /^web2 from (246\.196\.0|192\.0\.2)\.1$/);
    assert.deepEqual([await visit(8084), await visit(9256)], seenBy(1, 2));
    assert.match(await cluster.reach('app1', entry, 9000), /^web2 /);
  });

  it('hides the refusals of a task that starts, and counts later ones', async () => {
    await cluster.publish(route(8085, [1], { TargetPort: 81 }));
    await cluster.assertDropped('client', entry, 8085);
    await cluster.passTime();
    await cluster.assertRefused('client', entry, 8085);
    assert.equal((await new NftCounters(cluster.toolsOf('node1'), 'ip').increases()).get('refused_tcp_8085'), 1);
  });

  it('keeps a half-closed connection for an hour, also to a task on the host’s network', async () => {
    const onHost = { ...route(0, [1]).Endpoints[0]!, ContainerAddress: '', Port: 8000 };
    await machine.call('node1', 'listen', onHost.Port);
    await cluster.publish(route(8090, [1]), route(8091, [], { Endpoints: [onHost] }));
    for (const port of [8090, 8091]) {
      const { closeClientSide, respond } = await cluster.connect('client', entry, port);
      await closeClientSide();
      assert.equal(await respond('late'), 'late');
      assert.match(await machine.run('node1', `conntrack -L -p tcp --dport ${port}`), / 3\d{3} (FIN|CLOSE)_WAIT/);
    }
  });

  it('connects the containers of a network over IPv4 and IPv6, and isolates them from others', async () => {
    for (const protocol of ['tcp', 'udp']) {
      assert.equal(await cluster.reach('app1', virtualIPs[0], 80, protocol), 'app2 from 10.0.1.2');
      assert.equal(await cluster.reach('app1', virtualIPs[1], 80, protocol), 'app2 from fd00:1::2');
    }
    await cluster.assertDropped('app1', '10.0.2.2', 80);
    await cluster.assertDropped('web1', '10.0.1.2', 80);
    await cluster.assertRefused('node1', '246.196.0.2', 9);
  });

  it('avoids an unhealthy task, and refuses or holds the clients of a service without tasks', async () => {
    const healthy = service('app');
    const unhealthy = { ...healthy.Endpoints[0]!, TaskID: 'app3', Address: '10.0.1.9', Address6: '', Hostname: 'app' };
    await cluster.nodes[0]!.apply(cluster.topologyWith({ ...healthy, Endpoints: [unhealthy, healthy.Endpoints[1]!] }));
    await machine.ip('app1', 'route add 10.0.1.9 via 10.0.1.1'); // no container has that address
    assert.equal(await cluster.reach('app1', '10.0.1.9', 80), 'app2 from 10.0.1.2');
    await cluster.setService(service('app', {}, {}, { Serving: false }));
    await cluster.assertRefused('app1', virtualIPs[0], 80);
    await cluster.setService(service('app', { StartsOnDemand: true }, {}, { Serving: false }));
    await cluster.assertDropped('app1', virtualIPs[0], 80);
    assert.deepEqual((await cluster.nodes[0]!.traffic.takeTraffic(new Set())).awaited, ['app']);
    await cluster.setService();
  });

  it('holds the clients of a published port until the successor comes, which sees their addresses', async () => {
    const held = { HoldsClients: true };
    await cluster.publish(route(8092, [], held), route(8093, [], { ...held, HostIPs: [entry] }));
    const waiting = visit(8092);
    await cluster.assertDropped('client', entry, 8093);
    await cluster.assertDropped('node1', entry, 8092);
    assert.deepEqual(await cluster.nodes[0]!.verify(), []);
    await cluster.publish(route(8092, [2], held), route(8093, []));
    assert.deepEqual([await waiting], seenBy(2));
    await cluster.assertRefused('client', entry, 8093);
  });

  it('holds the clients of a virtual IP, except the tasks of its own service', async () => {
    const held = service('app', { HoldsClients: true }, {}, { Serving: false });
    await cluster.setService(held);
    for (const address of virtualIPs) await cluster.assertRefused('app1', address, 80);
    await cluster.setService({ ...held, Endpoints: held.Endpoints.slice(1) });
    const waiting = cluster.reach('app1', virtualIPs[0], 80);
    for (const address of virtualIPs) await cluster.assertDropped('app1', address, 80);
    await cluster.setService();
    assert.equal(await waiting, 'app2 from 10.0.1.2');
  });

  it('leads DNS queries to the daemon', async () => {
    await machine.call('node1', 'listen', gatewayDnsPort);
    await cluster.nodes[0]!.divertQueries([
      { sources: [webAddress], server: '192.0.2.53', gateway: '10.0.1.1', address: '10.0.1.2' },
    ]);
    for (const protocol of ['tcp', 'udp'])
      assert.equal(await cluster.reach('app1', '10.0.1.1', 53, protocol), 'node1 from 10.0.1.2');
    assert.equal(await cluster.reach('web1', '192.0.2.53', 53), `node1 from ${webAddress}`);
  });

  httpRulesContract(() => cluster);
  httpProxyContract(() => cluster);
  tunnelFilterContract(() => cluster);

  it('bypasses the tunnel once a probe has passed', async () => {
    await cluster.publish(route(8087, [2]), route(8088, [2], { UsesSourceNat: true }));
    await cluster.nodes[1]!.refresh(); // it learns the hardware address of node 1
    await cluster.probeClock.advance(1_000);
    await eventually(
      async () => (await machine.run('node1', 'ip route get 246.198.0.3')).includes('via 192.0.2.2 dev eth0'),
      'node 1 has a direct route',
      60_000,
    );
    assert.deepEqual([await visit(8087), await visit(8088)], [...seenBy(2), 'web2 from 246.196.0.1']);
    assert.match(await machine.run('node1', 'conntrack -L -p tcp --dport 8087'), /src=246\.198\.0\.3 /);
  });

  nodeEncryptionContract(() => cluster, version !== undefined);

  if (version) {
    it('encrypts a network, and lets nothing pass in plain text when the IPsec policies are gone', async () => {
      assert.equal(await cluster.reach('vault1', '10.0.2.3', 80), 'vault2 from 10.0.2.2');
      for (const node of ['node1', 'node2']) await machine.ip(node, 'xfrm policy flush');
      await cluster.assertDropped('vault1', '10.0.2.3', 80);
      await machine.run('node1', 'nft flush chain ip shoal sealed_leaving');
      await cluster.assertDropped('vault1', '10.0.2.3', 80);
    });
  }

  it('serves while the cluster moves to another tunnel subnet', async () => {
    await cluster.setPeers({ TunnelSubnets: ['246.200.0.0/14', tunnelSubnet] });
    assert.match(await visit(8088), /^web2 /);
  });

  it('has what the daemon expects, and no limitation', async () => {
    await cluster.passTime();
    for (const node of cluster.nodes) assert.deepEqual(await node.verify(), []);
    assert.deepEqual(
      cluster.limitations.list().filter(({ Code }) => version || Code !== 'no-ipsec'),
      [],
    );
  });

  it('serves while the daemon restarts, and keeps networks isolated without any rules', async () => {
    await cluster.nodes[0]!.suspend();
    assert.deepEqual([await visit(8087)], seenBy(2));
    await machine.run('node1', 'nft flush ruleset');
    await cluster.assertDropped('web1', '10.0.1.2', 80);
  });

  if (version) {
    it('has matched traffic in every kind of chain', async () => {
      const { coverage } = cluster;
      assert.deepEqual([await coverage.withoutTraffic(), coverage.neverInstalled()], [[], []]);
    });
  }
}
