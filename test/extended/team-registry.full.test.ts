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
