import assert from 'node:assert/strict';
import { ReleasingCluster } from '../../../helpers/deployments/releasing-cluster.js';

describe('a volume of a stack that no node has', () => {
  let cluster: ReleasingCluster;
  beforeEach(async () => {
    cluster = await new ReleasingCluster(1).start();
  });
  afterEach(() => cluster.api.stop());

  const withExternal = (name = 'data', more = '') =>
    cluster.deployment(
      `{services: {web: {image: web, volumes: ["${name}:/data:nocopy"], ${more}}}, volumes: {${name}: {external: true}}}`,
    );
  const createVolume = () => {
    const Volume = { ID: 'made', NodeID: 'third', Description: { Name: 'data', Driver: 'local' } };
    cluster.api.backend.commit({ Operations: [{ Action: 'create', Volume }] });
  };
  const mounted = () =>
    [...cluster.store.list('Task')]
      .filter(({ Status }) => Status?.State === 'running')
      .flatMap(({ Spec }) => Spec!.ContainerSpec!.Mounts.map(({ Source }) => Source));

  it('fails the deployment if it is external, and the service starts once it exists', async () => {
    const { code, err } = await cluster.wait(withExternal());
    assert.match(`${code} ${err}`, /^1 .*shop_web: .*the external volume data does not exist/s);
    cluster.pass(30);
    assert.deepEqual(await cluster.history(), ['failed']);
    createVolume();
    cluster.pass(30);
    assert.deepEqual([mounted(), await cluster.history()], [['data'], ['succeeded']]);
  });

  it('includes one on a node that constraints exclude, but not one on a drained node', async () => {
    await cluster.change('node update --availability drain node2');
    assert.match(
      (await cluster.wait(`${withExternal('outer')} --wait-timeout 1m`)).err,
      /not running after 6\d seconds/,
    );
    const elsewhere = 'deploy: {placement: {constraints: [node.hostname==node1]}}';
    assert.match(
      (await cluster.wait(withExternal('outer', elsewhere))).err,
      /^Stack shop: shop_web: .*external volume outer/m,
    );
  });

  it('stays external through updates and rollbacks', async () => {
    await cluster.change(`${withExternal()} -d`);
    await cluster.change('service update -d --env-add A=1 shop_web');
    assert.deepEqual(mounted(), []);
    await cluster.deploy('plain');
    for (const line of ['stack rollback --to 1 shop', withExternal('other')])
      assert.equal((await cluster.wait(line)).code, 1);
    assert.deepEqual(mounted(), []);
  });

  for (const VolumeOptions of [{ NoCopy: true }, { NoCopy: false }, { Subpath: 'a' }]) {
    it(`is created if a program adds it with ${JSON.stringify(VolumeOptions)}`, async () => {
      await cluster.deploy('1');
      for (const Source of ['edited', 'rebuilt']) {
        const { Spec, Version } = (await cluster.api.call('GET', '/services/shop_web')).body;
        if (Source === 'rebuilt') Spec.TaskTemplate = { ContainerSpec: { Image: 'web' } };
        Spec.TaskTemplate.ContainerSpec.Mounts = [{ Type: 'volume', Source, Target: '/cache', VolumeOptions }];
        await cluster.api.call('POST', `/services/shop_web/update?version=${Version.Index}`, Spec, {
          'Shoal-Data-Loss': 'accept',
        });
        cluster.pass(30);
        assert.deepEqual(mounted(), [Source]);
      }
    });
  }

  it('is created if --mount-add adds it with volume-nocopy', async () => {
    await cluster.deploy('1');
    await cluster.change('service update -d --mount-add source=cache,target=/cache,volume-nocopy shop_web');
    assert.deepEqual(mounted(), ['cache']);
  });
});
