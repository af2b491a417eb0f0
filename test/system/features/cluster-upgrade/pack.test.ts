import assert from 'node:assert/strict';
import {
  appendFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readlinkSync,
  rmSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { thisInstallation } from '../../../../src/features/cluster-upgrade/package/installation.js';
import { packInstallation } from '../../../../src/features/cluster-upgrade/package/pack.js';
import { isOlderRelease } from '../../../../src/features/cluster-upgrade/transfer/refusal.js';
import { run } from '../../../../src/lab/run.js';
import { installSmallTarball } from '../../../helpers/upgrades/small-installation.js';

describe('the package that is put together from an installation', () => {
  let prefix: string;
  let root: string;
  beforeEach(() => {
    prefix = mkdtempSync(join(tmpdir(), 'shoal-pack-'));
    root = installSmallTarball(prefix, '1.2.3');
  });
  afterEach(() => rmSync(prefix, { recursive: true }));

  const pack = async () => {
    const { path, Package, remove } = await packInstallation(root);
    const names = (await run('tar', ['-tf', path])).split('\n').filter((name) => /[^/]$/.test(name));
    await remove();
    return { Package, names };
  };

  it("has the package's files, and no others of the machine", async () => {
    writeFileSync(join(prefix, 'bin/other'), '');
    writeFileSync(join(root, 'left-by-an-earlier-version'), '');
    const { Package, names } = await pack();
    assert.deepEqual([Package.Kind, Package.Version, Package.Build], ['tar', '1.2.3', 'build-of-1.2.3']);
    assert.deepEqual(names, [
      'bin/shoal',
      'lib/shoal/bin/shoal',
      'lib/shoal/contents.json',
      'lib/shoal/dist/bundle/build.txt',
      'lib/shoal/package.json',
      'share/man/man1/shoal.1',
    ]);
  });

  it('is in no folder, where a killed command would leave it', async () => {
    const { path, remove } = await packInstallation(root);
    const folder = dirname(readlinkSync(path));
    await remove();
    assert.match(folder, /shoal-upgrade-/);
    assert.ok(!existsSync(folder));
  });

  it('is the same each time, whatever the times of the files', async () => {
    const { Package } = await pack();
    utimesSync(join(root, 'package.json'), 1, 1);
    assert.deepEqual((await pack()).Package, Package);
  });

  it('does without man pages where the machine has left them out', async () => {
    rmSync(join(prefix, 'share'), { recursive: true });
    assert.equal((await pack()).names.length, 5);
  });

  it('is not made of a file that has been changed, or without one', async () => {
    appendFileSync(join(root, 'package.json'), ' ');
    await assert.rejects(pack(), /package\.json has been changed: install the package on this node again/);
    rmSync(join(root, 'package.json'));
    await assert.rejects(pack(), /package\.json is missing/);
  });

  it('is not made of what came from no package', async () => {
    rmSync(join(root, 'contents.json'));
    await assert.rejects(pack(), /neither the Debian package nor the tarball/);
  });

  it('tells the kinds of installations apart', () => {
    assert.deepEqual(thisInstallation(root, {}), { Kind: 'tar', Architecture: 'amd64' });
    assert.equal(thisInstallation(root, { SHOAL_IN_IMAGE: 'yes' }).Kind, 'container');
    mkdirSync(join(prefix, 'npm'));
    assert.equal(thisInstallation(join(prefix, 'npm'), {}).Kind, 'npm');
    assert.equal(thisInstallation(undefined, {}).Kind, 'checkout');
  });

  it('orders versions by their numbers, with a pre-release before its release', () => {
    const versions = ['0.3.0', '0.9.1', '0.10.0-beta', '0.10.0-rc.2', '0.10.0-rc.10', '0.10.0', '1.0.0'];
    for (const [at, version] of versions.entries()) {
      assert.deepEqual(
        versions.filter((other) => isOlderRelease(other, version)),
        versions.slice(0, at),
      );
    }
  });
});
