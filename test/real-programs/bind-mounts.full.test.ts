import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { Host } from '../../src/lab/hosts/host.js';
import { packageRoot } from '../../src/model/package-root.js';
import { deployCorpusMounts } from '../helpers/compose-judge/corpus-mounts.js';
import { eventually } from '../helpers/eventually.js';
import { docker, formCluster, shoal, shoalOutput, useTestLab } from '../helpers/lab.js';
import { useProgram } from '../helpers/real-programs/programs.js';
import { nodesReady } from '../helpers/service.js';

describe('bind mounts on real engines', function () {
  this.timeout(240_000);
  const lab = useTestLab(3);
  const node = (number: number) => lab().hosts[number - 1] as Host;
  const run = (line: string) => shoalOutput(node(1), ...line.split(' '));
  async function onHost(number: number, script: string): Promise<string> {
    const { code, stdout, stderr } = await node(number).exec(['sh', '-c', script]);
    assert.equal(code, 0, stderr);
    return stdout.trim();
  }
  /** In a stack, the engine creates missing sources. */
  const create = (name: string, source: string, detaches = false) =>
    run(
      `service create --detach=${detaches} --no-resolve-image --init --restart-delay 1s --update-monitor 1s --name ${name} --label com.docker.stack.namespace=shop --mount type=bind,source=${source},target=/data shoal/web:1`,
    );
  const containerOn = async (number: number, service: string) =>
    (await docker(node(number), 'engine', 'ps', '-q', '-f', `name=^${service}\\.`)).stdout.trim();
  const crash = async (number: number, service: string) =>
    assert.equal((await docker(node(number), 'engine', 'kill', await containerOn(number, service))).code, 0);
  const reads = (number: number, service: string, path: string) =>
    eventually(
      async () =>
        (await docker(node(number), 'engine', 'exec', await containerOn(number, service), 'cat', path)).stdout ===
        'kept\n',
      `${service} reads ${path} on node${number}`,
      90_000,
    );
  const statusSays = (pattern: RegExp) =>
    eventually(async () => pattern.test((await shoal(node(1), 'status')).stdout), `status matches ${pattern}`, 90_000);

  before(async () => {
    await formCluster(lab(), 1);
    await nodesReady(node(1), 3);
  });

  const corpus = process.env.COMPOSE_CORPUS;
  if (corpus !== undefined) {
    const compose = join(useProgram('docker-compose'), 'bin', 'docker-compose');
    it('of projects that people wrote are right after a crash of each task, or refused', async function () {
      this.timeout(3_600_000);
      const verdicts = await deployCorpusMounts(lab().hosts, compose, corpus);
      assert.deepEqual(
        verdicts.filter((one) => one.startsWith('wrong')),
        [],
      );
      assert.ok(verdicts.filter((one) => one.startsWith('right')).length > verdicts.length / 2);
    });
  }

  it('find existing data, keep it through a crash and a drain, and create no directory on other nodes', async () => {
    await onHost(
      3,
      'mkdir -p /home/ada/db && chmod 700 /home/ada && chown 1000 /home/ada && echo kept >/home/ada/db/rows',
    );
    await create('db', '/home/ada/db');
    await crash(3, 'db');
    await reads(3, 'db', '/data/rows');
    await run('node update --availability drain node3');
    await statusSays(/waits for node3.*\/home\/ada\/db/s);
    await statusSays(/"shoal node update --availability active node3"/);
    await run('node update --availability active node3');
    await reads(3, 'db', '/data/rows');
    for (const number of [1, 2]) await onHost(number, 'test ! -e /home/ada');
  });

  it('let the owner choose between nodes that have different data', async () => {
    await onHost(2, 'mkdir /srv/wiki && echo kept >/srv/wiki/page');
    await onHost(3, 'mkdir /srv/wiki && echo lost >/srv/wiki/page');
    await create('wiki', '/srv/wiki', true);
    await statusSays(/\/srv\/wiki has different data on node2.* node3/);
    await run('service update --constraint-add node.hostname==node2 wiki');
    await reads(2, 'wiki', '/data/page');
  });

  it('put no directory in place of a deleted file, and find the file when another node gets it', async () => {
    await onHost(2, 'echo kept >/opt/app.conf');
    await create('web', '/opt/app.conf');
    await onHost(2, 'rm /opt/app.conf');
    await crash(2, 'web');
    await statusSays(/the file \/opt\/app\.conf, last seen on node2/);
    await onHost(1, 'echo kept >/opt/app.conf');
    await reads(1, 'web', '/data');
    for (const number of [2, 3]) await onHost(number, 'test ! -e /opt/app.conf');
  });

  it('start no task on a mount point whose disk is gone', async () => {
    const mount = 'mount -t tmpfs tmpfs /srv/disk && echo kept >/srv/disk/rows';
    await onHost(2, `mkdir /srv/disk && ${mount}`);
    await create('store', '/srv/disk');
    await onHost(2, 'umount /srv/disk');
    await crash(2, 'store');
    await statusSays(/the content of \/srv\/disk, last seen on node2/);
    assert.equal(await containerOn(2, 'store'), '');
    await onHost(2, mount);
    await reads(2, 'store', '/data/rows');
  });

  it('on GlusterFS follow their task to another node that has mounted it', async () => {
    execFileSync('bash', [join(packageRoot(), 'scripts/require-packages'), 'glusterfs:glusterfs-client']);
    const brick = join(dirname(node(1).engineSocket), 'brick');
    mkdirSync(brick);
    writeFileSync(`${brick}.vol`, `volume brick\ntype storage/posix\noption directory ${brick}\nend-volume\n`);
    for (const number of [2, 3])
      await onHost(number, `mkdir /srv/share && glusterfs -l ${brick}.log -f ${brick}.vol /srv/share`);
    await onHost(2, 'echo kept >/srv/share/photo');
    await create('media', '/srv/share');
    const [first, second] = (await containerOn(2, 'media')) ? [2, 3] : [3, 2];
    await reads(first, 'media', '/data/photo');
    await run(`node update --availability drain node${first}`);
    await reads(second, 'media', '/data/photo');
    await onHost(1, 'test ! -e /srv/share');
  });
});
