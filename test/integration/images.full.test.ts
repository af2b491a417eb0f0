import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Host } from '../../src/lab/hosts/host.js';
import { buildImageArchive, importImage } from '../../src/lab/image.js';
import { eventually } from '../helpers/eventually.js';
import { docker, formCluster, shoal, useTestLab } from '../helpers/lab.js';
import { converged, nodesReady, runningOf, tasksOf } from '../helpers/service.js';

describe('images that no registry has', function () {
  this.timeout(120_000);
  const lab = useTestLab(3);
  const host = (at: number) => lab().hosts[at] as Host;
  const folder = mkdtempSync(join(tmpdir(), 'shoal-images-'));
  const must = async (output: Promise<{ code: number; stdout: string; stderr: string }>): Promise<string> => {
    const { code, stdout, stderr } = await output;
    assert.equal(code, 0, stdout + stderr);
    return stdout.trim();
  };
  /** Makes an image on one engine only. */
  const load = async (at: number, image: string, version: string) => {
    const file = await buildImageArchive(lab().layout.directory);
    await importImage(file, host(at).engineSocket, new Map([[image, version]]));
  };
  const pageOf = async (at: number, service: string) => {
    const container = await must(
      docker(host(at), 'engine', 'ps', '-q', '--filter', `label=com.docker.swarm.service.name=${service}`),
    );
    return must(docker(host(at), 'engine', 'exec', container, 'sh', '-c', 'echo $VERSION'));
  };

  before(async () => {
    await formCluster(lab(), 1);
    await nodesReady(host(0), 3);
  });
  after(() => rmSync(folder, { recursive: true, force: true }));

  it('reach every node that needs them from the one where they are', async () => {
    await load(0, 'app', 'first');
    await must(docker(host(0), 'cluster', 'service', 'create', '-d', '--name', 'app', '--replicas', '3', 'app'));
    const tasks = await converged(host(0), 'app', 3);
    assert.equal(new Set(tasks.map(({ NodeID }) => NodeID)).size, 3);
    for (const at of [0, 1, 2]) assert.equal(await pageOf(at, 'app'), 'first');
    await must(docker(host(0), 'cluster', 'service', 'rm', 'app'));
  });

  it('are the same for all replicas after a name has moved on any node, until the next update or a rollback', async () => {
    const cluster = (...args: string[]) => must(docker(host(0), 'cluster', 'service', ...args));
    const allRun = (version: string) =>
      eventually(async () => {
        const state = await cluster('inspect', '-f', '{{if .UpdateStatus}}{{.UpdateStatus.State}}{{end}}', 'moved');
        if (!/^$|completed$/.test(state)) return state;
        const pages = await Promise.all([0, 1, 2].map((at) => pageOf(at, 'moved').catch(String)));
        return pages.every((page) => page === version) ? undefined : pages.join();
      });
    const atOnce = ['update', 'rollback'].flatMap((kind) => [`--${kind}-parallelism=0`, `--${kind}-monitor=100ms`]);
    await load(1, 'moved', 'stale');
    await load(0, 'moved', 'one');
    await cluster('create', '-d', '--name=moved', '--mode=global', '--restart-delay=0s', ...atOnce, 'moved');
    await allRun('one');

    await load(2, 'moved', 'two');
    const before = await converged(host(0), 'moved', 3);
    const killed = await must(docker(host(2), 'engine', 'ps', '-q', '--filter=name=^moved'));
    await must(docker(host(2), 'engine', 'kill', killed));
    await eventually(async () => {
      const restarted = (await runningOf(host(0), 'moved')).some(({ ID }) => before.every((task) => task.ID !== ID));
      return restarted ? undefined : 'not restarted';
    });
    assert.equal(await pageOf(2, 'moved'), 'one');

    await cluster('update', '-d', '--image', 'moved', 'moved');
    await allRun('two');
    await cluster('rollback', '-d', 'moved');
    await allRun('one');
    await cluster('rm', 'moved');
  });

  it('are missed with a reason when no node has them', async () => {
    const create = ['service', 'create', '-d', '--restart-condition', 'none', '--name', 'none', 'nobody/has:this'];
    await must(docker(host(0), 'cluster', ...create));
    await eventually(async () => {
      const [task] = await tasksOf(host(0), 'none');
      const error = task?.Status.Err ?? '';
      return /No such image: nobody\/has:this .*no other node has the image/.test(error) ? undefined : error;
    });
    await must(docker(host(0), 'cluster', 'service', 'rm', 'none'));
  });

  it('are built for a stack, and run on every node; a changed build updates the service, and a rollback brings the old one back', async () => {
    mkdirSync(join(folder, 'web'));
    const build = (version: string) =>
      writeFileSync(join(folder, 'web', 'Dockerfile'), `FROM shoal/web:1\nENV VERSION=${version}\n`);
    writeFileSync(
      join(folder, 'compose.yml'),
      'services:\n  web:\n    build: ./web\n    deploy:\n      replicas: 3\n      update_config: {parallelism: 3, monitor: 100ms}\n      rollback_config: {parallelism: 3, monitor: 100ms}\n',
    );
    const deploy = () => must(shoal(host(0), 'stack', 'deploy', '-c', join(folder, 'compose.yml'), 'shop'));
    build('one');
    await deploy();
    for (const at of [0, 1, 2]) assert.equal(await pageOf(at, 'shop_web'), 'one');
    const before = (await converged(host(0), 'shop_web', 3)).map(({ ID }) => ID).sort();
    await deploy();
    assert.deepEqual(
      (await converged(host(0), 'shop_web', 3)).map(({ ID }) => ID).sort(),
      before,
      'nothing had changed',
    );
    build('two');
    await deploy();
    for (const at of [0, 1, 2]) assert.equal(await pageOf(at, 'shop_web'), 'two');
    await must(shoal(host(0), 'service', 'rollback', '-d', 'shop_web'));
    await eventually(async () => {
      const pages = await Promise.all([0, 1, 2].map((at) => pageOf(at, 'shop_web')));
      return pages.every((page) => page === 'one') ? undefined : pages.join();
    });
    await must(shoal(host(0), 'stack', 'rm', 'shop'));
  });
});
