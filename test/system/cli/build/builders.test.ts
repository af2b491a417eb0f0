import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { sha256Hex } from '../../../../src/model/sha256.js';
import { ReleasingCluster } from '../../../helpers/deployments/releasing-cluster.js';
import { switchingProtocols } from '../../../helpers/fake-daemon.js';

describe('the nodes that build an image', () => {
  let cluster: ReleasingCluster;
  /** Such as `third linux/arm64`, for each build, and `third shop-web:shoal-…`, for each name that an image gets. */
  let builds: string[];
  let tags: string[];

  function change(id: string, fields: object): void {
    const Node = { ...cluster.store.get('Node', id)!, ...fields };
    cluster.api.backend.commit({ Operations: [{ Action: 'Spec' in fields ? 'update' : 'observe', Node }] });
  }
  const label = (id: string, Availability = 'active') =>
    change(id, { Spec: { Role: 'worker', Availability, Labels: { 'shoal.builder': 'true' } } });
  const deployment = (more = '') =>
    `${cluster.deployment(`services: {web: {build: "${cluster.api.folder}", ${more}}}`)} -d`;
  async function deploy(more = ''): Promise<string[]> {
    builds.length = 0;
    await cluster.change(deployment(more), 0);
    return builds.toSorted();
  }

  beforeEach(async () => {
    [cluster, builds, tags] = [await new ReleasingCluster(1).start(), [], []];
    writeFileSync(join(cluster.api.folder, 'Dockerfile'), 'FROM scratch');
    const { Description } = cluster.store.get('Node', 'third')!;
    change('third', { Description: { ...Description, Platform: { OS: 'linux', Architecture: 'aarch64' } } });
    const { handle } = cluster.engine;
    for (const name of ['first', 'second', 'third']) {
      const engine = name === 'first' ? cluster.engine : await cluster.api.addEngine(name);
      const ID = `sha256:${sha256Hex(name)}`;
      engine.handle = (request, response) => {
        const { pathname, searchParams: query } = new URL(request.url!, 'http://engine');
        if (pathname.endsWith('/session')) request.socket.end(switchingProtocols);
        else if (pathname.endsWith('/build')) {
          builds.push(`${name} ${query.get('platform') ?? ''}`.trim());
          response.end(JSON.stringify({ aux: { ID } }));
        } else if (pathname.endsWith(`${ID}/tag`)) {
          tags.push(`${name} ${query.get('repo')}:${query.get('tag')}`);
          response.end();
        } else if (pathname.endsWith(`${ID}/json`))
          response.end(JSON.stringify({ Os: 'linux', Architecture: name === 'third' ? 'arm64' : 'amd64' }));
        else handle(request, response);
      };
    }
  });
  afterEach(() => cluster.api.stop());

  it('are one of each architecture, whose images get one name', async () => {
    assert.deepEqual(await deploy(), ['first', 'third']);
    const { ContainerSpec, Placement } = cluster.services()[0]!.Spec!.TaskTemplate!;
    const named = tags.filter((one) => one.endsWith(` ${ContainerSpec!.Image}`)).map((one) => one.split(' ')[0]);
    assert.deepEqual(named.sort(), ['first', 'third']);
    assert.deepEqual(
      Placement!.Platforms.map(({ Architecture }) => Architecture),
      ['amd64', 'arm64'],
    );
  });

  it('leave out an architecture that the service cannot run on', async () => {
    assert.deepEqual(await deploy('deploy: {placement: {constraints: [node.role==manager]}}'), ['first']);
    assert.deepEqual(await deploy('platform: linux/arm64/v8'), ['third linux/arm64/v8']);
  });

  it('are only those with the label, also if they are drained, and emulate only what none of them has', async () => {
    label('second', 'drain');
    assert.deepEqual(await deploy(), ['second']);
    assert.deepEqual(await deploy('platform: linux/arm64'), ['second linux/arm64']);
    const { status } = await cluster.api.call('POST', '/build', undefined, { 'Shoal-Builder': 'third' });
    assert.equal(status, 403);
  });

  it('are not replaced by others while they are down', async () => {
    label('second');
    change('second', { Status: { State: 'down' } });
    const { code, err } = await cluster.shoal(deployment());
    assert.deepEqual([code, builds], [1, []]);
    assert.match(err, /nodes that run builds are down: node2.*shoal node update --label-rm shoal.builder node2/);
  });
});
