import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Host } from '../../src/lab/hosts/host.js';
import { eventually } from '../helpers/eventually.js';
import { onHost, prepareFirewalls } from '../helpers/host-firewalls.js';
import { getFromClient, relaxedHeartbeat, shoal, shoalOutput, useTestLab } from '../helpers/lab.js';
import {
  encryptionPhase,
  joinArguments,
  passesChecks,
  switchEncryption,
  uninstallWireGuard,
} from '../helpers/node-encryption/cluster.js';
import { MarkedTraffic } from '../helpers/node-encryption/marked-traffic.js';
import { assertEncrypted, captureBetweenHosts } from '../helpers/node-encryption/wire.js';
import { nodesOf, nodesReady } from '../helpers/service.js';
import { argumentsIn } from '../helpers/suggested-commands.js';
import { engineOutput, takeoverArguments } from '../helpers/swarm-in-use.js';
import { releases, useRelease } from '../helpers/upgrades/releases.js';
import { startRequests } from '../helpers/upgrades/request-load.js';
import { upgrade } from '../helpers/upgrades/upgrade-node.js';

const onPublicAddresses = {
  addresses: ['203.0.113.1/24'],
  daemonFlags: ['--listen-addr=0.0.0.0:2377', '--advertise-addr=eth1'],
};

async function refusalOf(host: Host, args: string[]): Promise<string> {
  const { code, stderr } = await shoal(host, ...args);
  assert.equal(code, 1, stderr);
  return stderr;
}

describe('a new cluster on public addresses, whose ufw allows only two ports between nodes', function () {
  this.timeout(240_000);
  after(() => traffic?.stop()); // before the lab is removed
  const lab = useTestLab(3, onPublicAddresses);
  let first: Host;
  let second: Host;
  let third: Host;
  let traffic: MarkedTraffic;

  before(async () => {
    [first, second, third] = lab().hosts as [Host, Host, Host];
    traffic = new MarkedTraffic(lab());
    const allow = (port: string) => `ufw allow from 203.0.113.0/30 to 203.0.113.0/30 port ${port}`;
    for (const host of lab().hosts) {
      await prepareFirewalls(host);
      await onHost(host, 'ufw allow in on shv0 to any port 7000'); // for the task on the host network, as without encryption
      await onHost(host, `${allow('2377 proto tcp')} && ${allow('4789 proto udp')} && ufw --force enable`);
    }
    await onHost(first, `ufw allow from ${lab().layout.clientAddress}`);
    await shoalOutput(first, 'swarm', 'init', relaxedHeartbeat);
    await shoalOutput(second, ...(await joinArguments(first)));
  });

  const staysEncrypted = async (change: () => Promise<unknown>) =>
    assertEncrypted(await captureBetweenHosts(lab(), () => change().then(() => traffic.reaches(second, third)), 1));

  it('refuses a machine without WireGuard, and accepts it once that is fixed', async () => {
    const joining = await joinArguments(first);
    await third.signalDaemon('SIGTERM');
    const install = await uninstallWireGuard(third);
    await third.startDaemon();
    assert.match(await refusalOf(third, joining), /this machine cannot use WireGuard.*wireguard-tools/);
    assert.equal((await nodesOf(first)).length, 2);
    await install();
    await shoalOutput(third, ...joining);
    await nodesReady(first, 3);
  });

  it('has encryption on by default, and switches it before any service exists', async () => {
    const hasInterface = async () => (await onHost(second, 'ip -o link')).includes('shw0');
    assert.equal(await encryptionPhase(first), 'on');
    await eventually(hasInterface, 'the interface exists');
    await switchEncryption(first, 'off');
    await eventually(async () => !(await hasInterface()), 'the interface is removed');
    await shoalOutput(first, 'swarm', 'update', '--node-encryption', 'auto');
    await eventually(async () => (await encryptionPhase(first)) === 'on', 'encryption is on');
  });

  it('encrypts every path, also through a reload of ufw, and passes network verify and doctor', async () => {
    await staysEncrypted(() => traffic.start());
    await staysEncrypted(() => Promise.all(lab().hosts.map((host) => onHost(host, 'ufw reload'))));
    await passesChecks(lab().hosts);
  });

  it('warns in status and doctor while encryption is off, with the command that turns it on', async () => {
    assert.match((await first.exec(['shoal', 'doctor'])).stdout, /tunnel +ok .*encrypted with WireGuard/);
    await switchEncryption(first, 'off');
    assert.match((await first.exec(['shoal', 'doctor'])).stdout, /node-traffic-unencrypted.*On a manager/s);
    const { stdout } = await shoal(first, 'status');
    await shoalOutput(first, ...argumentsIn(stdout, 'swarm update --node-encryption'));
    await staysEncrypted(async () => {});
  });
});

describe('a cluster on public addresses that 0.5.0 ran in clear text, and whose worker lacks WireGuard', function () {
  this.timeout(240_000);
  const installation = useRelease(releases.find(({ version }) => version === '0.5.0')!);
  const lab = useTestLab(2, { ...onPublicAddresses, installation });

  it('serves through the upgrade, and encrypts by itself once the worker can', async () => {
    const [first, second] = lab().hosts as [Host, Host];
    const install = await uninstallWireGuard(second);
    await onHost(first, `shoal swarm init --defaults=0.4 ${relaxedHeartbeat}`);
    await shoalOutput(second, ...(await joinArguments(first)));
    const create = 'service create --no-resolve-image --name web --mode global -p 8080:80 shoal/web:1';
    await shoalOutput(first, ...create.split(' '));
    const requests = startRequests(lab(), lab().hosts, 8080);
    let errors: object;
    try {
      for (const host of lab().hosts) await upgrade(host);
      await eventually(async () => {
        const { stdout } = await shoal(first, 'status');
        return /node2 cannot use WireGuard/.test(stdout) ? undefined : stdout;
      }, 60_000);
      assert.equal(await encryptionPhase(first), 'checking');
      await install();
      await eventually(async () => (await encryptionPhase(first)) === 'on', 'encryption is on', 90_000);
    } finally {
      ({ errors } = await requests.stop());
    }
    assert.deepEqual(errors, {});
  });
});

describe('machines with public addresses, which lack WireGuard at first', function () {
  this.timeout(240_000);
  const lab = useTestLab(2, onPublicAddresses);
  const listen = '--listen-addr=0.0.0.0:2378';
  const serves = ({ address }: Host, port: number) =>
    eventually(async () => (await getFromClient(lab(), address, port)) !== undefined, `${address}:${port} responds`);

  it('are taken over from Docker Swarm only once all have joined, and then with encryption', async () => {
    const [first, second] = lab().hosts as [Host, Host];
    const created = await engineOutput(first, 'swarm', 'init', '--advertise-addr=eth1', '--dispatcher-heartbeat=15s');
    await engineOutput(second, .../swarm join --token.*/.exec(created)![0].split(' '));
    const create =
      'service create -d --no-resolve-image --name web --mode global -p mode=host,target=80,published=8081';
    await engineOutput(first, ...create.split(' '), 'shoal/web:1');
    await shoalOutput(first, 'swarm', 'init', listen, relaxedHeartbeat, '--data-path-port=4799');
    const [joining, takeover] = [[...(await joinArguments(first)), listen], takeoverArguments(first, '--delay=0s')];

    const install = await uninstallWireGuard(second);
    assert.match(await refusalOf(second, joining), /wireguard-tools/);
    assert.match(await refusalOf(first, takeover), /nothing was changed.*node2: it has not joined/s);
    await install();
    await shoalOutput(second, ...joining);
    await nodesReady(first, 2);
    await shoalOutput(first, ...takeover);
    await shoalOutput(first, ...takeover, '--confirm');
    await serves(second, 8081);
    const remote = 'service create -d --name remote --constraint node.hostname==node2 -p 8082:80 shoal/web:1';
    await shoalOutput(first, ...remote.split(' '));
    await serves(first, 8082);
    assert.equal(await encryptionPhase(first), 'on');
  });

  it('restore a backup of that cluster without WireGuard, and serve together after the advice of a refused join', async () => {
    const [first, second] = lab().hosts as [Host, Host];
    const passphrase = join(lab().layout.directory, 'passphrase');
    writeFileSync(passphrase, 'a long passphrase for this backup\n');
    const backup = [`--passphrase-file=${passphrase}`, join(lab().layout.directory, 'backup')];
    await shoalOutput(first, 'swarm', 'backup', ...backup);
    for (const host of [second, first]) {
      await shoalOutput(host, 'swarm', 'leave', '--force');
      assert.doesNotMatch(await onHost(host, 'ip -o link; ip xfrm policy'), /shw|4799/);
      await uninstallWireGuard(host);
    }

    await shoalOutput(second, 'swarm', 'restore', listen, ...backup);
    await serves(second, 8082);
    assert.match((await shoal(second, 'status')).stdout, /node2 cannot use WireGuard.*wireguard-tools/s);
    const joining = [...(await joinArguments(second)), listen];
    await shoalOutput(second, ...argumentsIn(await refusalOf(first, joining), 'swarm update'));
    await shoalOutput(first, ...joining);
    await serves(first, 8082);
  });
});
