import assert from 'node:assert/strict';
import { plainTunnel, tunnelMAC } from '../../../src/network/kernel/identifiers.js';
import { eventually } from '../eventually.js';
import type { KernelCluster } from './kernel-cluster.js';
import { clientAddress, nodeAddress } from './namespace-network.js';
import { service } from './topology.js';

/** Whether node 1 unpacks a datagram of the sender. `via`: the first node on its way. */
export async function isUnpacked(
  { machine }: KernelCluster,
  sender: string,
  { via = 'node1', vni = plainTunnel.vni } = {},
): Promise<boolean> {
  const nft = (node: string, command: string) => machine.run(node, 'nft -f -', command);
  const count = (node: string, table: string, match: string) =>
    nft(node, `table ip ${table} { chain c { type filter hook prerouting priority -450; ${match} counter; }; }`);
  const hasCounted = async (node: string, table: string) =>
    /packets [1-9]/.test(await machine.run(node, `nft list table ip ${table}`));
  await count(via, 'sent', 'udp sport 700-701 udp dport 4789');
  await count('node1', 'unpacked', 'ip saddr 198.51.100.2');
  await machine.ip(
    sender,
    `link add own up type vxlan id ${vni} remote ${nodeAddress(1)} dstport 4789 srcport 700 701`,
    'addr add 198.51.100.2/24 dev own',
    `neigh add 198.51.100.1 lladdr ${tunnelMAC(1)} dev own`,
  );
  await machine.call('', 'send', await machine.call(sender, 'connect', 'udp', '198.51.100.1', 9, '', 0), 'ping');
  await eventually(() => hasCounted(via, 'sent'), `the packet of ${sender} reaches ${via}`);
  const isCounted = await hasCounted('node1', 'unpacked');
  await machine.ip(sender, 'link del own');
  await nft(via, 'delete table ip sent');
  await nft('node1', 'delete table ip unpacked');
  return isCounted;
}

/** The senders have VXLAN interfaces of their own, which lead to node 1. */
export function tunnelFilterContract(cluster: () => KernelCluster): void {
  const nft = (node: string, command: string) => cluster().machine.run(node, 'nft -f -', command);
  const otherVNI = 4097;

  it('accepts no tunnel packet from another host or a container', async () => {
    const masquerade = 'type nat hook postrouting priority 100; iifname docker0 oifname eth0 masquerade;';
    await nft('node2', `table ip engine { chain c { ${masquerade} }; }`);
    for (const [sender, via] of Object.entries({ client: 'node1', app1: 'node1', web2: 'node2' }))
      assert.equal(await isUnpacked(cluster(), sender, { via }), false, sender);
    await nft('node2', 'delete table ip engine');
  });

  it('accepts tunnel packets from each address of a node, but not from a container that uses one', async () => {
    await cluster().setPeers({ OtherAddresses: [clientAddress, '172.17.0.2'] });
    assert.deepEqual([await isUnpacked(cluster(), 'client'), await isUnpacked(cluster(), 'web1')], [true, false]);
    await cluster().setPeers();
  });

  it('accepts tunnel packets only from nodes while its rules are missing, and none on a single node', async () => {
    await nft('node1', 'delete table ip shoal');
    assert.equal(await isUnpacked(cluster(), 'client'), false);
    await cluster().assertRefused('node2', '246.196.0.1', 9);
    const topology = cluster().topologyWith(service('app'));
    await cluster().nodes[0]!.apply({ ...topology, peers: new Map([...topology.peers].slice(0, 1)) });
    assert.equal(await isUnpacked(cluster(), 'client'), false);
    await cluster().setPeers();
  });

  it("leaves another program's VXLAN interface at the same port alone", async () => {
    const { machine } = cluster();
    await machine.ip('node1', `link add other address ${tunnelMAC(1)} up type vxlan id ${otherVNI} dstport 4789`);
    assert.equal(await isUnpacked(cluster(), 'client', { vni: otherVNI }), true);
    await machine.ip('node1', 'link del other');
  });
}
