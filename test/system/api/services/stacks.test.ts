import assert from 'node:assert/strict';
import { ApiFixture, smallSpec } from '../../../helpers/api-fixture.js';

const Labels = { 'com.docker.stack.namespace': 'shop' };

describe('what Docker’s client sends of a stack', () => {
  let api: ApiFixture;
  beforeEach(async () => {
    api = await new ApiFixture().start();
    api.backend.initCluster();
  });
  afterEach(() => api.stop());

  it('gets an overlay network where the file has a bridge', async () => {
    const { status, body } = await api.call('POST', '/networks/create', {
      Name: 'shop_default',
      Driver: 'bridge',
      Labels,
      Options: { 'com.docker.network.bridge.name': 'br0' },
    });
    assert.equal(status, 201, JSON.stringify(body));
    const [network] = [...api.backend.view.list('Network')];
    assert.deepEqual([network?.Spec?.Name, network?.Spec?.DriverConfiguration?.Name], ['shop_default', 'overlay']);
    assert.deepEqual(network?.Spec?.DriverConfiguration?.Options, {});
  });

  it('has the folders of its bind mounts created', async () => {
    const Mounts = [
      { Type: 'bind', Source: '/srv/data', Target: '/data' },
      { Type: 'bind', Source: '/srv/strict', Target: '/strict', BindOptions: {} },
    ];
    const creates = async (name: string, labels: object) => {
      const TaskTemplate = { ContainerSpec: { Image: 'shop', Mounts } };
      const { body } = await api.call('POST', '/services/create', smallSpec(name, { Labels: labels, TaskTemplate }));
      const { Spec } = (await api.call('GET', `/services/${body.ID}`)).body;
      const mounts = Spec.TaskTemplate.ContainerSpec.Mounts as { BindOptions?: { CreateMountpoint?: boolean } }[];
      return mounts.map(({ BindOptions }) => BindOptions?.CreateMountpoint ?? false);
    };
    assert.deepEqual(await creates('shop_web', Labels), [true, false]);
    assert.deepEqual(await creates('alone', {}), [false, false]);
  });

  it('has text in double braces that is no template of the cluster passed to the program', async () => {
    const Env = ['A={{ .GatewayID }}', 'B={{.Node.Hostname}}'];
    const TaskTemplate = { ContainerSpec: { Image: 'shop', Env } };
    const create = (name: string, labels: object) =>
      api.call('POST', '/services/create', smallSpec(name, { Labels: labels, TaskTemplate }));
    const { body } = await create('shop_web', Labels);
    const { Spec } = (await api.call('GET', `/services/${body.ID}`)).body;
    assert.deepEqual(Spec.TaskTemplate.ContainerSpec.Env, ['A={{"{{"}} .GatewayID }}', 'B={{.Node.Hostname}}']);
    assert.equal((await create('alone', {})).status, 400);
  });

  it('finds changed content of a secret or config under the same name', async () => {
    for (const kind of ['secrets', 'configs']) {
      const file = { Name: 'shop_key', Labels, Data: 'b25l' };
      const { body: first } = await api.call('POST', `/${kind}/create`, file);
      const { Version } = (await api.call('GET', `/${kind}/shop_key`)).body;
      const changed = { ...file, Data: 'dHdv' };
      const dry = await api.call('POST', `/${kind}/${first.ID}/update?version=${Version.Index}&dryRun=true`, changed);
      assert.deepEqual([dry.status, dry.body.Changes.length], [200, 1]);
      assert.equal((await api.call('GET', `/${kind}/shop_key`)).body.ID, first.ID);
      const { status } = await api.call('POST', `/${kind}/${first.ID}/update?version=${Version.Index}`, changed);
      assert.equal(status, 200);
      assert.notEqual((await api.call('GET', `/${kind}/shop_key`)).body.ID, first.ID);
      const empty = await api.call('POST', `/${kind}/create`, { Name: 'shop_other', Labels, Data: '' });
      assert.equal(empty.status, 400);
    }
  });
});
