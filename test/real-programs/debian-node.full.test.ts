import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { unpackDebianPackages } from '../../src/lab/engines/install.js';
import { run } from '../../src/lab/run.js';
import { createDatabase, inDatabase } from '../helpers/data-lab.js';
import { formCluster, shoalOutput, useTestLab } from '../helpers/lab.js';
import { onHost } from '../helpers/power-cuts.js';
import { loadImage } from '../helpers/real-programs/images.js';

const packages = `nodejs libnode115 node-acorn node-cjs-module-lexer node-minimatch node-undici patchelf
  libbrotli1 libc6 libcares2 libgcc-s1 libicu76 libnghttp2-14 libssl3t64 libstdc++6 libuv1t64 libzstd1 zlib1g`.split(
  /\s+/,
);

/** Returns the unpacked /usr, whose `node` uses the libraries beside it. */
async function unpackNode(directory: string): Promise<string> {
  await unpackDebianPackages('trixie', packages, directory);
  const usr = join(directory, 'tree/usr');
  const find = (parent: string, name: RegExp) => join(parent, readdirSync(parent).find((one) => name.test(one))!);
  const libraries = find(`${usr}/lib`, /-linux-gnu$/);
  const loader = find(libraries, /^ld-linux/);
  const changes = ['--set-interpreter', loader, '--force-rpath', '--set-rpath', libraries];
  await run(loader, ['--library-path', libraries, `${usr}/bin/patchelf`, ...changes, `${usr}/bin/node`]);
  return usr;
}

describe("a daemon on Debian 13's own Node.js", function () {
  this.timeout(400_000);
  const lab = useTestLab(1);

  it('copies, backs up and restores a volume', async () => {
    const host = lab().host('node1');
    const usr = await unpackNode(join(lab().layout.directory, 'debian'));
    await host.signalDaemon('SIGTERM');
    // Only the host sees these mounts.
    await onHost(host, `mount -t overlay -o lowerdir=${usr}/share:/usr/share overlay /usr/share`);
    await onHost(host, `mount --bind ${usr}/bin/node ${process.execPath}`);
    await host.startDaemon();
    await onHost(host, 'grep -q libnode.so.115 /proc/$(cat /run/shoal.pid)/maps');
    await Promise.all([formCluster(lab(), 1), loadImage([host], 'restic/restic:0.18.1')]);
    await onHost(host, 'echo password | shoal secret create password -');
    const repository = `--volume-backup-repository=${lab().layout.directory}/backups`;
    await createDatabase(host, host, '--volume-backup=@yearly', '--volume-backup-password=password', repository);
    await inDatabase(host, 'echo good >/data/rows');
    await shoalOutput(host, 'volume', 'backup', 'data');
    await inDatabase(host, 'echo mistake >/data/rows');
    await shoalOutput(host, 'volume', 'restore', '--force', 'data');
    assert.equal(await inDatabase(host, 'cat /data/rows'), 'good');
  });
});
