import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { PassThrough, Readable } from 'node:stream';
import { createLogger } from 'winston';
import { type Client, createClient } from '../../../../src/cli/base/client/client.js';
import { type PackedInstallation, packInstallation } from '../../../../src/features/cluster-upgrade/package/pack.js';
import type { InstallUnit } from '../../../../src/features/cluster-upgrade/receiver/install-unit.js';
import { PackageReceiver } from '../../../../src/features/cluster-upgrade/receiver/package-receiver.js';
import {
  describeInstallation,
  installPackage,
  sendPackage,
} from '../../../../src/features/cluster-upgrade/transfer/client.js';
import { package_bytes_max } from '../../../../src/features/cluster-upgrade/transfer/offer.js';
import { UpgradePeer } from '../../../../src/features/cluster-upgrade/transfer/upgrade-peer.js';
import { tryRun } from '../../../../src/lab/run.js';
import { systemClock } from '../../../../src/model/async/clock.js';
import { serviceDefinition } from '../../../../src/model/encoding/rpc.js';
import { defaultDiskReserve, parseDiskReserve } from '../../../../src/model/node/disks.js';
import type { UpgradePackage } from '../../../../src/model/types.js';
import { ClusterListener } from '../../../../src/security/access/cluster-listener.js';
import { createAuthority } from '../../../../src/security/certificates/authority.js';
import { Credentials } from '../../../../src/security/credentials.js';
import { ApiFixture } from '../../../helpers/api-fixture.js';
import { eventually } from '../../../helpers/eventually.js';
import { issueKeyPair, nodeID } from '../../../helpers/security/certificates.js';
import { installSmallTarball } from '../../../helpers/upgrades/small-installation.js';

const log = createLogger({ silent: true });
const node = nodeID(2);

/** Runs its command when the test says so. */
class HeldUnit implements InstallUnit {
  isAvailable = true;
  command: readonly string[] | undefined;

  async start(command: readonly string[]): Promise<void> {
    this.command = command;
  }
  isRunning = async () => this.command !== undefined;

  async finish(): Promise<void> {
    await tryRun(this.command![0]!, this.command!.slice(1));
    this.command = undefined;
  }
}

describe('a package on its way from a manager to a node', () => {
  let credentials: Record<'manager' | 'node' | 'worker', Credentials>;
  let folder: string;
  let packed: PackedInstallation;
  let prefix: string;
  let unit: HeldUnit;
  let listener: ClusterListener | undefined;
  let address: string;
  let api: ApiFixture;
  let client: Client;

  const endpointFor = (caller: Credentials) => ({ address, credentials: caller.credentials({ nodeID: node }) });
  const directory = () => join(prefix, 'upgrade');
  const filesKept = () => (existsSync(directory()) ? readdirSync(directory()) : []);
  const send = (changes: Partial<UpgradePackage> = {}, path = packed.path) =>
    sendPackage(client, node, { path, Package: { ...packed.Package, ...changes } });
  const install = (options = {}) => installPackage(client, node, packed.Package.SHA256, options);

  async function restartDaemon(
    env: NodeJS.ProcessEnv = { SHOAL_ACCEPT_UPGRADES: 'yes' },
    diskReserve = defaultDiskReserve,
  ): Promise<void> {
    await listener?.close();
    listener = new ClusterListener({ credentials: credentials.node, clock: systemClock, log });
    listener.setAuthorizer({ removalReason: () => undefined, demotionReason: () => undefined });
    const root = join(prefix, 'lib/shoal');
    const receiver = new PackageReceiver({
      directory: directory(),
      apiSocket: `${prefix}/api`,
      env,
      log,
      root,
      unit,
      diskReserve,
    });
    listener.addService(serviceDefinition('UpgradeTransfer'), receiver.handlers(listener.identityOf));
    address = `127.0.0.1:${await listener.listen('127.0.0.1', 0)}`;
  }

  before(async () => {
    const authority = await createAuthority(Date.now());
    credentials = {
      manager: new Credentials(await issueKeyPair(authority, nodeID(1), 'manager')),
      node: new Credentials(await issueKeyPair(authority, node, 'worker')),
      worker: new Credentials(await issueKeyPair(authority, nodeID(3), 'worker')),
    };
    folder = mkdtempSync(join(tmpdir(), 'shoal-transfer-'));
    packed = await packInstallation(installSmallTarball(join(folder, 'new'), '1.10.0'));
    api = await new ApiFixture().start();
    api.backend.initCluster().addNode({ ID: node }, 'node2');
    api.backend.endpointOf = () => endpointFor(credentials.manager);
    client = createClient(`unix://${api.socket}`);
  });
  after(async () => {
    client.close();
    await api.stop();
    await packed.remove();
    rmSync(folder, { recursive: true });
  });
  beforeEach(async () => {
    prefix = mkdtempSync(join(folder, 'node-'));
    installSmallTarball(prefix, '1.9.0');
    unit = new HeldUnit();
    await restartDaemon();
  });
  afterEach(async () => {
    await listener?.close();
    listener = undefined;
  });

  it('finds a node that says how it is installed, and has written nothing', async () => {
    const build = { Version: '1.9.0', Build: 'build-of-1.9.0' };
    assert.deepEqual(await describeInstallation(client, node), {
      Running: build,
      Installed: build,
      Kind: 'tar',
      Architecture: 'amd64',
      Accepts: true,
      HasSystemd: true,
      HeldSHA256: '',
      LastInstall: null,
    });
    assert.ok(!existsSync(directory()));
  });

  it('is installed with the flags for `shoal upgrade`, and the next daemon knows the outcome', async () => {
    assert.equal((await send()).HeldSHA256, packed.Package.SHA256);
    const { LastInstall } = await install({ force: true, timeout_ms: 30_000 });
    assert.deepEqual(LastInstall, { Package: packed.Package, State: 'running', Cause: '' });
    await unit.finish();
    const called = readFileSync(join(prefix, 'called'), 'utf8');
    assert.equal(called, `-H unix://${prefix}/api upgrade --quiet --force --timeout=30s\n`);
    const before = await describeInstallation(client, node);
    assert.deepEqual([before.Running?.Version, before.Installed?.Version], ['1.9.0', '1.10.0']);
    await restartDaemon();
    const after = await describeInstallation(client, node);
    assert.deepEqual([after.Running?.Version, after.LastInstall?.State, after.HeldSHA256], ['1.10.0', 'done', '']);
    assert.deepEqual(readdirSync(join(prefix, 'lib')), ['shoal']);
  });

  it('is refused, and leaves no file, if less than --min-free-disk would stay free', async () => {
    await restartDaemon(undefined, parseDiskReserve('1p'));
    await assert.rejects(
      send(),
      /not enough disk space in .*upgrade: 1 MiB are needed, .* must stay free \(--min-free-disk\)/,
    );
    assert.deepEqual(filesKept(), []);
    await restartDaemon(undefined, parseDiskReserve('0'));
    assert.equal((await send()).HeldSHA256, packed.Package.SHA256);
  });

  it('gives the cause of a failure as plain text, and stays for the next attempt', async () => {
    const progress =
      'debconf: delaying package configuration\nUnpacking shoal (1.10.0) ...\nSetting up shoal (1.10.0) ...\n';
    writeFileSync(join(prefix, 'failure'), `${progress}not restarted:\u001b no quorum\n`);
    await send();
    await install();
    await unit.finish();
    const { LastInstall } = await describeInstallation(client, node);
    assert.deepEqual([LastInstall?.State, LastInstall?.Cause], ['failed', 'not restarted:  no quorum']);
    rmSync(join(prefix, 'failure'));
    assert.equal((await install()).LastInstall?.State, 'running');
    await unit.finish();
    assert.equal((await describeInstallation(client, node)).LastInstall?.State, 'done');
  });

  it('leaves the installation as it is if it cannot be unpacked', async () => {
    const data = readFileSync(packed.path).subarray(0, -100);
    const path = join(prefix, 'cut');
    writeFileSync(path, data);
    const SHA256 = createHash('sha256').update(data).digest('hex');
    await send({ SHA256, Size: data.length }, path);
    await installPackage(client, node, SHA256);
    await unit.finish();
    const { Installed, LastInstall } = await describeInstallation(client, node);
    assert.deepEqual([Installed?.Build, LastInstall?.State], ['build-of-1.9.0', 'failed']);
    assert.ok(!existsSync(join(prefix, 'called')));
  });

  it('has failed if its installation vanishes, as at a restart of the machine', async () => {
    await send();
    await install();
    unit.command = undefined;
    const { LastInstall } = await describeInstallation(client, node);
    assert.match(`${LastInstall?.State}: ${LastInstall?.Cause}`, /^failed: the installation was interrupted/);
  });

  it('is neither replaced nor installed again while it is installed', async () => {
    await send();
    await install();
    await assert.rejects(send(), { code: 'conflict' });
    await assert.rejects(install(), { code: 'conflict' });
  });

  const refusals: [string, Partial<UpgradePackage>, string, RegExp][] = [
    ['of another kind', { Kind: 'deb' }, 'failed-precondition', /installed from the tarball/],
    ['of no known kind', { Kind: '../x' }, 'invalid-argument', /kind/],
    ['for another architecture', { Architecture: 'arm64' }, 'failed-precondition', /the one for amd64/],
    ['of an older version', { Version: '1.9.0-rc.1' }, 'failed-precondition', /has 1\.9\.0, which is newer/],
    ['without a version', { Version: '' }, 'invalid-argument', /version/],
    ['with another checksum', { SHA256: '0'.repeat(64) }, 'invalid-argument', /SHA-256 is \w+, not 0+$/],
    ['that is too large', { Size: package_bytes_max + 1 }, 'invalid-argument', /size/],
    ['that is longer than it says', { Size: 10 }, 'invalid-argument', /more than its 10 bytes/],
    ['that is shorter than it says', { Size: 1e6 }, 'invalid-argument', /was truncated after/],
  ];
  for (const [which, changes, code, message] of refusals) {
    it(`is refused if it is one ${which}, also by the node itself`, async () => {
      await assert.rejects(send(changes), { code, message });
      const data = Readable.from([readFileSync(packed.path)]);
      const peer = new UpgradePeer(endpointFor(credentials.manager));
      await assert.rejects(peer.send({ ...packed.Package, ...changes }, data), { code, message });
      assert.deepEqual(filesKept(), []);
    });
  }

  for (const env of [{}, { SHOAL_ACCEPT_UPGRADES: 'no' }, { SHOAL_ACCEPT_UPGRADES: 'sure' }]) {
    it(`is neither taken nor installed by a daemon with the variables ${JSON.stringify(env)}`, async () => {
      await send();
      await restartDaemon(env);
      const refusal = { code: 'failed-precondition', message: /SHOAL_ACCEPT_UPGRADES=yes/ };
      await assert.rejects(send(), refusal);
      await assert.rejects(install(), refusal);
      assert.equal(unit.command, undefined);
    });
  }

  it('is refused by a daemon that systemd does not run', async () => {
    unit.isAvailable = false;
    await assert.rejects(send(), { code: 'failed-precondition', message: /systemd does not run its daemon/ });
  });

  it('may be large, and then gets its refusal too', async () => {
    const data = Buffer.alloc(24 * 1024 * 1024, 'shoal');
    const path = join(prefix, 'large');
    writeFileSync(path, data);
    const large = { SHA256: createHash('sha256').update(data).digest('hex'), Size: data.length };
    assert.equal((await send(large, path)).HeldSHA256, large.SHA256);
    await assert.rejects(send({ ...large, Architecture: 'arm64' }, path), { code: 'failed-precondition' });
  });

  it('is installed only if it is the one that the node holds', async () => {
    await assert.rejects(install(), { code: 'failed-precondition', message: /send it first/ });
    await send();
    await assert.rejects(installPackage(client, node, '0'.repeat(64)), { message: /send it first/ });
  });

  it('takes the place of one whose sender has fallen silent, and leaves nothing of one that is given up', async () => {
    const stalled = async () => {
      const data = new PassThrough();
      const peer = new UpgradePeer(endpointFor(credentials.manager));
      const failed = assert.rejects(peer.send(packed.Package, data));
      await eventually(() => filesKept().join() === 'package.tar.gz');
      return { data, failed };
    };
    const silent = await stalled();
    assert.equal((await send()).HeldSHA256, packed.Package.SHA256);
    await silent.failed;
    rmSync(directory(), { recursive: true }); // or its package would be taken for the next one's
    const givenUp = await stalled();
    givenUp.data.destroy();
    await givenUp.failed;
    await eventually(() => filesKept().length === 0);
  });

  it('is not taken from a worker', async () => {
    await send();
    const peer = () => new UpgradePeer(endpointFor(credentials.worker));
    const refusal = { code: 'forbidden' };
    await assert.rejects(peer().describe(), refusal);
    await assert.rejects(peer().send(packed.Package, Readable.from([readFileSync(packed.path)])), refusal);
    await assert.rejects(peer().install({ SHA256: packed.Package.SHA256, Force: false, TimeoutSeconds: 0 }), refusal);
    assert.equal(unit.command, undefined);
  });

  it('tells whether a node starts, is down or is unknown', async () => {
    listener!.removeService(serviceDefinition('UpgradeTransfer'));
    await assert.rejects(describeInstallation(client, node), { code: 'unavailable', message: /starting/ });
    await listener!.close();
    listener = undefined;
    await assert.rejects(describeInstallation(client, node), { code: 'unavailable' });
    await assert.rejects(describeInstallation(client, 'none'), { code: 'not-found' });
  });
});
