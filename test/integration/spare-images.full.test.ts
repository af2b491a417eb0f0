import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Host } from '../../src/lab/hosts/host.js';
import { eventually } from '../helpers/eventually.js';
import { docker, formCluster, shoalOutput, useTestLab } from '../helpers/lab.js';
import { nodesReady } from '../helpers/service.js';

describe('the built images of a project', function () {
  this.timeout(300_000);
  const lab = useTestLab(3);
  const [manager, workers] = [() => lab().hosts[0]!, () => lab().hosts.slice(1)];
  const directory = mkdtempSync(join(tmpdir(), 'shoal-spares-'));
  after(() => rmSync(directory, { recursive: true }));

  const run = (...args: string[]) => shoalOutput(manager(), ...args);
  const sparesOf = ({ index }: Host) => join(lab().layout.host(index).stateDirectory, 'images/spares');
  async function atEngine(host: Host, ...args: string[]): Promise<string> {
    const { code, stdout, stderr } = await docker(host, 'engine', ...args);
    assert.equal(code, 0, stderr);
    return stdout.trim();
  }
  async function deploy(version: string): Promise<void> {
    const file = join(directory, 'compose.yml');
    const fast = 'update_config: {monitor: 100ms}, rollback_config: {monitor: 100ms}';
    writeFileSync(join(directory, 'Dockerfile'), `FROM shoal/web:1\nENV VERSION=${version}\nCOPY Dockerfile /\n`);
    writeFileSync(file, `services: {web: {build: ., deploy: {${fast}}}}`);
    await run('stack', 'deploy', '-c', file, 'shop');
  }
  async function sparesOn(host: Host): Promise<number> {
    const index = await host.exec(['cat', join(sparesOf(host), 'index.json')]);
    return index.code === 0 ? JSON.parse(index.stdout).length : 0;
  }
  const pruneEngines = (hosts: readonly Host[]) =>
    Promise.all(hosts.map((host) => atEngine(host, 'system', 'prune', '-af')));
  const runs = (host: Host, version: string) =>
    eventually(async () => {
      const id = await atEngine(host, 'ps', '-qf', 'name=^shop_web');
      const found = await atEngine(host, 'exec', id, 'cat', '/Dockerfile');
      return found.includes(`VERSION=${version}`) ? undefined : found;
    });

  before(async () => {
    await formCluster(lab(), 1);
    await nodesReady(manager(), 3);
    for (const { name } of workers()) await run('node', 'update', '--availability=pause', name);
    for (const version of ['one', 'two']) await deploy(version);
    for (const { name } of workers()) await run('node', 'update', '--availability=active', name);
    await eventually(async () => {
      const counts = await Promise.all(lab().hosts.map(sparesOn));
      return counts[0] === 2 && counts[1]! + counts[2]! === 2 ? undefined : `spares: ${counts}`;
    });
  });

  it('can be rolled back after a prune of every engine', async () => {
    await run('system', 'prune', '--force');
    await pruneEngines(lab().hosts);
    assert.equal(new Set((await atEngine(manager(), 'images', '-q', 'shop-web')).split('\n')).size, 1);
    for (const { name } of workers()) await run('node', 'update', '--availability=pause', name);
    await run('stack', 'rollback', 'shop');
    await runs(manager(), 'one');
    for (const { name } of workers()) await run('node', 'update', '--availability=active', name);
  });

  it('are on two other nodes when the drain of their builder ends', async () => {
    await run('node', 'drain', manager().name);
    assert.deepEqual(await Promise.all(workers().map(sparesOn)), [2, 2]);
    assert.doesNotMatch(await run('status'), /Spare copies/);
  });

  it('reach a node that has none from the spare of another', async () => {
    const [gone, last] = workers() as [Host, Host];
    await run('node', 'drain', gone.name);
    await runs(last, 'one');
    await last.exec(['rm', '-r', join(sparesOf(last), 'blobs')]);
    await pruneEngines(lab().hosts);
    await run('stack', 'rollback', 'shop');
    await runs(last, 'two');
  });
});
