import assert from 'node:assert/strict';
import type { Host } from '../../src/lab/hosts/host.js';
import { run } from '../../src/lab/run.js';
import { eventually } from '../helpers/eventually.js';
import { onHost } from '../helpers/host-firewalls.js';
import { formCluster, networkDifferences, shoal, shoalOutput, useTestLab } from '../helpers/lab.js';
import { encryptionPhase, passesChecks, switchEncryption } from '../helpers/node-encryption/cluster.js';
import { MarkedTraffic } from '../helpers/node-encryption/marked-traffic.js';
import { assertEncrypted, captureBetweenHosts, markersIn } from '../helpers/node-encryption/wire.js';
import { argumentsIn } from '../helpers/suggested-commands.js';
import { startRequests } from '../helpers/upgrades/request-load.js';

describe('node encryption under load, on three nodes of which one is behind one-to-one NAT', function () {
  this.timeout(240_000);
  after(() => traffic?.stop()); // before the lab is removed
  const lab = useTestLab(3, { mtu: 1460, nats: { node3: 'no-hairpin' } });
  let first: Host;
  let manager: Host;
  let third: Host;
  let traffic: MarkedTraffic;
  const flows = () => traffic.reaches(manager, third);
  const capture = () => captureBetweenHosts(lab(), flows);

  before(async () => {
    [first, manager, third] = lab().hosts as [Host, Host, Host];
    await formCluster({ hosts: [manager, first, third] }, 1);
    traffic = new MarkedTraffic(lab());
    await traffic.start(manager);
    await flows();
  });

  /** No request fails on any path or at any node's published port, and no download ends. */
  async function losesNothing(change: () => Promise<unknown>): Promise<void> {
    const outcomes = traffic.watch();
    const load = startRequests(lab(), lab().hosts, 8080);
    await change()
      .then(() => traffic.settles())
      .finally(() => load.stop());
    const { requests, errors } = await load.stop();
    assert.deepEqual([errors, outcomes().filter(({ error }) => error)], [{}, []]);
    assert.ok(requests > 20, `${requests} requests`);
  }

  it('is not switched on while a path drops WireGuard, names that path, and harms no request', async () => {
    const onRouter = (rules: string) =>
      run('ip', ['netns', 'exec', lab().layout.host(3).routerNamespace, 'nft', rules]);
    const drop = `ip saddr ${first.address} udp dport 4789 @th,64,8 1-4 drop`;
    await onRouter(`table ip provider { chain c { type filter hook forward priority 0; ${drop}; }; }`);
    await losesNothing(async () => {
      const { code, stderr } = await shoal(manager, 'swarm', 'update', '--node-encryption', 'on');
      assert.equal(code, 1, stderr);
      assert.match(stderr, /node1.*node3|node3.*node1/);
      assert.doesNotMatch(stderr, /node2/);
      assert.equal(await encryptionPhase(manager), 'checking');
      assert.match((await shoal(manager, 'status', '--format=json')).stdout, /node-encryption-blocked/);
      await shoalOutput(manager, ...argumentsIn(stderr, 'swarm update --node-encryption off'));
      assert.equal(await encryptionPhase(manager), undefined);
    }).finally(() => onRouter('delete table ip provider'));
  });

  it('is switched on, off and on again without a failed request or a broken download', () =>
    losesNothing(async () => {
      await switchEncryption(manager, 'on');
      assertEncrypted(await capture());
      await switchEncryption(manager, 'off');
      assert.deepEqual(markersIn(await capture()), traffic.markers);
      for (const host of lab().hosts) {
        await eventually(() => networkDifferences(host));
        assert.doesNotMatch(await onHost(host, 'ip -o link'), /shw/);
      }
      await switchEncryption(manager, 'on');
      assertEncrypted(await capture());
    }));

  it('passes network verify and doctor', () => passesChecks([manager, first, third]));

  it('keeps working without managers, also through a lost interface', async () => {
    await shoalOutput(manager, 'node', 'update', '--label-add=shoal.http=proxy', first.name);
    await flows();
    const packets = await captureBetweenHosts(lab(), async () => {
      await manager.crash();
      await traffic.reaches(third);
      await onHost(third, 'ip link del shw0');
      await traffic.reaches(third);
      await manager.start();
      await flows();
    });
    assertEncrypted(packets);
  });
});
