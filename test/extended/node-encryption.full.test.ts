import assert from 'node:assert/strict';
import type { Host } from '../../src/lab/hosts/host.js';
import { tryRun } from '../../src/lab/run.js';
import { eventually } from '../helpers/eventually.js';
import { onHost } from '../helpers/host-firewalls.js';
import { formCluster, networkDifferences, shoalOutput, useTestLab } from '../helpers/lab.js';
import { containerOf } from '../helpers/network/firewall-lab.js';
import { encryptionPhase, joinArguments, switchEncryption } from '../helpers/node-encryption/cluster.js';
import { MarkedTraffic } from '../helpers/node-encryption/marked-traffic.js';
import { assertEncrypted, captureBetweenHosts, markersIn, startOutsider } from '../helpers/node-encryption/wire.js';

describe('a capture between nodes, with marked traffic on every path', function () {
  this.timeout(240_000);
  after(() => Promise.all([traffic?.stop(), outsider?.stop()])); // before the lab is removed
  // A stated MTU turns segmentation offload off, so that the capture shows real packet sizes.
  const lab = useTestLab(3, { mtu: 1500 });
  let first: Host;
  let second: Host;
  let third: Host;
  let traffic: MarkedTraffic;
  let outsider: Awaited<ReturnType<typeof startOutsider>>;

  before(async () => {
    [first, second, third] = lab().hosts as [Host, Host, Host];
    await formCluster({ hosts: [first, second] }, 1);
    traffic = new MarkedTraffic(lab());
    await traffic.start();
    outsider = await startOutsider(lab());
  });

  /** Nothing is readable, and no outsider's packet is delivered, from before the change until all paths to `servers` work again. */
  async function staysEncrypted(change: () => Promise<unknown>, servers = [second, third]): Promise<void> {
    outsider.forget();
    assertEncrypted(await captureBetweenHosts(lab(), () => change().then(() => traffic.reaches(...servers))));
    assert.deepEqual(outsider.delivered(), []);
  }

  async function withoutDaemon(host: Host, during: () => Promise<unknown>): Promise<void> {
    await host.signalDaemon('SIGTERM');
    await during().finally(() => host.startDaemon());
  }

  /** Waits until an overlay request has timed out: tasks have then retransmitted several times. */
  function outage(): Promise<void> {
    const outcomes = traffic.watch();
    return eventually(() => outcomes().some(({ path, error }) => path.startsWith('overlay-udp') && error));
  }

  const keyOf = (host: Host, kind = 'public') => onHost(host, `wg show shw0 ${kind}-key`);

  it("shows every marker by default on private addresses, where a packet with a node's address is delivered", async () => {
    assert.equal(await encryptionPhase(first), undefined);
    await traffic.reaches(second);
    assert.deepEqual(markersIn(await captureBetweenHosts(lab(), () => traffic.reaches(second))), traffic.markers);
    await eventually(() => outsider.delivered().length > 0);
    assert.deepEqual(outsider.delivered(), [second.address]);
  });

  it('shows no marker and no fragment once encryption is on, although containers keep their MTU', async () => {
    await switchEncryption(first, 'on');
    await staysEncrypted(async () => {}, [second]);
  });

  it('shows none while a node joins', () =>
    staysEncrypted(async () => shoalOutput(third, ...(await joinArguments(first)))));

  it("shows none while tasks see their clients' addresses", async () => {
    const { address } = await containerOf(first, 'client');
    const outcomes = traffic.watch();
    await staysEncrypted(async () => {});
    const clientsAt = (paths: RegExp) => [
      ...new Set(outcomes().flatMap(({ path, client }) => (paths.test(path) && client) || [])),
    ];
    assert.deepEqual(clientsAt(/^overlay/), [address]);
    assert.deepEqual(clientsAt(/^(published|proxy)/), [lab().layout.clientAddress]);
  });

  it('shows none through an update', () =>
    staysEncrypted(() =>
      traffic.withShortDownloads(() =>
        Promise.all(['web', 'host'].map((name) => shoalOutput(first, 'service', 'update', '--force', name))),
      ),
    ));

  it('shows none through restarts of daemons, which keep their keys and the connections through the kernel', async () => {
    const keys = await Promise.all(lab().hosts.map((host) => keyOf(host)));
    const outcomes = traffic.watch();
    await staysEncrypted(async () => {
      await withoutDaemon(second, () => traffic.reaches(second));
      await third.signalDaemon('SIGKILL');
      await third.startDaemon();
      for (const host of [second, third]) await eventually(() => networkDifferences(host));
    });
    assert.deepEqual(await Promise.all(lab().hosts.map((host) => keyOf(host))), keys);
    assert.deepEqual(
      outcomes().filter(({ error }) => error?.includes('download')),
      [],
    );
  });

  it('shows none through a firewall flush on each node', async () => {
    for (const host of [second, first]) await staysEncrypted(() => onHost(host, 'nft flush ruleset'));
  });

  it('shows none through a firewall flush while the daemon is stopped', async () => {
    for (const host of [second, first])
      await staysEncrypted(() => withoutDaemon(host, () => onHost(host, 'nft flush ruleset').then(outage)));
  });

  it('shows none when wireguard-go is killed or the interface is deleted, also while the daemon is stopped', async () => {
    const endWireGuard = async () => {
      const pid = /pid=(\d+)/.exec(await onHost(second, 'ss -Hlunp sport = 4791'))?.[1];
      await onHost(second, pid ? `kill -KILL ${pid}` : 'ip link del shw0');
    };
    await staysEncrypted(endWireGuard);
    await staysEncrypted(() => withoutDaemon(second, () => endWireGuard().then(outage)));
  });

  it('shows none through a reboot', () => staysEncrypted(() => second.crash().then(() => second.start())));

  it('shows none from a removed node, which is locked out although it has not heard of its removal', async () => {
    const { address } = await containerOf(first, 'client');
    const { namespace } = await containerOf(third, 'client');
    const request = () => onHost(third, `nsenter --net=${namespace} curl -sS --noproxy '*' --max-time 3 ${address}`);
    assert.match(await request(), /^v1/);
    const key = await keyOf(third);
    await third.signalDaemon('SIGKILL');
    await staysEncrypted(async () => {
      await shoalOutput(first, 'node', 'rm', '--force', third.name);
      for (const host of [first, second])
        await eventually(async () => !(await onHost(host, 'wg show shw0 peers')).includes(key), 'the key is removed');
      await assert.rejects(request(), /timed out|Timeout/);
    }, [second]);
  });

  it('leaves no private key in the state or the log of any node', async () => {
    const files = lab().hosts.flatMap(({ index, daemonLog }) => [lab().layout.host(index).stateDirectory, daemonLog]);
    const nodes = await shoalOutput(first, 'node', 'inspect', first.name, second.name);
    for (const host of [first, second]) {
      // WireGuard changes bits of the first and the last byte.
      const key = (await keyOf(host, 'private')).slice(2, 40);
      assert.equal((await tryRun('grep', ['-rlF', '-e', key, ...files])).stdout, '');
      assert.ok(!nodes.includes(key));
    }
  });
});
