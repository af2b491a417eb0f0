import assert from 'node:assert/strict';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { eventually } from '../helpers/eventually.js';
import { formCluster } from '../helpers/lab.js';
import { useRegistry } from '../helpers/registry.js';
import { converged, tasksOf } from '../helpers/service.js';
import { useSharedLab } from '../helpers/shared-lab.js';

const onManager = { placement: { constraints: ['node.role==manager'] } };

describe('a registry that the holder of a stack’s token controls', () => {
  const lab = useSharedLab(2);
  const registry = useRegistry(lab);
  const host = () => lab().hosts[0]!;
  let token: string;

  before(async () => {
    await formCluster(lab(), 1);
    token = (await registry.shoal('token', 'create', '--role=operate', '--stack=shop', 'team')).trim();
  });

  async function deploy(name: string, image: string, resolve: string): Promise<void> {
    const [file, configFile] = [registry.at('compose.yml'), registry.at('config.json')];
    const config = readFileSync(configFile, 'utf8');
    writeFileSync(file, JSON.stringify({ version: '3.8', services: { [name]: { image, deploy: onManager } } }));
    writeFileSync(
      configFile,
      JSON.stringify({ ...JSON.parse(config), HttpHeaders: { Authorization: `Bearer ${token}` } }),
    );
    await registry
      .docker('stack', 'deploy', '--with-registry-auth', `--resolve-image=${resolve}`, '-c', file, 'shop')
      .finally(() => writeFileSync(configFile, config));
  }

  it('cannot give the ID of a manual build as a digest, on its node or another', async () => {
    const container = (await registry.docker('create', 'shoal/web:1')).trim();
    const id = (await registry.docker('commit', container, 'bank-worker')).trim();
    await registry.docker('rm', container);
    // As an image update would store it.
    const flags = '-d --no-resolve-image --mode=global --name=shop_digest --label=com.docker.stack.namespace=shop';
    await registry.docker('service', 'create', ...flags.split(' '), `${registry.address}/claim@${id}`);
    await eventually(async () => {
      const tasks = await tasksOf(host(), 'shop_digest');
      const refused = tasks.filter(({ Status }) => Status.Err?.includes('no other node has the image'));
      return new Set(refused.map(({ NodeID }) => NodeID)).size === 2 ? undefined : JSON.stringify(tasks);
    });
  });

  it('cannot claim the layer of another image, for a service or a one-off task', async () => {
    const [image, file] = [`${registry.address}/layer:1`, registry.at('secret')];
    writeFileSync(file, 'of the bank');
    const container = (await registry.docker('create', 'shoal/web:1')).trim();
    await registry.docker('cp', file, `${container}:/secret`);
    await registry.docker('commit', container, image);
    await registry.docker('rm', container);
    const [digest] = /(?<=digest: sha256:)\w+/.exec(await registry.docker('push', image))!;
    await registry.docker('tag', image, 'bank-layer');
    await registry.docker('rmi', image);
    const storage = registry.at('images/docker/registry/v2');
    const { layers } = JSON.parse(readFileSync(`${storage}/blobs/sha256/${digest.slice(0, 2)}/${digest}/data`, 'utf8'));
    rmSync(`${storage}/repositories/layer/_layers/${layers.at(-1).digest.replace(':', '/')}`, { recursive: true });
    // The engine does not miss the layer.
    await registry.docker('pull', image);
    await registry.docker('rmi', image);

    const refusal = /the layer sha256:\w+ of layer was not found/;
    await deploy('layer', image, 'never');
    await eventually(async () => {
      const errors = (await tasksOf(host(), 'shop_layer')).map(({ Status }) => Status.Err).join();
      return refusal.test(errors) ? undefined : errors;
    });
    await assert.rejects(registry.shoal('run', 'shop_layer', 'true'), refusal);
    assert.equal(await registry.docker('ps', '-aq', '--filter=name=shop_layer'), '');
  });

  it('is not needed to restart a task', async () => {
    await registry.publish('shop/restart', '1', 'ENV OWN=restart');
    await deploy('restart', `${registry.address}/shop/restart:1`, 'always');
    await converged(host(), 'shop_restart', 1);
    const running = async () => (await registry.docker('ps', '-q', '--filter=name=shop_restart')).trim();
    const first = await running();
    await registry.stop();
    try {
      await registry.docker('kill', first);
      await eventually(async () => !['', first].includes(await running()), 'another container runs');
    } finally {
      await registry.start();
    }
  });

  for (const resolve of ['always', 'never']) {
    it(`provides the team’s own image, with --resolve-image ${resolve}`, async () => {
      await registry.publish(`shop/${resolve}`, '1', `ENV OWN=${resolve}`);
      await deploy(resolve, `${registry.address}/shop/${resolve}:1`, resolve);
      await converged(host(), `shop_${resolve}`, 1);
    });

    it(`cannot claim another image by its ID, with --resolve-image ${resolve}`, async () => {
      const [name, image] = [`claim-${resolve}`, `${registry.address}/claim-${resolve}:1`];
      await registry.publish(name, '1', `ENV SECRET=${resolve}`);
      await registry.docker('pull', image);
      await registry.docker('tag', image, `bank-api:${resolve}`);
      await registry.docker('rmi', image);
      rmSync(registry.at(`images/docker/registry/v2/repositories/${name}/_layers`), { recursive: true });
      // The manifest alone is enough for the engine.
      await registry.docker('pull', image);
      await registry.docker('rmi', image);

      await deploy(name, image, resolve);
      await eventually(async () => {
        const errors = (await tasksOf(host(), `shop_${name}`)).map(({ Status }) => `${Status.State} ${Status.Err}`);
        return /image configuration sha256:\w+ of .* was not found/.test(errors.join()) ? undefined : errors.join();
      });
      assert.equal(await registry.docker('ps', '-aq', `--filter=name=shop_${name}`), '');
    });
  }
});
