import assert from 'node:assert/strict';
import { cpSync, existsSync, mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fetchNpmFiles } from '../../src/cli/packaging/runtime.js';
import { buildServerPackage, type ServerPackage } from '../../src/cli/packaging/server-package.js';
import { readPackageSources } from '../../src/cli/packaging/sources.js';
import { packInstallation } from '../../src/features/cluster-upgrade/package/pack.js';
import { run } from '../../src/lab/run.js';
import { packageRoot } from '../../src/model/package-root.js';
import { architecture } from './machines/package-files.js';
import { packInto } from './npm-files.js';

describe('the package that a client makes for a server', function () {
  this.timeout(300_000);
  let directory: string;
  let made: ServerPackage;
  const sh = (script: string, ...args: string[]) =>
    run('bash', ['-eo', 'pipefail', '-c', `cd "$0"; ${script}`, directory, ...args]);
  const filesDigest = (deb: string) => sh('dpkg-deb --fsys-tarfile "$1" | sha256sum', deb);
  before(async () => {
    directory = mkdtempSync(join(tmpdir(), 'shoal-server-package-'));
    made = await buildServerPackage(architecture as 'amd64' | 'arm64');
    await sh('dpkg-deb --raw-extract "$1" root', made.path);
  });
  after(async () => {
    rmSync(directory, { recursive: true, force: true });
    await made.remove();
    assert.ok(!existsSync(made.path));
  });

  /** No command only makes a package, so the installation gets the modules beside its bundle. */
  const buildWith = (installation: string, env = {}) => {
    cpSync(join(packageRoot(), 'dist/src'), join(installation, 'dist/src'), { recursive: true });
    symlinkSync(join(packageRoot(), 'node_modules'), join(installation, 'node_modules'));
    const program = `import('${installation}/dist/src/cli/packaging/server-package.js')
      .then((m) => m.buildServerPackage('${architecture}')).then(({ path }) => process.stdout.write(path))`;
    return run(process.execPath, ['-e', program], { env: { TMPDIR: directory, ...env } });
  };

  it('has correct checksums, readable man pages and a program that runs', async () => {
    const output = await sh(
      'cd root; md5sum --quiet -c DEBIAN/md5sums; gzip -t usr/share/man/man1/*; usr/bin/shoal --version',
    );
    assert.equal(output, `Shoal version ${made.version}\n`);
  });

  it('has the files of the package from npm run package', async () => {
    const line = `SOURCE_DATE_EPOCH=${readPackageSources().time_s} node "$1" --arch ${architecture} --format deb --output "$0"`;
    const released = await sh(line, join(packageRoot(), 'scripts/package/build.js'));
    assert.equal(await filesDigest(released.trim()), await filesDigest(made.path));
  });

  it('is put together again by the node that has installed it', async () => {
    const { path, remove } = await packInstallation(join(directory, 'root/usr/lib/shoal'));
    assert.equal(await filesDigest(path).finally(remove), await filesDigest(made.path));
  });

  it('has the same bytes from the npm package, and from a Debian package on a machine without npm', async () => {
    await sh('tar -xf "$1"', await packInto(directory));
    await run('cmp', [made.path, await buildWith(join(directory, 'package'))]);
    await run('cmp', [made.path, await buildWith(join(directory, 'root/usr/lib/shoal'), { PATH: directory })]);
  });

  it('is cached for later commands, unless it is damaged or the client has changed', async () => {
    await sh(
      'mkdir client tmp; cd "$1"; cp -R --parents dist/{src,bundle} proto LICENSE package.json "$0/client"; ln -s "$1/node_modules" "$0/client"',
      packageRoot(),
    );
    const program = `import('${directory}/client/dist/src/features/cluster-upgrade/cli/package-cache.js').then(async (m) => {
      const packages = new m.PackageCache();
      console.log((await packages.get('${architecture}')).Package.SHA256);
      await packages.remove();
    })`;
    const get = (PATH = process.env.PATH) =>
      run(process.execPath, ['-e', program], {
        env: { XDG_CACHE_HOME: directory, TMPDIR: join(directory, 'tmp'), PATH },
      });
    const getWithoutNpm = () => get(directory);
    const checksum = await get();
    assert.equal(await getWithoutNpm(), checksum);
    assert.equal(await sh('ls tmp | grep shoal || true'), '');
    for (const file of [`shoal/${architecture}.deb`, 'client/package.json', 'client/dist/bundle/shoal.js']) {
      await sh('echo >>"$1"', file);
      await assert.rejects(getWithoutNpm(), /npm is not installed/);
      await sh('truncate --size=-1 "$1"', file);
      assert.equal(await getWithoutNpm(), checksum);
    }
  });

  it('takes no binary whose hash is not the pinned one', async () => {
    const name = `@koromix/koffi-linux-${process.arch}`;
    const pinned = { ...readPackageSources().locked[name]!, integrity: 'sha512-other' };
    await assert.rejects(fetchNpmFiles(name, pinned, []), /has another content than expected/);
  });
});
