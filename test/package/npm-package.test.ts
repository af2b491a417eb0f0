import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { run } from '../../src/lab/run.js';
import { developmentPackages, expectedFiles, packInto } from './npm-files.js';

describe('the npm package', () => {
  let root: string;
  let tarball: string;
  before(async () => {
    root = mkdtempSync(join(tmpdir(), 'shoal-pack-'));
    tarball = await packInto(root);
  });
  after(() => rmSync(root, { recursive: true, force: true }));

  it('has the files of the program and no others', async () => {
    const listed = (await run('tar', ['-tzf', tarball])).trim().split('\n');
    assert.deepEqual(listed.map((path) => path.replace('package/', '')).sort(), expectedFiles().sort());
  });

  it("installs a command that starts with BusyBox's env, as on Alpine Linux", async () => {
    const script =
      'mount --bind "$(command -v busybox)" /usr/bin/env && npm install -gs --prefer-offline --prefix "$0" "$1" && "$0/bin/shoal" --version';
    assert.match(await run('unshare', ['--mount', 'sh', '-c', script, join(root, 'alpine'), tarball]), /Shoal version/);
  });

  it('bundles no package that only tests and builds use', async () => {
    const licences = await run('tar', ['-xzOf', tarball, 'package/dist/bundle/third-party-licences.txt']);
    const isBundled = (name: string) => new RegExp(`^${name} \\d\\S+ \\(`, 'm').test(licences);
    assert.ok(isBundled('commander'));
    assert.deepEqual(developmentPackages.filter(isBundled), []);
  });
});
