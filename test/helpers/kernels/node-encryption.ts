import assert from 'node:assert/strict';
import type { NetworkPeer } from '../../../src/model/types.js';
import { probedSet } from '../../../src/network/wireguard/rules.js';
import { eventually } from '../eventually.js';
import { type KernelCluster, proxyUser } from './kernel-cluster.js';
import { clientAddress, nodeAddress } from './namespace-network.js';
import { route, service, virtualIPs } from './topology.js';
import { isUnpacked } from './tunnel-filter.js';

const marker = 'session=readable ';
const text = marker.repeat(200);

/** Begins with the published port 8087, which node 1 routes directly to node 2. `isInKernel`: otherwise wireguard-go may stand in. */
export function nodeEncryptionContract(cluster: () => KernelCluster, isInKernel: boolean): void {
  const run = (node: string, command: string, ...input: string[]) => cluster().machine.run(node, command, ...input);
  const setPhase = (NodeEncryption: NetworkPeer['NodeEncryption']) => cluster().setPeers({ NodeEncryption });
  const refresh = () => cluster().onAll((node) => node.refresh());
  /** What node 2 has sent and received since the last call. */
  const captured = () =>
    cluster().machine.call<{ readable: number; fragments: number; ports: number[] }>('', 'captured', marker);
  const heardBy = async (at: number) => (await cluster().nodes[at]!.wireGuard.describe()).HeardFrom;

  const connectAll = async () => [
    await cluster().connect('client', nodeAddress(1), 8087),
    await cluster().connect('node1', '246.196.0.2', 60_080),
    await cluster().connect('node1', '246.196.0.2', 60_080, proxyUser),
    await cluster().connect('app1', virtualIPs[0], 80),
    await cluster().connect('app1', virtualIPs[1], 80),
  ];
  let older: Awaited<ReturnType<typeof connectAll>>;
  const exchange = async (connections: typeof older) => {
    for (const { request, respond } of connections)
      assert.deepEqual([await request(text), await respond(text)], [text, text]);
  };

  it('confirms a path through WireGuard only if the firewall accepts its packets', async () => {
    await cluster().machine.call('node2', 'capture');
    older = await connectAll();
    const firewall = (match: string) =>
      `table ip host; delete table ip host; table ip host { chain c { type filter hook input priority 0; ${match} udp dport 4789 accept; ip protocol udp udp dport != 4790 drop; }; }`;
    await run('node2', 'nft -f -', firewall('iifname eth0'));
    await setPhase('checking');
    const hearsAll = (at: number) =>
      eventually(async () => (await refresh().then(() => heardBy(at))).length === 2, 'both probes arrive', 120_000);
    await hearsAll(0);
    assert.deepEqual(await heardBy(1), []);
    await run('node2', 'nft -f -', firewall(`ip saddr 192.0.2.0/29 ip daddr ${nodeAddress(2)}`));
    await hearsAll(1);
    assert.deepEqual(await cluster().nodes[1]!.verify(), []);
    if (isInKernel) assert.match(await run('node1', 'ip -d link show shw0'), /\bwireguard\b/);
    await exchange(older);
    assert.notEqual((await captured()).readable, 0);
  });

  it("sends from the data path address, although the route prefers one that the peer's firewall drops", async () => {
    const [other, toPeer] = ['192.0.2.201', `${nodeAddress(2)}/32 dev eth0`];
    await cluster().machine.ip('node1', `addr add ${other}/32 dev eth0`, `route add ${toPeer} src ${other}`);
    await run('node2', `nft insert rule ip host c ip saddr ${other} counter drop`);
    // Within a session, WireGuard keeps the address at which it last received.
    await run('node1', 'ip link del shw0');
    await run('node2', `nft flush set ip shoal ${probedSet}`);
    await eventually(async () => (await refresh().then(() => heardBy(1))).includes(1), 'its probe arrives', 120_000);
    assert.match(await run('node2', 'nft list chain ip host c'), /counter packets 0 /);
    await cluster().machine.ip('node1', `route del ${toPeer}`, `addr del ${other}/32 dev eth0`);
  });

  it('encrypts old and new connections on every path, at the same port and without fragments', async () => {
    await setPhase('sending');
    await exchange(older);
    await setPhase('on');
    const newer = await connectAll();
    assert.deepEqual(
      newer.map(({ source }) => source),
      older.map(({ source }) => source),
    );
    assert.equal(newer[0]!.source, clientAddress);
    await exchange(older);
    const fragmented = async () =>
      JSON.parse(await run('node1', 'nstat -jasz IpFragCreates')).kernel.IpFragCreates as number;
    const before = await fragmented();
    await exchange(newer);
    assert.equal(await fragmented(), before, 'new connections have segments that fit');
    const { machine } = cluster();
    const [socket, datagram] = [
      await machine.call('app1', 'connect', 'udp', '10.0.1.3', 80, '', 0),
      text.slice(0, 1450 - 28),
    ];
    await machine.call('', 'send', socket, datagram);
    await machine.call('', 'accept');
    assert.equal(await machine.call('', 'receive', socket, datagram.length), datagram);
    assert.deepEqual(await captured(), { readable: 0, fragments: 0, ports: [4789] });
    if (cluster().hasIPsec) assert.equal(await cluster().reach('vault1', '10.0.2.3', 80), 'vault2 from 10.0.2.2');
    for (const node of cluster().nodes) assert.deepEqual(await node.verify(), []);
  });

  it("shows its tunnel address to a task on the host's network, whose replies then need no rule", async () => {
    const onHost = { ...route(0, [2]).Endpoints[0]!, ContainerAddress: nodeAddress(2), Port: 50_051 };
    const ports = [route(8087, [2]), route(8088, [2], { UsesSourceNat: true })];
    await cluster().machine.call('node2', 'listen', onHost.Port);
    await cluster().publish(...ports, route(8094, [], { TargetPort: onHost.Port, Endpoints: [onHost] }));
    assert.equal(await cluster().reach('node1', '246.196.0.2', onHost.Port), 'node2 from 246.196.0.1');
  });

  it("still lets a container connect to another node's own address", async () => {
    assert.equal(await cluster().reach('app1', nodeAddress(2), 50_051), `node2 from ${nodeAddress(1)}`);
  });

  it("encrypts connections to a published port at another node's address, balanced by the kernel or in user space", async () => {
    await cluster().machine.call('node3', 'listen', 8087);
    const connections = [
      await cluster().connect('app2', nodeAddress(1), 8087),
      await cluster().connect('node2', nodeAddress(1), 8087, proxyUser),
      await cluster().connect('app2', nodeAddress(3), 8087),
    ];
    assert.deepEqual(
      connections.map(({ task }) => task),
      ['web2', 'web2', 'node3'],
    );
    await exchange(connections);
    assert.equal((await captured()).readable, 0);
  });

  it("leads another node's forwarded clients to the HTTP proxy", async () => {
    await cluster().machine.call('node3', 'listen', 443);
    assert.equal((await cluster().connect('node2', '246.196.0.3', 443, proxyUser)).task, 'node3');
  });

  it("accepts no clear text even from a node's address, with or without its rules", async () => {
    await cluster().setPeers({ NodeEncryption: 'on', OtherAddresses: [clientAddress] });
    await cluster().assertRefused('node1', nodeAddress(2), 60_080);
    assert.equal(await isUnpacked(cluster(), 'client'), false);
    await run('node1', 'nft delete table ip shoal');
    assert.equal(await isUnpacked(cluster(), 'client'), false);
    await setPhase('on');
  });

  for (const damage of [
    'nft delete table ip shoal',
    'ip link del shw0',
    'ip link del shv0',
    'ip rule flush pref 5300',
  ]) {
    it(`sends no clear text after "${damage}", and recovers`, async () => {
      // Without rules, a reply to the client goes straight to the client, and not to a node.
      const connections = older.slice(damage.startsWith('nft') ? 1 : 0);
      await run('node2', damage);
      const responses = Promise.all(connections.map(({ respond }) => respond(marker)));
      await cluster().nodes[1]!.refresh();
      assert.deepEqual(new Set(await responses), new Set([marker]));
      assert.equal((await captured()).readable, 0);
    });
  }

  it('locks a removed node out, which still has all keys', async () => {
    const topology = cluster().topologyWith(service('app'));
    await cluster().assertRefused('node3', '246.196.0.2', 9);
    await cluster().nodes[1]!.apply({ ...topology, peers: new Map([...topology.peers].slice(0, 2)) });
    assert.equal((await run('node2', 'wg show shw0 peers')).trim(), topology.peers.get('node1')!.WireGuardKey);
    await cluster().assertDropped('node3', '246.196.0.2', 9);
  });

  it('turns encryption off without losing a connection, and leaves nothing behind', async () => {
    for (const phase of ['sending', 'checking', undefined] as const) {
      await setPhase(phase);
      await exchange(older);
    }
    assert.doesNotMatch(
      (await run('node1', 'ip link')) + (await run('node1', 'nft list table ip shoal')),
      /shw0:|wireguard/,
    );
    await run('node2', 'nft delete table ip host');
  });
}
